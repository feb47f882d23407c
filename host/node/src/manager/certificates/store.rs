//! Writes certificates to the replicated state, and encrypts and decrypts their keys.
use std::sync::Arc;

use minicloud_core::certificate::{Certificate, CertificateChange, SealedKey, Source};
use minicloud_core::id::{FileId, Index, RANDOM_ID_END};
use minicloud_node_base::env::{Clock, Random};
use minicloud_node_consensus::cluster::{Cluster, ProposeError};
use minicloud_node_consensus::limits::PROPOSE_TIMEOUT;
use minicloud_node_transport::peers::Peers;
use tokio::time::timeout;
use zeroize::Zeroizing;

use crate::manager::seal::{SealKeys, open_sealed};

/// The access of a manager to the certificates.
pub struct CertificateStore {
    pub cluster: Cluster,
    pub peers: Peers,
    pub keys: SealKeys,
    pub clock: Arc<dyn Clock>,
    pub random: Arc<dyn Random>,
}

impl CertificateStore {
    pub fn new_row(&self, source: Source, name: &str) -> Certificate {
        Certificate::new(self.random_id().into(), source, name)
    }

    /// Writes the row and updates its version. Fails if the stored row has changed since it was read.
    pub async fn save(&self, row: &mut Certificate) -> Result<(), ProposeError> {
        row.version = self
            .change(CertificateChange::Put(Box::new(row.clone())))
            .await?;
        Ok(())
    }

    /// Commits a change, and waits until the state of this node contains it.
    pub async fn change(&self, change: CertificateChange) -> Result<Index, ProposeError> {
        let applied = Box::pin(self.cluster.propose(change.into())).await?;
        let _ = timeout(PROPOSE_TIMEOUT, self.cluster.wait_applied(applied.index)).await;
        Ok(applied.index)
    }

    pub async fn seal(&self, private_key: &[u8]) -> anyhow::Result<SealedKey> {
        let random = &*self.random;
        let seal_key = Box::pin(
            self.keys
                .get_or_create_key(&self.peers, &self.cluster, random),
        )
        .await?;

        let id = FileId(self.random_id());
        Ok(SealedKey {
            id,
            data: seal_key.seal(id, private_key, random)?,
            sealed_with: seal_key.fingerprint(),
        })
    }

    pub(crate) async fn open(&self, sealed: &SealedKey) -> anyhow::Result<Zeroizing<Vec<u8>>> {
        open_sealed(&self.peers, &self.keys, &self.cluster.state(), sealed).await
    }

    fn random_id(&self) -> u64 {
        self.random.next_u64() % RANDOM_ID_END
    }
}
