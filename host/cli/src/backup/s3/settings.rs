//! Combines the environment and the AWS profile to the settings of the S3 client. The environment
//! wins, as in the AWS command line. Nothing here sends a request.
use std::fs::File;
use std::sync::Arc;

use anyhow::{Context, bail};
use minicloud_backup::s3::client_options;
use minicloud_core::pem;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as Key, AwsCredential};
use object_store::{Certificate, ClientOptions, StaticCredentialProvider};

use super::environment::Environment;
use super::process::CredentialProcess;
use super::profile::Profile;
use crate::terminal::output::warn;

/// The maximum size of a file with certificate authorities.
const CA_BUNDLE_BYTES_MAX: usize = 4 << 20;

pub(super) fn builder(bucket: &str, environment: &Environment) -> anyhow::Result<AmazonS3Builder> {
    let profile = match Profile::read(environment) {
        // A script that sets everything in variables does not depend on the files.
        Err(error)
            if environment.get("AWS_ACCESS_KEY_ID").is_some()
                && Profile::selected(environment).is_none() =>
        {
            warn(&[format!("the AWS profile is ignored: {error:#}")]);
            Profile::default()
        }
        profile => profile?,
    };

    let mut builder = AmazonS3Builder::new().with_client_options(client(environment, &profile)?);
    for (name, value) in environment.of_aws() {
        if let Ok(key) = name.to_ascii_lowercase().parse() {
            builder = builder.with_config(key, value);
        }
    }

    let builder = with_location(builder, bucket, &profile);
    with_credentials(builder, environment, &profile)
}

/// The options of the HTTP client, before variables such as `AWS_PROXY_URL` change them.
fn client(environment: &Environment, profile: &Profile) -> anyhow::Result<ClientOptions> {
    let authorities = authorities(environment, profile)?;
    Ok(client_options(authorities.map(|(_, roots)| roots)))
}

/// The certificate authorities to trust instead of those of the system, also as text.
pub(super) fn authorities(
    environment: &Environment,
    profile: &Profile,
) -> anyhow::Result<Option<(String, Vec<Certificate>)>> {
    let Some(path) = environment
        .get("AWS_CA_BUNDLE")
        .or(profile.get("ca_bundle"))
    else {
        return Ok(None);
    };
    let context = || format!("cannot use the certificate authorities in {path}");
    let text = File::open(environment.expand(path))
        .and_then(|file| pem::read(file, CA_BUNDLE_BYTES_MAX))
        .with_context(context)?;

    let roots = Certificate::from_pem_bundle(text.as_bytes()).with_context(context)?;
    if roots.is_empty() {
        bail!("{}: use a file in PEM format", context());
    }
    Ok(Some((text.to_string(), roots)))
}

/// Sets the bucket. Takes the region and the endpoint from the profile, if the variables have none.
fn with_location(mut builder: AmazonS3Builder, bucket: &str, profile: &Profile) -> AmazonS3Builder {
    if let Some(region) = profile.get("region") {
        builder = builder.with_config(Key::DefaultRegion, region);
    }

    if !has(&builder, Key::Endpoint) && !has(&builder, Key::S3Endpoint) {
        let is_virtual = profile.get("s3.addressing_style") == Some("virtual");
        if is_virtual {
            builder = builder.with_virtual_hosted_style_request(true);
        }

        let endpoint = profile.get("s3.endpoint_url");
        builder = match endpoint.or(profile.get("endpoint_url")) {
            Some(url) if is_virtual => {
                let url = url.trim_end_matches('/');
                builder.with_endpoint(url.replacen("://", &format!("://{bucket}."), 1))
            }
            Some(url) => builder.with_endpoint(url),
            None => builder,
        };
    }
    builder.with_bucket_name(bucket)
}

/// Chooses the source of the credentials.
///
/// The client falls back on the instance metadata service if it has no other source. So every path
/// here must either provide one, or fail, unless the user has turned that service on.
fn with_credentials(
    builder: AmazonS3Builder,
    environment: &Environment,
    profile: &Profile,
) -> anyhow::Result<AmazonS3Builder> {
    let is_set = |key| has(&builder, key);
    match (is_set(Key::AccessKeyId), is_set(Key::SecretAccessKey)) {
        (true, true) => return Ok(builder),
        (false, false) => {}
        _ => bail!("incomplete credentials: set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"),
    }
    if is_set(Key::WebIdentityTokenFile) && is_set(Key::RoleArn) {
        return Ok(builder);
    }

    let skips_signature = builder.get_config_value(&Key::SkipSignature);
    if skips_signature.is_some_and(|value| is_true(&value)) {
        return Ok(with_keys(builder, "", "", None));
    }
    if let Some(builder) = with_profile(builder.clone(), profile)? {
        return Ok(builder);
    }

    // ECS and EKS set these variables for a container that has a role.
    if is_set(Key::ContainerCredentialsRelativeUri)
        || (is_set(Key::ContainerCredentialsFullUri)
            && is_set(Key::ContainerAuthorizationTokenFile))
    {
        return Ok(builder);
    }

    let metadata_disabled = environment.get("AWS_EC2_METADATA_DISABLED");
    if !metadata_disabled.is_some_and(|value| is_one_of(value, &["false"])) {
        bail!(
            "no credentials for S3: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or add them to the profile '{}' in ~/.aws/credentials; to use the role of an EC2 instance, set AWS_EC2_METADATA_DISABLED=false",
            profile.name
        );
    }
    let endpoint = environment.get("AWS_EC2_METADATA_SERVICE_ENDPOINT");
    Ok(
        match endpoint.or(profile.get("ec2_metadata_service_endpoint")) {
            Some(url) => builder.with_metadata_endpoint(url.trim_end_matches('/')),
            None => builder,
        },
    )
}

/// Returns `None` if the profile has no credentials.
fn with_profile(
    builder: AmazonS3Builder,
    profile: &Profile,
) -> anyhow::Result<Option<AmazonS3Builder>> {
    let name = &profile.name;
    if let (Some(role), Some(token_file)) = (
        profile.get("role_arn"),
        profile.get("web_identity_token_file"),
    ) {
        let mut builder = builder
            .with_config(Key::RoleArn, role)
            .with_config(Key::WebIdentityTokenFile, token_file);
        if let Some(session) = profile.get("role_session_name") {
            builder = builder.with_config(Key::RoleSessionName, session);
        }
        return Ok(Some(builder));
    }

    // Keys beside a role belong to another identity than the one that the user wants.
    let unsupported = |key: &str| {
        bail!(
            "the AWS profile '{name}' has {key}, which is not supported: first run eval \"$(aws configure export-credentials --format env)\""
        )
    };
    if profile.get("role_arn").is_some() {
        return unsupported("role_arn");
    }

    match (
        profile.get("aws_access_key_id"),
        profile.get("aws_secret_access_key"),
    ) {
        (Some(id), Some(secret)) => {
            let token = profile.get("aws_session_token");
            return Ok(Some(with_keys(builder, id, secret, token)));
        }
        (None, None) => {}
        _ => bail!(
            "the AWS profile '{name}' is incomplete: set both aws_access_key_id and aws_secret_access_key"
        ),
    }

    if let Some(command) = profile.get("credential_process") {
        let process = CredentialProcess::new(command)
            .with_context(|| format!("the AWS profile '{name}' is invalid"))?;
        return Ok(Some(builder.with_credentials(Arc::new(process))));
    }
    let mut logins = ["sso_session", "sso_start_url", "login_session"].into_iter();
    match logins.find(|key| profile.get(key).is_some()) {
        Some(key) => unsupported(key),
        None => Ok(None),
    }
}

fn with_keys(
    builder: AmazonS3Builder,
    id: &str,
    secret: &str,
    token: Option<&str>,
) -> AmazonS3Builder {
    builder.with_credentials(Arc::new(StaticCredentialProvider::new(AwsCredential {
        key_id: id.to_owned(),
        secret_key: secret.to_owned(),
        token: token.map(str::to_owned),
    })))
}

fn has(builder: &AmazonS3Builder, key: Key) -> bool {
    builder.get_config_value(&key).is_some()
}

/// The spellings that the S3 client accepts.
pub(super) fn is_true(value: &str) -> bool {
    is_one_of(value, &["true", "1", "on", "yes", "y"])
}

fn is_one_of(value: &str, words: &[&str]) -> bool {
    words.iter().any(|word| value.eq_ignore_ascii_case(word))
}

#[cfg(test)]
mod tests;
