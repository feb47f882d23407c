//! Extracts the body and the query of a request. Unlike the extractors of axum, these return an
//! [`ApiError`].
use axum::body::HttpBody;
use axum::extract::{FromRequest, FromRequestParts, Query, Request};
use axum::http::StatusCode;
use axum::http::request::Parts;
use bytes::Bytes;
use http_body_util::BodyExt;
use serde::de::DeserializeOwned;

use super::error::ApiError;
use crate::limits::API_BODY_BYTES_MAX;

/// The JSON body of a request.
pub(super) struct Body<T>(pub T);

impl<S: Send + Sync, T: DeserializeOwned> FromRequest<S> for Body<T> {
    type Rejection = ApiError;

    async fn from_request(request: Request, state: &S) -> Result<Self, ApiError> {
        let bytes = raw(request, state, API_BODY_BYTES_MAX).await?;
        match serde_json::from_slice(&bytes) {
            Ok(value) => Ok(Body(value)),
            Err(error) => Err(ApiError::invalid(format!(
                "invalid request body: {error}; see /openapi.json"
            ))),
        }
    }
}

/// Returns the body as it is. `bytes_max` is the limit of the path, which the error names.
pub(super) async fn raw<S: Send + Sync>(
    request: Request,
    state: &S,
    bytes_max: usize,
) -> Result<Bytes, ApiError> {
    let too_large = || {
        ApiError::invalid(format!(
            "the request is too large: the maximum is {bytes_max} bytes"
        ))
    };

    if request.body().size_hint().lower() > bytes_max as u64 {
        // A client that is still sending would get a broken pipe instead of the error.
        let mut body = request.into_body();
        while let Some(Ok(_)) = body.frame().await {}
        return Err(too_large());
    }

    let received = Bytes::from_request(request, state).await;
    received.map_err(|rejection| match rejection.status() {
        StatusCode::PAYLOAD_TOO_LARGE => too_large(),
        _ => ApiError::invalid(rejection.body_text()),
    })
}

/// The parameters in the query of a request.
pub(super) struct Params<T>(pub T);

impl<S: Send + Sync, T: DeserializeOwned> FromRequestParts<S> for Params<T> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, ApiError> {
        match Query::from_request_parts(parts, state).await {
            Ok(Query(value)) => Ok(Params(value)),
            Err(rejection) => Err(ApiError::invalid(rejection.body_text())),
        }
    }
}
