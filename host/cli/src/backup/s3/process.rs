//! Gets credentials from the program that `credential_process` names in an AWS profile.
//!
//! See <https://docs.aws.amazon.com/sdkref/latest/guide/feature-process-credentials.html>.
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow, ensure};
use async_trait::async_trait;
use jiff::{SignedDuration, Timestamp};
use object_store::CredentialProvider;
use object_store::aws::AwsCredential;
use serde::Deserialize;
use tokio::io::AsyncReadExt;
use tokio::process::Command;
use tokio::sync::Mutex;

/// The time for the program. It may ask the user for a password or a code.
const TIMEOUT: Duration = Duration::from_secs(300);
const OUTPUT_BYTES_MAX: u64 = 64 << 10;
/// The program runs again when its credentials are valid for less than this time.
const VALIDITY_MIN: SignedDuration = SignedDuration::from_mins(5);

#[derive(Debug)]
pub(super) struct CredentialProcess {
    program: String,
    arguments: Vec<String>,
    /// The last credentials, and when they expire.
    last: Mutex<Option<(Arc<AwsCredential>, Timestamp)>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Output {
    access_key_id: String,
    secret_access_key: String,
    session_token: Option<String>,
    expiration: Option<String>,
}

impl CredentialProcess {
    pub(super) fn new(command: &str) -> anyhow::Result<CredentialProcess> {
        let mut words = minicloud_compose::split_words(command)
            .unwrap_or_default()
            .into_iter();
        Ok(CredentialProcess {
            program: words
                .next()
                .context("check the quotes in credential_process")?,
            arguments: words.collect(),
            last: Mutex::default(),
        })
    }

    async fn run(&self) -> anyhow::Result<(Arc<AwsCredential>, Timestamp)> {
        // Standard input can carry a backup.
        let mut child = Command::new(&self.program)
            .args(&self.arguments)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()?;

        let mut json = Vec::new();
        let stdout = child.stdout.take().expect("standard output is a pipe");
        stdout.take(OUTPUT_BYTES_MAX).read_to_end(&mut json).await?;
        let status = child.wait().await?;
        ensure!(status.success(), "{status}");

        // The error of the parser could repeat a secret.
        let output: Output = serde_json::from_slice(&json)
            .map_err(|_| anyhow!("it must print JSON with AccessKeyId and SecretAccessKey"))?;
        let expires = match output.expiration.filter(|time| !time.is_empty()) {
            Some(time) => time.parse().context("invalid Expiration")?,
            None => Timestamp::MAX,
        };
        let credential = AwsCredential {
            key_id: output.access_key_id,
            secret_key: output.secret_access_key,
            token: output.session_token.filter(|token| !token.is_empty()),
        };
        Ok((Arc::new(credential), expires))
    }
}

#[async_trait]
impl CredentialProvider for CredentialProcess {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        let mut last = self.last.lock().await;
        if let Some((credential, expires)) = &*last
            && Timestamp::now().duration_until(*expires) > VALIDITY_MIN
        {
            return Ok(Arc::clone(credential));
        }

        let result = tokio::time::timeout(TIMEOUT, self.run()).await;
        match result.unwrap_or_else(|_| Err(anyhow!("no answer in {} s", TIMEOUT.as_secs()))) {
            Ok(new) => Ok(Arc::clone(&last.insert(new).0)),
            Err(error) => Err(object_store::Error::Generic {
                store: "S3",
                source: format!("the credential_process {} failed: {error:#}", self.program).into(),
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Asks twice for credentials whose ID is that of the process that prints them.
    async fn runs_once(expiration: &str) -> bool {
        let json = format!(
            r#"{{"AccessKeyId": "%s", "SecretAccessKey": "s", "Expiration": "{expiration}"}}"#
        );
        let process =
            CredentialProcess::new(&format!(r#"sh -c 'printf "$0" $$' '{json}'"#)).unwrap();
        process.get_credential().await.unwrap() == process.get_credential().await.unwrap()
    }

    #[tokio::test]
    async fn the_program_runs_again_when_its_credentials_expire() {
        assert!(runs_once("2999-01-01T00:00:00+00:00").await);
        assert!(!runs_once("2001-01-01T00:00:00Z").await);
    }

    #[tokio::test]
    async fn a_failure_names_the_program() {
        for (command, reason) in [
            ("false", "false failed: exit status: 1"),
            ("echo secret", "echo failed: it must print JSON"),
        ] {
            let process = CredentialProcess::new(command).unwrap();
            let error = process.get_credential().await.unwrap_err().to_string();
            assert!(error.contains(reason), "{error}");
        }
    }
}
