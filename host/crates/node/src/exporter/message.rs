//! Converts spans to OTLP, with a separate resource for each service.

use super::settings::Settings;
use bookshop_telemetry::traces::{Entry, Name, Span};
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::common::v1::{AnyValue, InstrumentationScope, KeyValue};
use opentelemetry_proto::tonic::resource;
use opentelemetry_proto::tonic::trace::v1::span::SpanKind;
use opentelemetry_proto::tonic::trace::v1::status::StatusCode;
use opentelemetry_proto::tonic::trace::v1::{self, ResourceSpans, ScopeSpans, Status};
use std::collections::BTreeMap;

/// The methods defined by the HTTP semantic conventions. Others are reported as `_OTHER`.
const METHODS: [&str; 10] = [
    "CONNECT", "DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT", "QUERY", "TRACE",
];

/// Resource attributes shared by all spans of this host.
pub(super) struct Resource {
    /// The cluster.
    pub cluster: String,
    /// The host.
    pub host: String,
}

/// Builds the export request for `spans`.
#[must_use]
pub(super) fn request(
    of: &Resource,
    settings: &Settings,
    spans: &[Span],
) -> ExportTraceServiceRequest {
    let mut services = BTreeMap::<&str, Vec<v1::Span>>::new();
    for span in spans {
        services
            .entry(&span.service)
            .or_default()
            .push(shown(span, settings));
    }
    let of_service = |(service, spans): (&str, Vec<v1::Span>)| ResourceSpans {
        resource: Some(resource::v1::Resource {
            attributes: resource_attributes(of, settings, service),
            ..Default::default()
        }),
        scope_spans: vec![ScopeSpans {
            scope: Some(InstrumentationScope {
                name: bookshop_types::PRODUCT.to_owned(),
                version: env!("CARGO_PKG_VERSION").to_owned(),
                ..Default::default()
            }),
            spans,
            ..Default::default()
        }],
        ..Default::default()
    };
    ExportTraceServiceRequest {
        resource_spans: services.into_iter().map(of_service).collect(),
    }
}

/// `OTEL_RESOURCE_ATTRIBUTES` overrides every attribute except the service name.
fn resource_attributes(of: &Resource, settings: &Settings, service: &str) -> Vec<KeyValue> {
    let mut attributes = BTreeMap::from([
        ("service.namespace", of.cluster.as_str()),
        ("service.instance.id", of.host.as_str()),
        ("telemetry.sdk.name", bookshop_types::PRODUCT),
        ("telemetry.sdk.language", "rust"),
        ("telemetry.sdk.version", env!("CARGO_PKG_VERSION")),
    ]);
    let given = settings.attributes.iter();
    attributes.extend(given.map(|(key, value)| (key.as_str(), value.as_str())));
    attributes.remove("service.name");
    let all = [("service.name", service)].into_iter().chain(attributes);
    all.map(|(key, value)| text(key, value)).collect()
}

fn shown(span: &Span, settings: &Settings) -> v1::Span {
    let start = span.began_us.saturating_mul(1_000);
    let mut name = span.name.to_string();
    let mut attributes = vec![text("bookshop.caller", &span.caller)];
    match &span.name {
        Name::Function(called) => {
            if settings.is_method_qualified && !called.interface.is_empty() {
                name = format!("{}/{}", called.interface, called.function);
            }
            attributes.extend([
                text("rpc.system.name", "bookshop"),
                text("rpc.method", &name),
            ]);
            if settings.has_rpc_service {
                attributes.push(text("rpc.service", &called.interface));
            }
        }
        Name::Request(request) => {
            // The path is cut after its first segment, because the rest may identify a person.
            let (mut method, path) = request.split_once(' ').unwrap_or_default();
            if !METHODS.contains(&method) {
                attributes.push(text("http.request.method_original", method));
                (method, name) = ("_OTHER", format!("HTTP {path}"));
            }
            attributes.extend([
                text("http.request.method", method),
                text("http.route", path),
                text("url.path", path),
                text("url.scheme", "http"),
            ]);
            let status = span.status.map(u32::from);
            attributes.extend(status.map(|status| number("http.response.status_code", status)));
        }
        Name::Part(_) => {}
    }
    if let Some(to) = &span.to {
        attributes.extend([
            text("server.address", to),
            number("bookshop.attempts", span.attempts),
        ]);
    }
    if span.version > 0 {
        attributes.extend([
            number("bookshop.version", span.version),
            number("bookshop.waited_us", span.waited_us),
        ]);
    }
    attributes.extend(span.error.as_deref().map(|code| text("error.type", code)));
    // A call that went to another host has a span there, too.
    let kind = match (&span.to, span.enters) {
        (Some(_), _) => SpanKind::Client,
        (None, Entry::Host | Entry::Cluster) => SpanKind::Server,
        (None, Entry::Within) => SpanKind::Internal,
    };
    v1::Span {
        trace_id: span.trace.0.to_be_bytes().into(),
        span_id: span.span.0.to_be_bytes().into(),
        parent_span_id: span
            .parent
            .map(|parent| parent.0.to_be_bytes().into())
            .unwrap_or_default(),
        // The W3C Trace Context `sampled` flag.
        flags: 1,
        name,
        kind: kind.into(),
        start_time_unix_nano: start,
        end_time_unix_nano: start.saturating_add(u64::from(span.took_us) * 1_000),
        attributes,
        status: span.has_failed().then(|| Status {
            message: String::new(),
            code: StatusCode::Error.into(),
        }),
        ..Default::default()
    }
}

fn attribute(key: &str, value: Value) -> KeyValue {
    KeyValue {
        key: key.to_owned(),
        value: Some(AnyValue { value: Some(value) }),
        ..Default::default()
    }
}

fn text(key: &str, value: &str) -> KeyValue {
    attribute(key, Value::StringValue(value.to_owned()))
}

fn number(key: &str, value: u32) -> KeyValue {
    attribute(key, Value::IntValue(value.into()))
}
