//! Conformance tests for services in every language: return values unchanged, and fail with errors
//! that callers can distinguish.
//!
//! The services are in `tests/fixtures/trials`. `config/marshalling.toml` builds and runs them on
//! dedicated ports.

use crate::peers::cluster::{call_with, command};
use crate::support::cluster::{Addresses, Cluster, share_compiled};
use crate::support::paths;
use bookshop_call::call_error::CallError;
use bookshop_host::client::CallOptions;
use serde_json::json;

/// Functions that return their arguments.
const ECHOES: [&str; 4] = ["text", "bytes", "count", "join"];

/// Misbehaving functions, and the expected part of each error message.
const FAULTS: [(&str, &str); 3] = [
    ("throw", "trapped: "),
    ("spin", "limits.cpu"),
    ("hoard", "limits.memory"),
];

/// Sends the test vectors of all types to a service through one host.
async fn assert_returns_values(cluster: &Cluster, through: &str, service: &str) {
    let api = cluster.host(through).api.to_string();
    let output = command(&["vectors", service, "--check", "--api", &api]).await;
    for function in ECHOES {
        let name = format!("{service}.{function}: ");
        let line = output.lines().find_map(|line| line.strip_prefix(&name));
        let line = line.unwrap_or_else(|| panic!("{name} is missing: {output}"));
        let numbers: Vec<u32> = line
            .split(' ')
            .filter_map(|word| word.parse().ok())
            .collect();
        let [equal, all] = numbers[..] else {
            panic!("{line}");
        };
        assert!(equal == all && all > 3, "{line}");
    }
}

/// Triggers each fault in a service. The error must not depend on the language, and the next call
/// must succeed.
async fn assert_fails_alike(cluster: &Cluster, through: &str, service: &str) {
    let options = CallOptions::default();
    for (fault, expected) in FAULTS {
        let function = format!("{service}.{fault}");
        let failed = call_with(cluster, through, &function, &json!([]), &options).await;
        let Err(CallError::Trapped {
            service: named,
            message,
        }) = &failed
        else {
            panic!("{function}: {failed:?}");
        };
        assert_eq!(named, service);
        assert!(message.contains(expected), "{function}: {message}");
        let (text, function) = (json!(["Ann"]), format!("{service}.text"));
        let next = call_with(cluster, through, &function, &text, &options).await;
        assert_eq!(next, Ok(json!("Ann")), "after {fault}");
    }
}

#[tokio::test]
#[ignore = "builds five languages; runs with `cargo xtask test --all`"]
async fn every_language_returns_every_value_as_it_came_and_fails_in_words() {
    let data = paths::repository().join("target/marshalling/data");
    let _ = std::fs::remove_dir_all(&data);
    std::fs::create_dir_all(&data).expect("failed to create the directory");
    share_compiled(&data);
    let hosts = [("alpha", 0), ("beta", 1)].map(|(name, place)| {
        let [http, peer, api, admin] =
            [8295, 7165, 7265, 9165].map(|port| ([127, 0, 0, 1], port + place).into());
        Addresses {
            name,
            http,
            peer,
            api,
            admin,
        }
    });
    let file = paths::repository().join("config/marshalling.toml");
    let cluster = Cluster::spawn_by("run", &file, hosts.into(), &[]);
    cluster.until_built().await;
    for through in ["beta", "alpha"] {
        for language in ["rust", "python", "javascript", "go", "c"] {
            assert_returns_values(&cluster, through, language).await;
            assert_fails_alike(&cluster, through, language).await;
        }
    }
    let ended = cluster.terminate().await;
    assert!(ended.status.success(), "{}", ended.lines.join("\n"));
}
