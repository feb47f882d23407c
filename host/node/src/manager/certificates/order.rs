//! One attempt to get a certificate by ACME (RFC 8555, section 7.4).
//!
//! The order and its key are stored first, and the status at the server determines each further step.
//! A new attempt, on any leader, therefore resumes the order.
use anyhow::{Context, bail};
use instant_acme::{
    Account, AuthorizationStatus, ChallengeStatus, ChallengeType, Identifier, NewOrder, OrderStatus,
};
use minicloud_core::certificate::{
    AcmeSettings, Cause, Certificate, Challenge, ChallengeKind, Issued, Order, SealedKey,
};
use minicloud_node_base::backoff::Backoff;
use rcgen::{CertificateParams, DistinguishedName, KeyPair};
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};
use tracing::{debug, warn};

use super::Issuer;
use super::acme_client::AcmeClient;
use super::chain::Chain;
use super::failed::{Failed, detail, is_account_lost};
use super::keys::new_key;
use super::renewal;
use crate::limits::{
    ACME_CHALLENGE_WAIT_MAX, ACME_POLL_DELAY_FIRST, ACME_POLL_DELAY_MAX, ACME_SETTING_BYTES_MAX,
    ACME_TOKEN_BYTES_MAX,
};

type ServerOrder = instant_acme::Order;

impl Issuer {
    pub(super) async fn order(
        &self,
        row: &mut Certificate,
        settings: &AcmeSettings,
    ) -> anyhow::Result<Issued> {
        // A leader that cannot write could not record its backoff, and would flood the server.
        self.store.save(row).await?;

        let roots = settings.roots.clone();
        let client = spawn_blocking(move || AcmeClient::new(roots.as_deref())).await??;
        let (mut order, sealed) = self.start_or_resume(row, settings, &client).await?;
        let key = self.store.open(&sealed).await?;

        if order.state().status == OrderStatus::Pending {
            self.answer_challenge(row, &mut order).await?;
            wait_while(OrderStatus::Pending, &mut order, &client).await?;
        }
        if order.state().status == OrderStatus::Ready {
            order
                .finalize_csr(&signing_request(&row.name, &key)?)
                .await?;
        }
        wait_while(OrderStatus::Processing, &mut order, &client).await?;
        if order.state().status == OrderStatus::Invalid {
            bail!(why_invalid(&mut order).await?);
        }

        let pem = order
            .certificate()
            .await?
            .context("the ACME server sent no certificate")?;
        match Chain::check(&pem, &key, self.store.clock.now()) {
            Ok(chain) if chain.hosts.contains(&row.name) => {
                Ok(chain.into_issued(sealed, settings.directory.clone()))
            }
            Ok(_) => bail!(refusal("sent a certificate for another name")),
            Err(error) => bail!(refusal(&format!("sent an unusable certificate: {error}"))),
        }
    }

    async fn start_or_resume(
        &self,
        row: &mut Certificate,
        settings: &AcmeSettings,
        client: &AcmeClient,
    ) -> anyhow::Result<(ServerOrder, SealedKey)> {
        let key = match &row.order {
            Some(stored) => stored.key.clone(),
            None => self.store.seal(new_key()?.serialized_der()).await?,
        };
        let (account, account_key) = self.account(settings, client).await?;

        if let Some(stored) = &row.order {
            match account.order(stored.url.clone()).await {
                // The order belongs to an account that is lost.
                Err(error) if is_account_lost(&error) => {
                    row.order = None;
                    self.store.save(row).await?;
                }
                order => return Ok((order?, key)),
            }
        }

        let order = new_order(&account, row, settings).await;
        if order.as_ref().is_err_and(is_account_lost) {
            self.forget_account(settings, account_key).await;
        }
        let order = order?;

        row.order = Some(Order {
            url: storable_url(order.url())?,
            key: key.clone(),
            challenge: None,
        });
        self.store.save(row).await?;
        Ok((order, key))
    }

    /// Sends the challenge to all nodes, and then asks the server to validate it.
    async fn answer_challenge(
        &self,
        row: &mut Certificate,
        order: &mut ServerOrder,
    ) -> anyhow::Result<()> {
        let mut authorizations = order.authorizations();
        let mut authorization = authorizations
            .next()
            .await
            .ok_or_else(|| refusal("sent no authorization"))??;
        if authorization.status != AuthorizationStatus::Pending {
            return Ok(());
        }

        let preferred = challenge_type(row.challenge_kind);
        if !authorization
            .challenges
            .iter()
            .any(|offered| offered.r#type == preferred)
        {
            row.challenge_kind = row.challenge_kind.other();
        }
        let mut challenge = authorization
            .challenge(challenge_type(row.challenge_kind))
            .filter(|challenge| challenge.token.len() <= ACME_TOKEN_BYTES_MAX)
            .ok_or_else(|| refusal("offers no valid HTTP-01 or TLS-ALPN-01 challenge"))?;

        row.order
            .as_mut()
            .context("the order is not stored")?
            .challenge = Some(Challenge {
            token: challenge.token.clone(),
            key_authorization: challenge.key_authorization().as_str().to_owned(),
        });
        self.store.save(row).await?;
        if challenge.status != ChallengeStatus::Pending {
            return Ok(());
        }

        let mut acknowledged = self.acknowledged.clone();
        let everywhere = acknowledged.wait_for(|index| *index >= row.version);
        if timeout(ACME_CHALLENGE_WAIT_MAX, everywhere).await.is_err() {
            warn!(
                host = row.name,
                "not all nodes have confirmed the ACME challenge"
            );
        }

        // The validation may have ended in the meantime. The status of the order then shows its result.
        let started = challenge.set_ready().await;
        if started
            .as_ref()
            .is_err_and(|error| matches!(error, instant_acme::Error::Api(_)))
            && order.refresh().await?.status != OrderStatus::Pending
        {
            return Ok(());
        }
        Ok(started?)
    }
}

/// Names the certificate that the order replaces. Let's Encrypt exempts such orders from its rate limits.
async fn new_order(
    account: &Account,
    row: &Certificate,
    settings: &AcmeSettings,
) -> Result<ServerOrder, instant_acme::Error> {
    let names = [Identifier::Dns(row.name.clone())];
    let issued = row.issued.as_ref();
    let predecessor = issued.filter(|issued| issued.origin == settings.directory);

    if let Some(id) = predecessor.and_then(renewal::identifier) {
        match account.new_order(&NewOrder::new(&names).replaces(id)).await {
            Err(instant_acme::Error::Other(error)) if error.is::<Failed>() => {
                return Err(instant_acme::Error::Other(error));
            }
            // The server may lack the extension, or the certificate may belong to an earlier account, or an
            // abandoned order may already replace it.
            Err(error) => debug!(host = row.name, %error, "cannot order a replacement"),
            order => return order,
        }
    }
    account.new_order(&NewOrder::new(&names)).await
}

async fn wait_while(
    status: OrderStatus,
    order: &mut ServerOrder,
    client: &AcmeClient,
) -> anyhow::Result<()> {
    let mut backoff = Backoff::new(ACME_POLL_DELAY_FIRST, ACME_POLL_DELAY_MAX);
    while order.state().status == status {
        sleep(
            backoff
                .next_delay()
                .max(client.retry_after().unwrap_or_default()),
        )
        .await;
        order.refresh().await?;
    }
    Ok(())
}

async fn why_invalid(order: &mut ServerOrder) -> anyhow::Result<Failed> {
    if let Some(authorization) = order.authorizations().next().await {
        for challenge in &authorization?.challenges {
            if let Some(problem) = &challenge.error {
                let reason = format!(
                    "the ACME server cannot validate the name: {}; check that the name leads to the nodes, on port 80 or 443",
                    detail(problem)
                );
                return Ok(Failed::new(Cause::Validation, reason));
            }
        }
    }

    let reason = order
        .state()
        .error
        .as_ref()
        .map_or("no reason given", detail);
    Ok(refusal(&format!("cancelled the order: {reason}")))
}

fn signing_request(host: &str, key: &[u8]) -> anyhow::Result<Vec<u8>> {
    let mut params = CertificateParams::new(vec![host.to_owned()])?;
    params.distinguished_name = DistinguishedName::new();
    Ok(params
        .serialize_request(&KeyPair::try_from(key)?)?
        .der()
        .to_vec())
}

pub(super) fn storable_url(url: &str) -> Result<String, Failed> {
    if url.len() > ACME_SETTING_BYTES_MAX {
        return Err(refusal("sent a URL that is too long"));
    }
    Ok(url.to_owned())
}

fn challenge_type(kind: ChallengeKind) -> ChallengeType {
    match kind {
        ChallengeKind::Http => ChallengeType::Http01,
        ChallengeKind::TlsAlpn => ChallengeType::TlsAlpn01,
    }
}

fn refusal(action: &str) -> Failed {
    Failed::new(Cause::Refusal, format!("the ACME server {action}"))
}
