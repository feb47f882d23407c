//! The manager's side: decides whether a node may have the files that it requests, and sends them.
use std::io;

use async_trait::async_trait;
use minicloud_core::id::NodeId;
use minicloud_core::limits::FILES_PER_TASK_MAX;
use minicloud_core::spec::FileKind;
use minicloud_core::state::{ClusterState, File};
use minicloud_node_consensus::cluster::Cluster;
use minicloud_node_transport::frame;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer};
use tokio::io::AsyncWriteExt;
use tokio::time::timeout;
use tracing::{debug, warn};
use zeroize::Zeroizing;

use super::{Answer, Content, Denied, FileRequest};
use crate::limits::{FILE_CATCH_UP_MAX, FILES_TIMEOUT};
use crate::manager::seal::{SealKey, SealKeys, get_or_fetch_key};

/// Answers requests for files on a manager. Cheap to clone.
#[derive(Clone)]
pub struct FileHandler {
    pub cluster: Cluster,
    pub peers: Peers,
    pub keys: SealKeys,
}

impl FileHandler {
    /// Returns the files that `node` requests, in the order of the request.
    pub async fn files_for(
        &self,
        node: NodeId,
        request: &FileRequest,
    ) -> Result<Vec<Content>, Denied> {
        timeout(FILE_CATCH_UP_MAX, self.cluster.wait_applied(request.index))
            .await
            .map_err(|_| Denied::Later("this manager has not caught up with the log".into()))?;

        let state = self.cluster.state();
        let files = permitted_files(&state, node, request)?;
        let has_secrets = files.iter().any(|file| file.spec.kind == FileKind::Secret);
        let key = if has_secrets {
            get_or_fetch_key(&self.peers, &self.keys, &state)
                .await
                .map_err(|error| Denied::Later(error.to_string()))?
        } else {
            None
        };

        let mut contents = Vec::new();
        for file in files {
            contents.push(content(file, key.as_ref())?);
        }
        Ok(contents)
    }
}

/// Returns the requested files if the task uses them, is assigned to the node, and has not ended.
fn permitted_files<'a>(
    state: &'a ClusterState,
    node: NodeId,
    request: &FileRequest,
) -> Result<Vec<&'a File>, Denied> {
    let task = state
        .tasks
        .get(&request.task)
        .filter(|task| task.node == Some(node) && !task.status.state.is_final());
    let Some(task) = task else {
        warn!(
            %node, task = %request.task,
            "refused files of a task that has ended or is not assigned to the node"
        );
        return Err(Denied::Refused(format!(
            "task {} is not assigned to this node, or it has ended",
            request.task
        )));
    };

    if request.files.len() > FILES_PER_TASK_MAX {
        let text = format!("a task has at most {FILES_PER_TASK_MAX} secrets and configs");
        return Err(Denied::Refused(text));
    }

    let mut files = Vec::new();
    for id in &request.files {
        let reference = state
            .template(task)
            .files()
            .find(|(_, file)| file.id == *id);
        let Some((kind, reference)) = reference else {
            warn!(
                %node, task = %request.task, file = %id,
                "refused a file that the task does not use"
            );
            return Err(Denied::Refused(format!(
                "task {} has no secret or config {id}",
                request.task
            )));
        };

        match state.files.get(id) {
            Some(file) if file.spec.kind == kind => files.push(&**file),
            _ => {
                return Err(Denied::Refused(format!(
                    "{kind} '{}' no longer exists",
                    reference.name
                )));
            }
        }
    }
    Ok(files)
}

fn content(file: &File, key: Option<&SealKey>) -> Result<Content, Denied> {
    let content = match (file.spec.kind, key) {
        (FileKind::Config, _) => Zeroizing::new(file.spec.data.to_vec()),
        (FileKind::Secret, Some(key)) => key.open(file.id, &file.spec.data).map_err(|error| {
            Denied::Refused(format!(
                "cannot decrypt secret '{}': {error}",
                file.spec.name
            ))
        })?,
        (FileKind::Secret, None) => {
            return Err(Denied::Later(
                "the cluster has no key to decrypt secrets".into(),
            ));
        }
    };
    Ok(Content::new(content))
}

/// Serves streams of kind `File`.
pub struct FileService(pub FileHandler);

#[async_trait]
impl StreamService for FileService {
    async fn serve(&self, peer: Peer, mut stream: BoxStream) {
        if let Err(error) = self.answer(peer, &mut stream).await {
            debug!(node = %peer.node, %error, "a request for files failed");
            stream.reset();
        }
    }
}

impl FileService {
    async fn answer(&self, peer: Peer, stream: &mut BoxStream) -> io::Result<()> {
        let request: FileRequest = timeout(FILES_TIMEOUT, frame::expect(stream))
            .await
            .map_err(|_| io::ErrorKind::TimedOut)??;

        match self.0.files_for(peer.node, &request).await {
            Ok(contents) => {
                frame::write(stream, &Answer::Ok(())).await?;
                for content in contents {
                    let length = content.bytes().len() as u32;
                    stream.write_all(&length.to_le_bytes()).await?;
                    stream.write_all(content.bytes()).await?;
                }
            }
            Err(denied) => frame::write(stream, &Answer::Err(denied)).await?,
        }
        stream.shutdown().await
    }
}
