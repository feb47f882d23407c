//! The clients of these tests have no network, so no test can reach the instance metadata service.
use async_trait::async_trait;
use minicloud_node_base::text_file::as_editors_save;
use object_store::ClientConfigKey;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};

use super::*;
use crate::runtime::block_on;

const KEYS: &str = "AWS_ACCESS_KEY_ID=env AWS_SECRET_ACCESS_KEY=secret";
const CREDENTIALS: &str = "\
[default]
aws_access_key_id = home
aws_secret_access_key = secret
[work]
aws_access_key_id = work
aws_secret_access_key = secret
aws_session_token = session
[half]
aws_access_key_id = half
";
const CONFIG: &str = r#"[default]
region = eu-west-1
[profile work]
aws_access_key_id = outdated
region = eu-north-1
endpoint_url = https://all.test
services = own
[services own]
s3 =
  endpoint_url = https://s3.test
[profile virtual]
endpoint_url = https://all.test/
s3 =
  addressing_style = virtual
[profile program]
credential_process = echo '{"Version": 1, "AccessKeyId": "program", "SecretAccessKey": "secret"}'
[profile role]
role_arn = arn:aws:iam::1:role/backup
source_profile = default
[profile sso]
sso_session = company
"#;

/// Fails every request, with its URL as the error.
#[derive(Debug)]
struct NoNetwork;

impl HttpConnector for NoNetwork {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(NoNetwork))
    }
}

#[async_trait]
impl HttpService for NoNetwork {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let url = request.uri().to_string();
        Err(HttpError::new_boxed(HttpErrorKind::Unknown, url.into()))
    }
}

fn with_files(variables: &str, config: &[u8], keys: &[u8]) -> anyhow::Result<AmazonS3Builder> {
    let home = tempfile::tempdir().unwrap();
    let folder = home.path().join(".aws");
    std::fs::create_dir(&folder).unwrap();
    std::fs::write(folder.join("config"), config).unwrap();
    std::fs::write(folder.join("credentials"), keys).unwrap();

    let pairs = variables.split(' ').filter_map(|pair| pair.split_once('='));
    let pairs = pairs.chain([("HOME", home.path().to_str().unwrap())]);
    let environment = Environment::new(pairs.map(|(name, value)| (name.into(), value.into())));
    Ok(builder("bucket", &environment)?.with_http_connector(NoNetwork))
}

fn settings(variables: &str) -> anyhow::Result<AmazonS3Builder> {
    with_files(variables, CONFIG.as_bytes(), CREDENTIALS.as_bytes())
}

fn credential(builder: AmazonS3Builder) -> anyhow::Result<Arc<AwsCredential>> {
    block_on(builder.build()?.credentials().get_credential())
}

fn value(builder: &AmazonS3Builder, key: Key) -> String {
    builder.get_config_value(&key).unwrap_or_default()
}

#[test]
fn variables_win_over_the_profile() {
    for (variables, id, region, endpoint) in [
        ("", "home", "eu-west-1", ""),
        ("AWS_PROFILE= AWS_ACCESS_KEY_ID=", "home", "eu-west-1", ""),
        (
            "AWS_PROFILE=work\r",
            "work",
            "eu-north-1",
            "https://s3.test",
        ),
        ("AWS_PROFILE=program", "program", "", ""),
        (KEYS, "env", "eu-west-1", ""),
        (
            format!("{KEYS} AWS_PROFILE=virtual").as_str(),
            "env",
            "",
            "https://bucket.all.test",
        ),
        (
            "AWS_PROFILE=work AWS_DEFAULT_REGION=us AWS_ENDPOINT_URL=http://env.test",
            "work",
            "us",
            "http://env.test",
        ),
        ("AWS_CONFIG_FILE=~/absent", "home", "", ""),
    ] {
        let builder = settings(variables).unwrap();
        assert_eq!(value(&builder, Key::Region), region, "{variables}");
        assert_eq!(value(&builder, Key::Endpoint), endpoint, "{variables}");
        assert_eq!(credential(builder).unwrap().key_id, id, "{variables}");
    }
}

#[test]
fn the_files_can_come_from_any_editor() {
    for (config, keys) in as_editors_save(CONFIG)
        .iter()
        .zip(as_editors_save(CREDENTIALS))
    {
        let builder =
            with_files("AWS_PROFILE=work AWS_SESSION_TOKEN=other", config, &keys).unwrap();
        assert_eq!(value(&builder, Key::Endpoint), "https://s3.test");

        let credential = credential(builder).unwrap();
        assert_eq!(credential.secret_key, "secret");
        assert_eq!(credential.token.as_deref(), Some("session"));
    }
}

#[test]
fn a_damaged_file_stops_only_a_command_that_needs_it() {
    let error = with_files("", b"", b"[default]\nsecret").unwrap_err();
    assert!(error.to_string().contains("credentials:2: "), "{error}");

    let builder = with_files(KEYS, b"", b"[default]\nsecret").unwrap();
    assert_eq!(credential(builder).unwrap().key_id, "env");
}

#[test]
fn client_options_come_from_the_environment() {
    let option = |builder: &AmazonS3Builder, key| value(builder, Key::Client(key));
    let plain = settings("").unwrap();
    assert_eq!(option(&plain, ClientConfigKey::AllowHttp), "true");
    assert_eq!(option(&plain, ClientConfigKey::Timeout), "");

    let own = settings("AWS_ALLOW_HTTP=false AWS_TIMEOUT=9s AWS_PROXY_URL=http://p.test").unwrap();
    assert_eq!(option(&own, ClientConfigKey::AllowHttp), "false");
    assert_eq!(option(&own, ClientConfigKey::Timeout), "9s");
    assert_eq!(option(&own, ClientConfigKey::ProxyUrl), "http://p.test");
}

#[test]
fn unusable_settings_are_refused_with_the_reason() {
    for (variables, reason) in [
        ("AWS_PROFILE=virtual", "no credentials for S3"),
        ("AWS_PROFILE=typo", "no such AWS profile: typo"),
        ("AWS_PROFILE=half", "'half' is incomplete"),
        ("AWS_PROFILE=role", "has role_arn"),
        ("AWS_PROFILE=sso", "has sso_session"),
        ("AWS_ACCESS_KEY_ID=env", "set both"),
        ("AWS_CA_BUNDLE=~/.aws/config", "use a file in PEM format"),
    ] {
        let error = format!("{:#}", settings(variables).unwrap_err());
        assert!(error.contains(reason), "{variables}: {error}");
    }
}

#[test]
fn the_metadata_service_is_asked_only_if_it_is_turned_on() {
    let without_files = |variables: &str| {
        let endpoint = "AWS_EC2_METADATA_SERVICE_ENDPOINT=http://metadata.test/";
        let builder = with_files(&format!("{endpoint} {variables}"), b"", b"");
        format!("{:#}", builder.and_then(credential).unwrap_err())
    };

    for variables in [
        "",
        "AWS_EC2_METADATA_DISABLED=true",
        "AWS_SKIP_SIGNATURE=false",
        "AWS_ROLE_ARN=role",
        "AWS_CONTAINER_CREDENTIALS_FULL_URI=http://container.test",
    ] {
        let error = without_files(variables);
        assert!(error.starts_with("no credentials"), "{variables}: {error}");
    }

    let error = without_files("AWS_EC2_METADATA_DISABLED=false");
    assert!(error.contains("http://metadata.test/latest/"), "{error}");
}
