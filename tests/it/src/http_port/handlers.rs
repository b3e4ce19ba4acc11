//! An HTTP handler's writes before, during and after its response either take effect, or the
//! response or the log reports that they did not.

use crate::sandbox::hostile_host::assert_parts;
use crate::support::cluster::until;
use crate::support::paths::guest;
use crate::support::test_host::{Reply, TestHost, service};
use std::future::poll_fn;
use std::task::Poll;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Number of concurrent visits. Each may conflict with all the others.
const VISITS: usize = 16;

/// Runs futures concurrently and returns their results.
pub async fn join_all<F: Future>(futures: impl Iterator<Item = F>) -> Vec<F::Output> {
    let mut running: Vec<_> = futures.map(|future| (Box::pin(future), None)).collect();
    poll_fn(|context| {
        for (future, result) in &mut running {
            if result.is_none()
                && let Poll::Ready(output) = future.as_mut().poll(context)
            {
                *result = Some(output);
            }
        }
        match running.iter().all(|(_, result)| result.is_some()) {
            true => Poll::Ready(()),
            false => Poll::Pending,
        }
    })
    .await;
    let results = running.into_iter().map(|(_, result)| result);
    results
        .map(|result| result.expect("all futures should be done"))
        .collect()
}

async fn visits(more: &str) -> TestHost {
    let keys = format!("http = {{ path = \"/\" }}\nstorage = \"volatile\"\n{more}");
    TestHost::start(&service("visits", &guest("fixture-http-visits"), &keys)).await
}

async fn request(host: &TestHost, method: &str, path: &str) -> Reply {
    let request = format!("{method} {path} HTTP/1.1\r\nHost: test\r\nConnection: close\r\n\r\n");
    host.send(request.as_bytes()).await
}

async fn count(host: &TestHost, key: &str) -> usize {
    let reply = host.get(&format!("/read/length/{key}")).await;
    reply.body.trim().parse().expect("a count")
}

#[tokio::test]
async fn visits_that_are_answered_are_counted_however_they_are_answered() {
    let host = visits("").await;
    let mut calls = 0;
    for (key, method, path) in [
        ("chunks", "GET", "/before/chunks/chunks"),
        ("length", "GET", "/before/length/length"),
        ("none", "GET", "/before/none/none"),
        ("head", "HEAD", "/before/length/head"),
    ] {
        let replies = join_all((0..VISITS).map(|_| request(&host, method, path))).await;
        assert!(
            replies.iter().all(|reply| reply.status < 300),
            "{replies:?}"
        );
        assert_eq!(count(&host, key).await, VISITS, "{path}");
        calls += VISITS + 1;
    }
    until("all calls are counted", async || {
        (host.service("visits").await["calls"] == calls).then_some(())
    })
    .await;
    assert_eq!(host.service("visits").await["errors"], 0);
    host.stop().await;
}

#[tokio::test]
async fn a_service_answers_http_and_calls_of_its_functions() {
    let host = visits("instance = \"pooled\"\n").await;
    for visit in 1..=3 {
        assert!(host.get("/before/length/a").await.status < 300);
        let called = host.call("visits.count", &["\"a\""]).await;
        assert_eq!(called, Ok(vec![visit.to_string()]));
    }
    host.stop().await;
}

#[tokio::test]
async fn a_handler_goes_on_after_its_answer_however_it_answered() {
    let host = visits("").await;
    for (key, method, path) in [
        ("chunks", "GET", "/after/chunks/chunks"),
        ("length", "GET", "/after/length/length"),
        ("none", "GET", "/after/none/none"),
        ("head", "HEAD", "/after/length/head"),
        ("head-chunks", "HEAD", "/after/chunks/head-chunks"),
    ] {
        let reply = request(&host, method, path).await;
        assert!(reply.status < 300, "{reply:?}");
        until(&format!("{path} is counted"), async || {
            (count(&host, key).await == 1).then_some(())
        })
        .await;
    }
    host.stop().await;
}

#[tokio::test]
async fn a_host_that_stops_lets_handlers_finish_after_their_answers() {
    let host = visits("").await;
    for path in ["/after/chunks/a", "/after/length/b", "/after/none/c"] {
        assert!(host.get(path).await.status < 300);
    }
    let services = host.host.services.clone();
    host.stop().await;
    let slot = services
        .find("visits")
        .expect("service should be configured");
    let figures = slot.service.figures.snapshot();
    assert_eq!((figures.calls, figures.errors), (3, 0));
    let storage = slot
        .service
        .storage
        .as_ref()
        .expect("service should have storage");
    for key in [b"a", b"b", b"c"] {
        assert_eq!(storage.begin().get(key).as_deref(), Some(&b"1"[..]));
    }
}

#[tokio::test]
async fn a_host_that_stops_waits_for_nobody_who_listens_to_events() {
    let keys = "http = { path = \"/\" }\nlimits = { time = \"60s\" }";
    let host = TestHost::start(&service("hello", &guest("fixture-http-hello"), keys)).await;
    let mut listener = host.connect().await;
    let request = b"GET /events HTTP/1.1\r\nHost: test\r\n\r\n";
    listener
        .write_all(request)
        .await
        .expect("failed to send the request");
    let mut read = Vec::new();
    while !String::from_utf8_lossy(&read).contains("data: now") {
        let bytes = listener.read_buf(&mut read).await;
        assert_ne!(bytes.expect("failed to read the response"), 0);
    }
    // Keep reading, as a browser does.
    let listening = tokio::spawn(async move {
        let mut rest = Vec::new();
        listener.read_to_end(&mut rest).await.map(|_| rest)
    });
    host.stop().await;
    let rest = listening
        .await
        .expect("task panicked")
        .expect("failed to read the response");
    assert!(rest.ends_with(b"0\r\n\r\n"), "response should be complete");
}

/// The client has already received the start of the response, so truncation is the only way to
/// signal a failure.
#[tokio::test]
async fn an_answer_ends_only_if_what_the_handler_did_until_then_took_effect() {
    let host = visits("").await;
    for how in ["chunks", "length"] {
        let path = format!("/middle/{how}/{how}");
        let request = format!("GET {path} HTTP/1.1\r\nHost: test\r\nConnection: close\r\n\r\n");
        let answers = (0..VISITS).map(|_| host.send_raw(request.as_bytes()));
        let answers = join_all(answers).await;
        let is_whole = |answer: &&String| match how {
            "chunks" => answer.ends_with("0\r\n\r\n"),
            _ => answer
                .split_once("\r\n\r\n")
                .is_some_and(|(_, body)| body.len() == 8),
        };
        let whole = answers.iter().filter(is_whole).count();
        assert!(whole > 0, "{answers:?}");
        assert_eq!(count(&host, how).await, whole, "{answers:?}");
    }
    host.stop().await;
}

#[tokio::test]
async fn what_is_lost_after_an_answer_is_in_the_log() {
    let host = visits("").await;
    let replies = join_all((0..VISITS).map(|_| host.get("/after/length/a"))).await;
    assert!(replies.iter().all(|reply| reply.status == 200));
    host.until_under_way("visits", 0, 0).await;
    let log = host.log("visits").await;
    let lost = log.iter().filter(|line| line.contains("were discarded"));
    assert_eq!(lost.count() + count(&host, "a").await, VISITS, "{log:?}");
    host.stop().await;
}

#[tokio::test]
async fn a_handler_that_does_not_finish_after_its_answer_is_ended_and_the_log_says_so() {
    let host = visits(r#"limits = { time = "150ms" }"#).await;
    assert_eq!(host.get("/after/length/a").await.status, 200);
    host.until_under_way("visits", 0, 0).await;
    assert_parts(
        &host.log("visits").await.join("\n"),
        &[
            "after its response",
            "150 ms after the end of its response",
            "limits.time",
        ],
    );
    assert_eq!(count(&host, "a").await, 0);
    host.stop().await;
}

/// The first attempt reads its request and then loses a conflict. The retry must get the same
/// request.
#[tokio::test]
async fn a_call_that_runs_again_gets_its_request_again() {
    let host = visits("").await;
    let request = b"POST /before/chunks/a HTTP/1.1\r\nHost: test\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n2\r\nde\r\n0\r\n\r\n";
    let replies = join_all((0..VISITS).map(|_| host.send(request))).await;
    assert!(
        replies.iter().all(|reply| reply.status == 200),
        "{replies:?}"
    );
    assert_eq!(count(&host, "a").await, 5 * VISITS);
    host.stop().await;
}
