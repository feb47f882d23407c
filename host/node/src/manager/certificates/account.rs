//! The account of the cluster at the ACME server. The first order creates it.
use instant_acme::{Account, NewAccount};
use minicloud_core::certificate::{AcmeAccount, AcmeSettings, CertificateChange};
use minicloud_core::id::FileId;

use super::Issuer;
use super::acme_client::AcmeClient;
use super::order::storable_url;

impl Issuer {
    /// Returns the account and the id of its key.
    pub(super) async fn account(
        &self,
        settings: &AcmeSettings,
        client: &AcmeClient,
    ) -> anyhow::Result<(Account, FileId)> {
        let stored = self.get_or_create_account(settings, client).await?;
        let key = self.store.open(&stored.key).await?;

        let account = Account::builder_with_http(Box::new(client.clone()))
            .from_parts(
                stored.url,
                key.as_slice().into(),
                settings.directory.clone(),
            )
            .await?;
        Ok((account, stored.key.id))
    }

    async fn get_or_create_account(
        &self,
        settings: &AcmeSettings,
        client: &AcmeClient,
    ) -> anyhow::Result<AcmeAccount> {
        let _only_one = self.account_creation.lock().await;
        let acme = self
            .store
            .cluster
            .state()
            .acme()
            .cloned()
            .unwrap_or_default();
        if let Some(account) = acme.account {
            return Ok(account);
        }

        let contact = format!("mailto:{}", settings.email.as_deref().unwrap_or_default());
        let request = NewAccount {
            contact: &[&contact],
            terms_of_service_agreed: true,
            only_return_existing: false,
        };
        let (account, credentials) = Account::builder_with_http(Box::new(client.clone()))
            .create(&request, settings.directory.clone(), None)
            .await?;

        let key = credentials.private_key().secret_pkcs8_der();
        let account = AcmeAccount {
            url: storable_url(account.id())?,
            key: self.store.seal(key).await?,
        };
        let change = CertificateChange::SetAccount {
            settings: settings.clone(),
            replaces: None,
            account: Some(account.clone()),
        };
        self.store.change(change).await?;
        Ok(account)
    }

    /// Removes the account, unless another attempt has already done so.
    pub(super) async fn forget_account(&self, settings: &AcmeSettings, key: FileId) {
        let change = CertificateChange::SetAccount {
            settings: settings.clone(),
            replaces: Some(key),
            account: None,
        };
        let _ = self.store.change(change).await;
    }
}
