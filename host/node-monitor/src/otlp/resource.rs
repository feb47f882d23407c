//! The resources, the scope and the attributes that all three signals use.
use minicloud_core::id::TaskId;
use minicloud_net::monitor::{RequestRecord, Side};
use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::common::v1::{AnyValue, InstrumentationScope, KeyValue};
use opentelemetry_proto::tonic::resource::v1::Resource;
use opentelemetry_semantic_conventions::attribute as name;

/// The service name of the node itself, and of its routes.
const NODE: &str = "minicloud";
const METHODS: [&str; 9] = [
    "CONNECT", "DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT", "TRACE",
];

/// What has produced a record. The default is the node.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Producer {
    pub service: Option<String>,
    pub task: Option<TaskId>,
}

impl Producer {
    pub(super) fn resource(&self, hostname: &str) -> Option<Resource> {
        let instance = self
            .task
            .map_or_else(|| hostname.to_owned(), |task| task.to_string());
        let attributes = vec![
            text(name::SERVICE_NAME, self.service.as_deref().unwrap_or(NODE)),
            text(name::SERVICE_INSTANCE_ID, instance),
            text(name::HOST_NAME, hostname),
        ];
        Some(Resource {
            attributes,
            ..Resource::default()
        })
    }
}

pub(super) fn scope() -> Option<InstrumentationScope> {
    Some(InstrumentationScope {
        name: NODE.to_owned(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        ..InstrumentationScope::default()
    })
}

/// Returns `None` for a method that the conventions do not know.
pub(super) fn known_method(record: &RequestRecord) -> Option<&str> {
    METHODS.into_iter().find(|method| *method == record.method)
}

pub(super) fn of_request(record: &RequestRecord) -> Vec<KeyValue> {
    let port = record
        .host
        .rsplit_once(':')
        .and_then(|(host, port)| Some((host, port.parse().ok()?)));
    let mut attributes = vec![
        text(
            name::HTTP_REQUEST_METHOD,
            known_method(record).unwrap_or("_OTHER"),
        ),
        text(
            name::SERVER_ADDRESS,
            port.map_or(record.host.as_str(), |(host, _)| host),
        ),
        text(name::URL_PATH, record.path.as_str()),
    ];

    attributes.extend(port.map(|(_, port)| number(name::SERVER_PORT, port)));
    attributes.extend(
        record
            .status
            .map(|status| number(name::HTTP_RESPONSE_STATUS_CODE, status)),
    );
    attributes.extend(
        record
            .client
            .map(|client| text(name::CLIENT_ADDRESS, client.to_string())),
    );
    attributes.extend(error_type(record).map(|error| text(name::ERROR_TYPE, error)));
    attributes
}

/// By the conventions, a status from 400 on is an error of the client's span, and from 500 on of both.
pub(super) fn error_type(record: &RequestRecord) -> Option<String> {
    let first_error = if record.side == Side::Caller {
        400
    } else {
        500
    };
    match record.status {
        Some(status) => (status >= first_error).then(|| status.to_string()),
        None => Some("_OTHER".to_owned()),
    }
}

pub(super) fn text(key: &str, value: impl Into<String>) -> KeyValue {
    attribute(key, Value::StringValue(value.into()))
}

fn number(key: &str, value: u16) -> KeyValue {
    attribute(key, Value::IntValue(value.into()))
}

fn attribute(key: &str, value: Value) -> KeyValue {
    KeyValue {
        key: key.to_owned(),
        value: Some(AnyValue { value: Some(value) }),
        ..KeyValue::default()
    }
}
