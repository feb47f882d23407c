//! Gets the secrets and configs of a task from a manager, which can be this node itself. Tasks that
//! use the same file share it.
//!
//! The agent calls this before it starts a task. `manager::files` answers the requests.
mod cache;

use std::io;
use std::sync::Arc;

use async_trait::async_trait;
use minicloud_core::id::NodeId;
use minicloud_core::limits::CONFIG_BYTES_MAX;
use minicloud_core::state::Role;
use minicloud_core::view::AssignedTask;
use minicloud_node_consensus::cluster::ClusterSlot;
use minicloud_node_transport::StreamKind;
use minicloud_node_transport::frame;
use minicloud_node_transport::peers::Peers;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;
use zeroize::Zeroizing;

use crate::limits::FILES_TIMEOUT;
use crate::manager::files::{Answer, Content, Denied, FileHandler, FileRequest};
use crate::manager::seal::SealKeys;
use crate::worker::executor::RunFile;
use crate::worker::session::SessionHandle;
pub use cache::FileCache;

/// The source of secrets and configs for tasks.
#[async_trait]
pub trait FileSource: Send + Sync + 'static {
    /// Returns the files of the task. The error is one line for the user.
    async fn files(&self, assigned: &AssignedTask) -> Result<Vec<RunFile>, String>;
}

/// Requests files from managers. A file never changes, so a file that another task of this node
/// uses is not requested again.
pub struct ClusterFiles {
    pub peers: Peers,
    pub session: SessionHandle,
    pub cluster: ClusterSlot,
    pub keys: SealKeys,
    pub held: FileCache,
}

#[async_trait]
impl FileSource for ClusterFiles {
    async fn files(&self, assigned: &AssignedTask) -> Result<Vec<RunFile>, String> {
        let wanted = assigned.template.files().map(|(_, file)| file.id).collect();
        let (task, index) = (assigned.id, self.session.view().borrow().index);
        let request =
            |files| async move { self.request(&FileRequest { task, files, index }).await };
        let contents = self.held.get_or_request(wanted, request).await?;

        let mut files = Vec::new();
        for (kind, file) in assigned.template.files() {
            let content = contents
                .get(&file.id)
                .ok_or_else(|| format!("the manager did not send {kind} '{}'", file.name))?;
            files.push(RunFile {
                id: file.id,
                kind,
                target: file.target.clone(),
                mode: file.mode,
                content: Arc::clone(content),
            });
        }
        Ok(files)
    }
}

impl ClusterFiles {
    /// Asks this node if it is a manager, and then the other managers, until one of them sends the
    /// files or refuses the request.
    async fn request(&self, request: &FileRequest) -> Result<Vec<Content>, Denied> {
        let own = self.peers.local().node();
        let mut failure = Denied::Later("no manager is known".into());

        if let Some(cluster) = self.cluster.get() {
            let handler = FileHandler {
                cluster,
                peers: self.peers.clone(),
                keys: self.keys.clone(),
            };
            match handler.files_for(own, request).await {
                Err(Denied::Later(reason)) => failure = Denied::Later(reason),
                answer => return answer,
            }
        }

        for manager in self.managers(own) {
            match self.request_from(manager, request).await {
                Ok(Err(Denied::Later(reason))) => failure = Denied::Later(reason),
                Ok(answer) => return answer,
                Err(error) => failure = Denied::Later(format!("manager {manager}: {error}")),
            }
        }
        Err(failure)
    }

    /// Returns the other managers. Those that are alive come first.
    fn managers(&self, own: NodeId) -> Vec<NodeId> {
        let view = Arc::clone(&self.session.view().borrow());
        let mut managers: Vec<_> = view
            .nodes
            .values()
            .filter(|node| node.role == Role::Manager && node.id != own)
            .collect();
        managers.sort_by_key(|node| (!node.live, node.id));
        managers.into_iter().map(|node| node.id).collect()
    }

    async fn request_from(
        &self,
        manager: NodeId,
        request: &FileRequest,
    ) -> io::Result<Result<Vec<Content>, Denied>> {
        let exchange = async {
            let mut stream = self
                .peers
                .open(manager, StreamKind::File)
                .await
                .map_err(io::Error::other)?;
            frame::write(&mut stream, request).await?;
            stream.shutdown().await?;
            if let Err(denied) = frame::expect::<Answer>(&mut stream).await? {
                return Ok(Err(denied));
            }

            let mut contents = Vec::new();
            for _ in &request.files {
                let mut length = [0; 4];
                stream.read_exact(&mut length).await?;
                let length = u32::from_le_bytes(length) as usize;
                if length > CONFIG_BYTES_MAX {
                    return Err(io::Error::new(
                        io::ErrorKind::InvalidData,
                        format!(
                            "a file has {length} bytes, but at most {CONFIG_BYTES_MAX} are allowed"
                        ),
                    ));
                }

                let mut content = Zeroizing::new(vec![0; length]);
                stream.read_exact(&mut content).await?;
                contents.push(Content::new(content));
            }
            Ok(Ok(contents))
        };
        timeout(FILES_TIMEOUT, exchange)
            .await
            .unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
    }
}
