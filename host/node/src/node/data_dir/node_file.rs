//! `node.json`: the id of the node, its role, its cluster and its addresses. A directory without
//! this file contains no node. `member` writes it, and `enter` reads it when a node starts.
use std::io;
use std::net::SocketAddr;

use minicloud_core::id::{ClusterId, NodeId};
use minicloud_core::state::Role;
use minicloud_node_base::disk::{FileError, at, read_if_exists, write_atomic};
use minicloud_node_consensus::raft::promise::Promise;
use serde::{Deserialize, Serialize};

use super::{DataDir, DataDirError, NODE};

/// The version of the format of `node.json`.
pub(super) const FORMAT_VERSION: u32 = 1;

/// The identity of the node. The file is written when the node is created, and when an address or
/// its role changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeFile {
    pub version: u32,
    pub node: NodeId,
    pub role: Role,
    pub cluster: ClusterId,
    /// The number of forced recoveries of the cluster.
    #[serde(default)]
    pub epoch: u64,
    /// The UDP address on which the node listens.
    pub listen: SocketAddr,
    /// The address at which other nodes reach this node.
    pub advertise: SocketAddr,
    /// The managers at the time when the node joined.
    #[serde(default)]
    pub managers: Vec<(NodeId, SocketAddr)>,
    /// The addresses of managers that the user gave to join the cluster.
    #[serde(default)]
    pub contacts: Vec<SocketAddr>,
    /// What the node promised to the other managers before its last demotion.
    #[serde(default)]
    pub promise: Promise,
}

impl NodeFile {
    pub const VERSION: u32 = FORMAT_VERSION;
}

impl DataDir {
    /// Fails if the directory already contains a node.
    pub fn must_be_empty(&self) -> Result<(), DataDirError> {
        match self.read_node()? {
            None => Ok(()),
            Some(file) => Err(DataDirError::Occupied {
                path: self.path.clone(),
                node: file.node,
            }),
        }
    }

    /// Reads the identity of the node. Fails if the directory contains no node.
    pub fn node(&self) -> Result<NodeFile, DataDirError> {
        self.read_node()?
            .ok_or_else(|| DataDirError::Empty(self.path.clone()))
    }

    fn read_node(&self) -> Result<Option<NodeFile>, DataDirError> {
        #[derive(Deserialize)]
        struct Version {
            version: u32,
        }

        let path = self.path.join(NODE);
        let Some(text) = read_if_exists(&path)? else {
            return Ok(None);
        };
        let damaged = |error: serde_json::Error| FileError::Damaged {
            path: path.clone(),
            reason: error.to_string(),
        };

        let Version { version } = serde_json::from_slice(&text).map_err(damaged)?;
        if version > FORMAT_VERSION {
            return Err(DataDirError::Version {
                path,
                found: version,
            });
        }
        Ok(Some(serde_json::from_slice(&text).map_err(damaged)?))
    }

    /// Stores the identity of the node. When a node is created, this is the last step: afterwards
    /// the node exists.
    pub fn write_node(&self, file: &NodeFile) -> Result<(), FileError> {
        let text = serde_json::to_vec_pretty(file)
            .map_err(|error| at(&self.path)(io::Error::other(error)))?;
        write_atomic(&self.path.join(NODE), &text)
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn file() -> NodeFile {
        NodeFile {
            version: FORMAT_VERSION,
            node: NodeId(1),
            role: Role::Manager,
            cluster: ClusterId(7),
            epoch: 0,
            listen: "127.0.0.1:2377".parse().unwrap(),
            advertise: "127.0.0.1:2377".parse().unwrap(),
            managers: Vec::new(),
            contacts: Vec::new(),
            promise: Promise::default(),
        }
    }

    #[test]
    fn the_file_of_a_node_can_be_read_and_prevents_a_second_node() {
        let temp = tempfile::tempdir().unwrap();
        let dir = DataDir::lock(&temp.path().join("deep/er")).unwrap();
        assert!(matches!(dir.node(), Err(DataDirError::Empty(_))));
        dir.must_be_empty().unwrap();

        dir.write_node(&file()).unwrap();
        assert_eq!(dir.node().unwrap(), file());
        assert!(matches!(
            dir.must_be_empty(),
            Err(DataDirError::Occupied {
                node: NodeId(1),
                ..
            })
        ));
    }

    #[test]
    fn errors_name_the_damaged_file() {
        let temp = tempfile::tempdir().unwrap();
        let dir = DataDir::lock(temp.path()).unwrap();
        for (content, wanted) in [
            ("{", "node.json is damaged"),
            ("{\"version\":9}", "newer version of minicloud"),
            ("{\"version\":1}", "damaged"),
        ] {
            fs::write(temp.path().join(NODE), content).unwrap();
            let error = dir.node().unwrap_err().to_string();
            assert!(error.contains(wanted), "{error}");
        }
        assert!(
            dir.identity()
                .err()
                .unwrap()
                .to_string()
                .contains("the file does not exist")
        );
    }
}
