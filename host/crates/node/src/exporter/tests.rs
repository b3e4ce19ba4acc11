//! An exporter and a scripted collector on loopback. Time passes only when a test advances it.

use super::*;
use bookshop_os::Clock;
use bookshop_os::clock::Sleep;
use bookshop_os::executor::Tasks;
use bookshop_os::fake::ManualClock;
use bookshop_os::task::{self, Task};
use bookshop_telemetry::traces::{self, Entry, Name, Recorder, Span, SpanId, TraceId};
use bookshop_types::interface::FunctionName;
use http::{HeaderMap, Request, Response};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use hyper_util::server::conn::auto;
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::tonic::common::v1::KeyValue;
use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::trace::v1;
use std::cell::RefCell;
use std::convert::Infallible;
use std::sync::Mutex;
use tokio::sync::mpsc;

/// An HTTP status, headers and a body. Headers of gRPC are sent as trailers.
type Answer = (u16, &'static [(&'static str, &'static str)], &'static [u8]);

const TAKEN: Answer = (200, &[("grpc-status", "0")], b"");
/// The request timeout. Its unique value distinguishes that timer from the pauses.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(100_000);

/// Reports each pause of the exporter.
struct Watched(ManualClock, mpsc::UnboundedSender<Duration>);

impl Clock for Watched {
    fn monotonic(&self) -> Duration {
        self.0.monotonic()
    }

    fn wall(&self) -> Duration {
        self.0.wall()
    }

    fn sleep_until(&self, moment: Duration) -> Sleep {
        let pause = moment - self.monotonic();
        if pause != REQUEST_TIMEOUT {
            let _ = self.1.send(pause);
        }
        self.0.sleep_until(moment)
    }
}

struct Scene {
    recorder: Recorder,
    traces: Arc<Traces>,
    clock: Arc<Watched>,
    pauses: mpsc::UnboundedReceiver<Duration>,
    /// The path and the message of each request.
    got: Arc<Mutex<Vec<(String, ExportTraceServiceRequest)>>>,
    answer: Arc<Mutex<Answer>>,
    _tasks: [Task<()>; 2],
}

/// Returns the settings and their warnings.
fn read(collector: Option<&str>, variables: &[(&str, &str)]) -> (Option<Settings>, Vec<String>) {
    let collector = collector.map(|text| text.parse().unwrap());
    let variable = |name: &str| {
        let found = variables.iter().find(|(key, _)| *key == name);
        found.map(|(_, value)| (*value).to_owned())
    };
    let warnings = RefCell::new(Vec::new());
    let warn = |line: String| warnings.borrow_mut().push(line);
    let settings = Settings::read(collector.as_ref(), &variable, &warn, &Os::real());
    (settings, warnings.into_inner())
}

fn resource() -> message::Resource {
    message::Resource {
        cluster: "shop".into(),
        host: "alpha".into(),
    }
}

impl Scene {
    /// Returns when the exporter is idle.
    async fn start(scheme: &str) -> Self {
        let (sender, mut pauses) = mpsc::unbounded_channel();
        let clock = Arc::new(Watched(ManualClock::default(), sender));
        let mut os = Os::real();
        os.clock = Arc::clone(&clock) as Arc<dyn Clock>;
        let listener = os.network.listen("127.0.0.1:0".parse().unwrap()).unwrap();
        let collector = format!("{scheme}://{}", listener.local_addr().unwrap());
        let (got, answer) = (
            Arc::new(Mutex::new(Vec::new())),
            Arc::new(Mutex::new(TAKEN)),
        );
        let (kept, script) = (Arc::clone(&got), Arc::clone(&answer));
        let service = service_fn(move |request: Request<Incoming>| {
            let (kept, (status, fields, body)) = (Arc::clone(&kept), *script.lock().unwrap());
            async move {
                let received = receive(request).await;
                kept.lock().unwrap().push(received);
                let mut head = Response::builder().status(status);
                let mut trailers = HeaderMap::new();
                for (name, value) in fields {
                    match name.starts_with("grpc") {
                        true => drop(trailers.insert(*name, value.parse().unwrap())),
                        false => head = head.header(*name, *value),
                    }
                }
                let trailers = std::future::ready(Some(Ok::<_, Infallible>(trailers)));
                head.body(Full::new(Bytes::from_static(body)).with_trailers(trailers))
            }
        });
        let serving = task::spawn(async move {
            let tasks = Tasks::default();
            while let Ok((stream, _)) = listener.accept().await {
                let builder = auto::Builder::new(tasks.executor());
                let served = builder.serve_connection(TokioIo::new(stream), service.clone());
                drop(served.await);
            }
        });
        let options = traces::Options {
            hosts: vec!["alpha".into()],
            memory_bytes: 1 << 20,
            ..traces::Options::default()
        };
        let traces = Arc::new(Traces::new(&options, Arc::clone(&os.clock)));
        traces.unsent().set_wanted(true);
        let mut settings = read(Some(&collector), &[]).0.unwrap();
        settings.timeout = REQUEST_TIMEOUT;
        let log = Log::silent("alpha", Arc::clone(&os.clock));
        let exporter = Exporter::with(settings, resource(), &traces, &log, &os);
        let exporting = task::spawn(exporter.run());
        pauses.recv().await;
        Self {
            recorder: traces.recorder(),
            traces,
            clock,
            pauses,
            got,
            answer,
            _tasks: [serving, exporting],
        }
    }

    /// Advances the clock by `time` while the collector responds with `answer`. Returns the
    /// exporter's next pause.
    async fn step(&mut self, time: Duration, answer: Answer) -> Duration {
        *self.answer.lock().unwrap() = answer;
        self.clock.0.advance(time);
        self.pauses.recv().await.unwrap()
    }

    /// Returns the number of requests so far, and of spans sent and dropped.
    fn counts(&self) -> (usize, u64, u64) {
        let (got, unsent) = (self.got.lock().unwrap(), self.traces.unsent());
        (got.len(), unsent.sent(), unsent.dropped())
    }
}

async fn receive(request: Request<Incoming>) -> (String, ExportTraceServiceRequest) {
    let path = request.uri().path().to_owned();
    let mut body = request.into_body().collect().await.unwrap().to_bytes();
    if path == settings::EXPORT {
        let length = u32::from_be_bytes(body[1..5].try_into().unwrap());
        assert_eq!((body[0], length as usize), (0, body.len() - 5));
        body = body.slice(5..);
    }
    (path, ExportTraceServiceRequest::decode(body).unwrap())
}

fn span(number: u64) -> Span {
    Span {
        trace: TraceId(7),
        span: SpanId(number),
        parent: Some(SpanId(1)),
        host: "alpha".into(),
        service: "orders".into(),
        name: Name::Request("GET /orders/…".into()),
        caller: "http".into(),
        began_us: 1_000_000,
        took_us: 5,
        waited_us: 1,
        version: 0,
        attempts: 0,
        to: None,
        error: None,
        status: Some(404),
        enters: Entry::Cluster,
        about: Default::default(),
    }
}

const SECOND: Duration = Duration::from_secs(1);

/// Sends a batch of two spans that gets `answer`. `retry` is the expected delay in seconds before a
/// retry, if any.
async fn check(scheme: &str, answer: Answer, retry: Option<u64>, dropped: u64) {
    let mut scene = Scene::start(scheme).await;
    scene.recorder.record(span(2));
    scene.recorder.record(span(3));
    let pause = scene.step(SECOND, answer).await;
    let mut requests = 1;
    if let Some(seconds) = retry {
        assert_eq!((pause.as_secs(), scene.counts()), (seconds, (1, 0, 0)));
        scene.step(pause, TAKEN).await;
        let got = scene.got.lock().unwrap();
        assert_eq!(got[0], got[1]);
        requests += 1;
    }
    assert_eq!(
        scene.counts(),
        (requests, 2 - dropped, dropped),
        "{answer:?}"
    );
    // Later spans are still exported.
    scene.recorder.record(span(4));
    scene.step(SECOND, TAKEN).await;
    assert_eq!(scene.counts(), (requests + 1, 3 - dropped, dropped));
}

#[tokio::test]
async fn http_responses_mean_what_the_specification_says() {
    check("http", (200, &[], b""), None, 0).await;
    check("http", (503, &[], b""), Some(1), 0).await;
    check("http", (429, &[("retry-after", "45")], b""), Some(45), 0).await;
    check("http", (400, &[], b""), None, 2).await;
    check("http", (500, &[], b""), None, 2).await;
    // A partial success with one rejected span.
    check("http", (200, &[], b"\x0a\x02\x08\x01"), None, 1).await;
}

#[tokio::test]
async fn grpc_responses_mean_what_the_specification_says() {
    /// RESOURCE_EXHAUSTED with a `RetryInfo` of 9 s.
    const THROTTLED: &[(&str, &str)] = &[
        ("grpc-status", "8"),
        (
            "grpc-status-details-bin",
            "CAgaMAoodHlwZS5nb29nbGVhcGlzLmNvbS9nb29nbGUucnBjLlJldHJ5SW5mbxIECgIICQ",
        ),
    ];
    check("grpc", TAKEN, None, 0).await;
    check("grpc", (200, &[("grpc-status", "14")], b""), Some(1), 0).await;
    check("grpc", (503, &[], b""), Some(1), 0).await;
    check("grpc", (200, THROTTLED, b""), Some(9), 0).await;
    check("grpc", (200, &[("grpc-status", "8")], b""), None, 2).await;
    check("grpc", (200, &[("grpc-status", "3")], b""), None, 2).await;
    let partial = b"\0\0\0\0\x04\x0a\x02\x08\x01";
    check("grpc", (200, TAKEN.1, partial), None, 1).await;
}

#[tokio::test]
async fn a_batch_that_keeps_failing_is_given_up() {
    let mut scene = Scene::start("http").await;
    scene.recorder.record(span(2));
    let mut pause = SECOND;
    while scene.counts().2 == 0 {
        pause = scene.step(pause, (503, &[], b"")).await;
        assert!(scene.clock.monotonic() < 2 * RETRY_FOR);
    }
    assert!(scene.clock.monotonic() >= RETRY_FOR);
}

#[tokio::test]
async fn a_flush_sends_the_last_spans_and_does_not_wait_for_a_failing_collector() {
    for (answer, expected) in [(TAKEN, (1, 1, 0)), ((503, &[][..], &b""[..]), (1, 0, 1))] {
        let scene = Scene::start("grpc").await;
        *scene.answer.lock().unwrap() = answer;
        scene.traces.recorder().record(span(2));
        scene.traces.flush().await;
        assert_eq!(scene.counts(), expected);
    }
}

#[test]
fn the_endpoint_comes_from_the_file_or_else_from_the_environment() {
    const ALL: &str = "OTEL_EXPORTER_OTLP_ENDPOINT";
    const TRACES: &str = "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT";
    const GRPC: (&str, &str) = ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc");
    let check = |file: Option<&str>, variables: &[(&str, &str)], expected: &str| {
        let url = read(file, variables).0.map(|it| it.url.to_string());
        let url = url.unwrap_or_default().replace(settings::EXPORT, " gRPC");
        assert_eq!(url, expected, "{variables:?}");
    };
    check(None, &[], "");
    check(None, &[(ALL, "https://a/in/")], "https://a/in/v1/traces");
    check(
        None,
        &[(ALL, "http://a"), (TRACES, "http://b/x")],
        "http://b/x",
    );
    check(None, &[(ALL, "http://a:4317"), GRPC], "http://a:4317 gRPC");
    check(None, &[(ALL, "a:4317"), GRPC], "https://a:4317 gRPC");
    check(None, &[(ALL, "a:4318")], "");
    let file = Some("http://[::1]");
    check(
        file,
        &[(ALL, "http://a"), GRPC],
        "http://[::1]:4318/v1/traces",
    );
    check(file, &[("OTEL_SDK_DISABLED", "TRUE")], "");
    check(file, &[("OTEL_TRACES_EXPORTER", "none")], "");
}

#[test]
fn invalid_variables_are_named_without_their_secrets() {
    let headers = "Authorization=Basic%20YQ==, secret ,b=secret%0Ac,";
    let variables = [
        ("OTEL_EXPORTER_OTLP_HEADERS", headers),
        ("OTEL_EXPORTER_OTLP_TIMEOUT", "5s"),
    ];
    let (settings, warnings) = read(Some("http://a"), &variables);
    let settings = settings.unwrap();
    assert_eq!(settings.headers.len(), 1);
    assert_eq!(settings.headers["authorization"], "Basic YQ==");
    assert_eq!(settings.timeout, 10 * SECOND);
    assert_eq!(warnings.len(), 3, "{warnings:?}");
    assert!(!warnings.concat().contains("secret"), "{warnings:?}");
}

#[track_caller]
fn assert_has(attributes: &[KeyValue], expected: &[(&str, &str)]) {
    for (key, expected) in expected {
        let found = attributes.iter().find(|attribute| attribute.key == *key);
        let found = match found.and_then(|it| it.value.clone()?.value) {
            Some(Value::StringValue(text)) => text,
            Some(Value::IntValue(number)) => number.to_string(),
            _ => String::new(),
        };
        assert_eq!(found, *expected, "{key}");
    }
}

#[test]
fn spans_follow_the_semantic_conventions() {
    let export = |name: Name, opt_in: &str| -> v1::Span {
        let variables = [
            ("OTEL_RESOURCE_ATTRIBUTES", "team=a%2Cb,service.name=x"),
            ("OTEL_SEMCONV_STABILITY_OPT_IN", opt_in),
        ];
        let settings = read(Some("http://a"), &variables).0.unwrap();
        let message = message::request(&resource(), &settings, &[Span { name, ..span(2) }]);
        let service = &message.resource_spans[0];
        let expected = [("service.name", "orders"), ("team", "a,b")];
        assert_has(&service.resource.as_ref().unwrap().attributes, &expected);
        service.scope_spans[0].spans[0].clone()
    };
    let request = export(span(2).name, "");
    assert_eq!(request.trace_id, 7_u128.to_be_bytes());
    assert_eq!((request.span_id[7], request.parent_span_id[7]), (2, 1));
    assert_eq!(request.kind(), v1::span::SpanKind::Server);
    assert_eq!(
        request.end_time_unix_nano - request.start_time_unix_nano,
        5_000
    );
    let expected = [
        ("http.request.method", "GET"),
        ("http.route", "/orders/…"),
        ("http.response.status_code", "404"),
    ];
    assert_has(&request.attributes, &expected);
    let unknown = export(Name::Request("BREW /".into()), "");
    assert_has(&unknown.attributes, &[("http.request.method", "_OTHER")]);
    let function = Name::Function(Arc::new(FunctionName {
        interface: "shop:a/b".into(),
        function: "place".into(),
    }));
    for (opt_in, method, service) in [
        ("", "place", "shop:a/b"),
        ("http,rpc", "shop:a/b/place", ""),
        ("rpc/dup", "shop:a/b/place", "shop:a/b"),
    ] {
        let expected = [
            ("rpc.system.name", "bookshop"),
            ("rpc.method", method),
            ("rpc.service", service),
        ];
        assert_has(&export(function.clone(), opt_in).attributes, &expected);
    }
}
