//! Where and how traces are exported: `telemetry.otlp` of the cluster file, and the standard
//! `OTEL_*` environment variables.
//!
//! An invalid variable is ignored with a warning. Warnings never repeat a header or an endpoint,
//! since both may contain secrets.

use bookshop_config::{Collector, Protocol};
use bookshop_os::{Os, trust};
use http::{HeaderMap, HeaderName, HeaderValue, Uri};
use percent_encoding::percent_decode_str;
use rustls::ClientConfig;
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// The gRPC method that exports traces.
pub(crate) const EXPORT: &str = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";
/// Default number of spans per request: about a quarter of a megabyte.
const BATCH_MAX: usize = 1_024;
const INTERVAL_MS: u64 = 1_000;
const TIMEOUT_MS: u64 = 10_000;

/// Trace export settings.
pub(super) struct Settings {
    /// The collector's name in the log.
    pub name: String,
    /// The request URL.
    pub url: Uri,
    /// OTLP/gRPC instead of OTLP/HTTP.
    pub is_grpc: bool,
    /// Sent with every request.
    pub headers: HeaderMap,
    /// Set if the collector uses a private CA or requires a client certificate.
    pub tls: Option<Arc<ClientConfig>>,
    /// The time limit of one request.
    pub timeout: Duration,
    /// The pause after a batch that was not full.
    pub interval: Duration,
    /// Maximum spans per request.
    pub batch_max: usize,
    /// Added to the resource of every service.
    pub attributes: BTreeMap<String, String>,
    /// Whether the operator opted in to the stable RPC conventions, in which `rpc.method` includes
    /// the interface.
    pub is_method_qualified: bool,
    /// Whether spans have the deprecated `rpc.service`.
    pub has_rpc_service: bool,
}

struct Environment<'a> {
    variable: &'a dyn Fn(&str) -> Option<String>,
    warn: &'a dyn Fn(String),
}

/// A variable that is set: its name and its value.
type EnvVariable = (String, String);

impl Settings {
    /// Returns `None` if traces are not exported. `collector`, from the cluster file, takes
    /// precedence over an endpoint in the environment.
    pub(super) fn read(
        collector: Option<&Collector>,
        variable: &dyn Fn(&str) -> Option<String>,
        warn: &dyn Fn(String),
        os: &Os,
    ) -> Option<Self> {
        let environment = Environment { variable, warn };
        if environment.lists("OTEL_SDK_DISABLED", "true")
            || environment.lists("OTEL_TRACES_EXPORTER", "none")
        {
            return None;
        }
        let (name, url, is_grpc) = match collector {
            Some(collector) => configured(collector)?,
            None => environment.endpoint()?,
        };
        if let Some((name, value)) = environment.exporter("COMPRESSION")
            && !value.eq_ignore_ascii_case("none")
        {
            warn(format!("{name} is ignored: traces are sent uncompressed"));
        }
        let opted = |value| environment.lists("OTEL_SEMCONV_STABILITY_OPT_IN", value);
        let timeout = match environment.number(environment.exporter("TIMEOUT")) {
            // Zero means no limit.
            Some(0) => Duration::MAX,
            timeout => Duration::from_millis(timeout.unwrap_or(TIMEOUT_MS)),
        };
        let number = |name| environment.number(environment.get(name));
        let interval = number("OTEL_BSP_SCHEDULE_DELAY").unwrap_or(INTERVAL_MS);
        let batch_max = number("OTEL_BSP_MAX_EXPORT_BATCH_SIZE").filter(|size| *size > 0);
        let batch_max = batch_max.and_then(|size| usize::try_from(size).ok());
        let attributes = environment.pairs(environment.get("OTEL_RESOURCE_ATTRIBUTES"));
        Some(Self {
            name,
            url,
            is_grpc,
            headers: environment.headers(),
            tls: environment.tls(os).unwrap_or_else(|reason| {
                warn(format!("the OTLP certificates are ignored: {reason}"));
                None
            }),
            timeout,
            interval: Duration::from_millis(interval.max(10)),
            batch_max: batch_max.unwrap_or(BATCH_MAX),
            attributes: attributes.into_iter().collect(),
            is_method_qualified: opted("rpc") || opted("rpc/dup"),
            has_rpc_service: !opted("rpc") || opted("rpc/dup"),
        })
    }
}

fn configured(collector: &Collector) -> Option<(String, Uri, bool)> {
    let is_grpc = collector.protocol == Protocol::Grpc;
    let scheme = if collector.is_secure { "https" } else { "http" };
    let path = if is_grpc { EXPORT } else { &collector.path };
    let url = match (&collector.host, collector.port) {
        (host, port) if host.contains(':') => format!("{scheme}://[{host}]:{port}{path}"),
        (host, port) => format!("{scheme}://{host}:{port}{path}"),
    };
    Some((collector.to_string(), url.parse().ok()?, is_grpc))
}

impl Environment<'_> {
    /// An empty variable counts as unset.
    fn get(&self, name: &str) -> Option<EnvVariable> {
        let value = (self.variable)(name)?.trim().to_owned();
        (!value.is_empty()).then(|| (name.to_owned(), value))
    }

    /// An exporter option. The variable for traces takes precedence over the one for all signals.
    fn exporter(&self, option: &str) -> Option<EnvVariable> {
        let for_traces = self.get(&format!("OTEL_EXPORTER_OTLP_TRACES_{option}"));
        for_traces.or_else(|| self.get(&format!("OTEL_EXPORTER_OTLP_{option}")))
    }

    fn lists(&self, name: &str, wanted: &str) -> bool {
        let (_, list) = self.get(name).unwrap_or_default();
        list.split(',')
            .any(|value| value.trim().eq_ignore_ascii_case(wanted))
    }

    fn number(&self, set: Option<EnvVariable>) -> Option<u64> {
        let (name, value) = set?;
        let warn = |_: &_| (self.warn)(format!("{name} is ignored: {value:?} is not an integer"));
        value.parse().inspect_err(warn).ok()
    }

    /// Reads `key=value,key=value` with percent-encoded values.
    fn pairs(&self, set: Option<EnvVariable>) -> Vec<(String, String)> {
        let (name, list) = set.unwrap_or_default();
        let decode = |text: &str| percent_decode_str(text.trim()).decode_utf8_lossy().into();
        let mut pairs = Vec::new();
        for (place, entry) in list.split(',').enumerate() {
            match entry.split_once('=') {
                Some((key, value)) if !key.trim().is_empty() => {
                    pairs.push((decode(key), decode(value)));
                }
                _ if entry.trim().is_empty() => {}
                _ => (self.warn)(format!(
                    "entry {} of {name} is ignored: write key=value",
                    place + 1
                )),
            }
        }
        pairs
    }

    fn headers(&self) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for (name, value) in self.pairs(self.exporter("HEADERS")) {
            match (HeaderName::try_from(name), HeaderValue::try_from(value)) {
                (Ok(name), Ok(mut value)) => {
                    value.set_sensitive(true);
                    headers.append(name, value);
                }
                _ => (self.warn)(
                    "an OTLP header is ignored: its name or value has characters that HTTP forbids"
                        .into(),
                ),
            }
        }
        headers
    }

    fn endpoint(&self) -> Option<(String, Uri, bool)> {
        let (variable, mut endpoint) = self.exporter("ENDPOINT")?;
        let (name, protocol) = self.exporter("PROTOCOL").unwrap_or_default();
        let protocol = protocol.to_ascii_lowercase();
        if !["", "grpc", "http/protobuf"].contains(&protocol.as_str()) {
            (self.warn)(format!("{name} is ignored: use grpc or http/protobuf"));
        }
        let is_grpc = protocol == "grpc";
        if is_grpc && !endpoint.contains("://") {
            let (_, insecure) = self.exporter("INSECURE").unwrap_or_default();
            let is_plain = insecure.eq_ignore_ascii_case("true");
            endpoint.insert_str(0, if is_plain { "http://" } else { "https://" });
        }
        let found = || {
            let given: Uri = endpoint.parse().ok()?;
            let scheme = given
                .scheme_str()
                .filter(|it| ["http", "https"].contains(it))?;
            let authority = given.authority().filter(|it| !it.as_str().contains('@'))?;
            let origin = format!("{scheme}://{authority}");
            let url = if is_grpc {
                format!("{origin}{EXPORT}")
            } else if variable.contains("TRACES") {
                given.to_string()
            } else {
                format!("{origin}{}/v1/traces", given.path().trim_end_matches('/'))
            };
            Some((origin, url.parse().ok()?, is_grpc))
        };
        found().or_else(|| {
            (self.warn)(format!(
                "traces are not exported: {variable} must be a URL such as http://collector:4318, without a password"
            ));
            None
        })
    }

    fn tls(&self, os: &Os) -> Result<Option<Arc<ClientConfig>>, String> {
        let read = |option| {
            let Some((name, file)) = self.exporter(option) else {
                return Ok(None);
            };
            let read = os.disk.read(Path::new(&file)).map(Some);
            read.map_err(|error| format!("cannot read {file}, which is set in {name}: {error}"))
        };
        let authority = read("CERTIFICATE")?;
        let identity = (read("CLIENT_CERTIFICATE")?, read("CLIENT_KEY")?);
        if authority.is_none() && identity == (None, None) {
            return Ok(None);
        }
        let mut roots = trust::roots();
        roots.add_parsable_certificates(trust::parse(&authority.unwrap_or_default()));
        let config = ClientConfig::builder().with_root_certificates(roots);
        let config = match identity {
            (None, None) => config.with_no_client_auth(),
            (Some(chain), Some(key)) => {
                let key = PrivateKeyDer::from_pem_slice(&key);
                let key = key.map_err(|_| "the client key is not a PEM private key")?;
                let config = config.with_client_auth_cert(trust::parse(&chain), key);
                config.map_err(|error| format!("the client certificate is unusable: {error}"))?
            }
            _ => return Err("set both the client certificate and the client key".into()),
        };
        Ok(Some(Arc::new(config)))
    }
}
