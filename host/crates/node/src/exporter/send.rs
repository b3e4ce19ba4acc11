//! Sends one export request over OTLP/HTTP or OTLP/gRPC, and interprets the response according to
//! the OTLP specification.

use super::settings::Settings;
use bookshop_os::http::{Client, ConnectError, SendError, excerpt, retry_after};
use bookshop_os::{Clock, trust};
use bookshop_types::error_chain::chain;
use bytes::Bytes;
use http::{HeaderMap, HeaderValue, Method, Request, Response, header};
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceResponse;
use percent_encoding::percent_decode_str;
use prost::Message;
use std::time::Duration;

/// The largest response that is read.
const RESPONSE_BYTES_MAX: usize = 4 << 20;
/// The HTTP statuses after which a request is retried. gRPC treats the same ones, from a proxy, as
/// UNAVAILABLE.
const RETRYABLE_STATUSES: [u16; 4] = [429, 502, 503, 504];
/// CANCELLED, DEADLINE_EXCEEDED, ABORTED, OUT_OF_RANGE, UNAVAILABLE and DATA_LOSS.
const RETRYABLE_CODES: [&str; 6] = ["1", "4", "10", "11", "14", "15"];
/// Retryable only with a `RetryInfo`. Without one it usually means that the message is too large.
const RESOURCE_EXHAUSTED: &str = "8";
/// A gRPC message starts with a compression flag and its length.
const PREFIX_BYTES: usize = 5;

/// The collector accepted the batch, possibly only in part.
#[derive(Debug, Default)]
pub(super) struct ExportResponse {
    /// Number of rejected spans. They must not be resent.
    pub rejected: usize,
    /// The collector's explanation or warning. May be empty.
    pub message: String,
}

/// The collector did not accept the batch. Each variant holds the reason.
#[derive(Debug)]
pub(super) enum Failure {
    /// The batch may be retried, after the delay if the collector specified one.
    Retryable(String, Option<Duration>),
    /// The batch must not be sent again.
    Permanent(String),
}

/// `google.rpc.Status`, the body of an error.
#[derive(Clone, PartialEq, Message)]
struct Status {
    #[prost(string, tag = "2")]
    message: String,
    #[prost(message, repeated, tag = "3")]
    details: Vec<Detail>,
}

/// `google.protobuf.Any`.
#[derive(Clone, PartialEq, Message)]
struct Detail {
    #[prost(string, tag = "1")]
    type_url: String,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

/// `google.rpc.RetryInfo`.
#[derive(Clone, PartialEq, Message)]
struct RetryInfo {
    #[prost(message, optional, tag = "1")]
    delay: Option<Delay>,
}

/// `google.protobuf.Duration`. Negative values read as very long ones.
#[derive(Clone, PartialEq, Message)]
struct Delay {
    #[prost(uint64, tag = "1")]
    seconds: u64,
    #[prost(uint32, tag = "2")]
    nanos: u32,
}

/// Sends an encoded `ExportTraceServiceRequest` once.
///
/// # Errors
/// See [`Failure`].
pub(super) async fn send(
    client: &Client,
    settings: &Settings,
    message: &Bytes,
    clock: &dyn Clock,
) -> Result<ExportResponse, Failure> {
    let response = client.fetch(request(settings, message), RESPONSE_BYTES_MAX);
    let response = response.await.map_err(|error| {
        let remedy = match error {
            SendError::Connect(ConnectError::Tls(_)) => trust::REMEDY,
            _ => "",
        };
        Failure::Retryable(format!("{}{remedy}", chain(&error)), None)
    })?;
    let (status, headers, body) = (response.status(), response.headers(), response.body());
    if settings.is_grpc && headers.contains_key("grpc-status") {
        return grpc_outcome(&response);
    }
    if status.is_success() {
        return match settings.is_grpc {
            true => Err(Failure::Permanent("its response has no gRPC status".into())),
            false => Ok(accepted(body)),
        };
    }
    let detail = Status::decode(&body[..]).map(|status| status.message);
    let detail = detail.unwrap_or_else(|_| String::from_utf8_lossy(body).into_owned());
    let reason = excerpt(&format!("{status} {detail}"));
    match RETRYABLE_STATUSES.contains(&status.as_u16()) {
        true => Err(Failure::Retryable(reason, retry_after(headers, clock))),
        false => Err(Failure::Permanent(reason)),
    }
}

fn request(settings: &Settings, message: &Bytes) -> Request<Bytes> {
    let mut request = Request::new(message.clone());
    let mut headers = settings.headers.clone();
    let mut media = "application/x-protobuf";
    if settings.is_grpc {
        let length = u32::try_from(message.len()).unwrap_or(u32::MAX);
        let framed = [&[0][..], &length.to_be_bytes()[..], &message[..]].concat();
        *request.body_mut() = framed.into();
        headers.insert(header::TE, HeaderValue::from_static("trailers"));
        media = "application/grpc";
    }
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(media));
    *request.method_mut() = Method::POST;
    *request.uri_mut() = settings.url.clone();
    *request.headers_mut() = headers;
    request
}

/// A success whose body cannot be decoded counts as complete.
fn accepted(body: &[u8]) -> ExportResponse {
    let response = ExportTraceServiceResponse::decode(body).unwrap_or_default();
    let partial = response.partial_success.unwrap_or_default();
    ExportResponse {
        rejected: usize::try_from(partial.rejected_spans).unwrap_or_default(),
        message: excerpt(&partial.error_message),
    }
}

fn grpc_outcome(response: &Response<Bytes>) -> Result<ExportResponse, Failure> {
    let headers = response.headers();
    let code = text(headers, "grpc-status");
    if code == "0" {
        return Ok(accepted(
            response.body().get(PREFIX_BYTES..).unwrap_or_default(),
        ));
    }
    let detail = percent_decode_str(text(headers, "grpc-message")).decode_utf8_lossy();
    let reason = excerpt(&format!("gRPC status {code} {detail}"));
    let delay = retry_info(text(headers, "grpc-status-details-bin"));
    match RETRYABLE_CODES.contains(&code) || (code == RESOURCE_EXHAUSTED && delay.is_some()) {
        true => Err(Failure::Retryable(reason, delay)),
        false => Err(Failure::Permanent(reason)),
    }
}

fn text<'a>(headers: &'a HeaderMap, name: &str) -> &'a str {
    let value = headers.get(name).and_then(|value| value.to_str().ok());
    value.unwrap_or_default()
}

/// Returns the `RetryInfo` delay from a base64-encoded `Status`.
fn retry_info(details: &str) -> Option<Duration> {
    let details = details.trim_end_matches('=').as_bytes();
    let status = data_encoding::BASE64_NOPAD.decode(details).ok()?;
    let mut details = Status::decode(&status[..]).ok()?.details.into_iter();
    let info = details.find(|detail| detail.type_url.ends_with("/google.rpc.RetryInfo"))?;
    let delay = RetryInfo::decode(&info.value[..]).ok()?.delay;
    let Delay { seconds, nanos } = delay.unwrap_or_default();
    Some(Duration::from_secs(seconds).saturating_add(Duration::from_nanos(nanos.into())))
}
