//! A service's environment: it gets the variables, arguments, stdin and files that its section
//! configures, and nothing else from the machine.

use crate::sandbox::hostile_host::{assert_parts, assert_refused, hostile};
use crate::support::cluster::{free_ports, until};
use crate::support::paths::{self, guest};
use crate::support::test_host::{TestHost, service, written};
use std::net::UdpSocket;
use std::os::unix::fs::symlink;
use std::path::PathBuf;
use std::time::Duration;

/// Starts a daemon with these keys, whose `args` select its behaviour. Waits until it logs
/// `until_said`, and returns the host and the log.
async fn lines(keys: &str, until_said: &str) -> (TestHost, Vec<String>) {
    let host = TestHost::start(&service("program", &guest("fixture-program"), keys)).await;
    let logged = until(until_said, async || {
        let log = host.log("program").await;
        let is_said = log.iter().any(|line| line.contains(until_said));
        is_said.then_some(log)
    })
    .await;
    (host, logged)
}

/// Creates an empty directory for one test.
fn folder() -> PathBuf {
    let folder = paths::data().join("files").join(paths::unique("site"));
    std::fs::create_dir_all(&folder).expect("failed to create the directory");
    folder
}

async fn ask(host: &TestHost, function: &str, argument: &str) -> String {
    let argument = format!("{argument:?}");
    let answer = host.call(function, &[&argument]).await;
    answer.expect("call should succeed").remove(0)
}

#[tokio::test]
async fn a_service_has_the_variables_that_its_section_names() {
    let token = written("token", b"hidden\n");
    let path = std::env::var("PATH").expect("PATH should be set");
    let env = format!(
        "env = {{ REGION = \"north\", TOKEN = {{ file = \"{}\" }}, SEARCH = {{ env = \"PATH\" }} }}",
        token.display()
    );
    let host = hostile(&env).await;
    for (name, value) in [("REGION", "north"), ("TOKEN", "hidden"), ("SEARCH", &path)] {
        let found = ask(&host, "hostile.getenv", name).await;
        assert_eq!(found, format!("ok({value:?})"));
    }
    assert_parts(&ask(&host, "hostile.getenv", "PATH").await, &["err("]);
    host.stop().await;

    let host = hostile(r#"env = { TOKEN = { file = "/no/such/file" } }"#).await;
    let parts = ["env.TOKEN", "cannot read", "/no/such/file"];
    assert_refused(&host, "hostile", &parts).await;
    host.stop().await;
}

#[tokio::test]
async fn a_program_gets_arguments_and_standard_input() {
    let keys = r#"args = ["arguments", "--verbose", "two words"]"#;
    let all = r#"["program", "arguments", "--verbose", "two words"]"#;
    let (host, _) = lines(keys, all).await;
    host.stop().await;

    let input = written("input", b"first\nsecond\n");
    let keys = format!("args = [\"shout\"]\nstdin = \"{}\"", input.display());
    let (host, logged) = lines(&keys, "SECOND").await;
    assert!(logged.iter().any(|line| line == "FIRST"), "{logged:?}");
    host.stop().await;
}

#[tokio::test]
async fn a_service_reads_the_files_of_its_folder_and_changes_none() {
    let site = folder();
    std::fs::create_dir(site.join("css")).expect("made");
    std::fs::write(site.join("index.html"), "<h1>Books</h1>").expect("written");
    std::fs::write(site.join("css/all.css"), "a{}").expect("written");
    std::fs::write(site.with_extension("secret"), "hidden").expect("written");
    let files = format!("files = \"{}\"", site.display());
    let host = hostile(&files).await;
    for (path, text) in [
        ("/index.html", "<h1>Books</h1>"),
        ("index.html", "<h1>Books</h1>"),
        ("/css/../css/all.css", "a{}"),
    ] {
        let found = ask(&host, "hostile.read-file", path).await;
        assert_eq!(found, format!("ok({text:?})"), "{path}");
    }
    let secret = format!(
        "../{}.secret",
        site.file_name()
            .expect("path should have a file name")
            .display()
    );
    for path in [
        &secret,
        "/etc/passwd",
        "../../../../../../../etc/passwd",
        "/css",
    ] {
        let found = ask(&host, "hostile.read-file", path).await;
        assert_parts(&found, &["err("]);
    }
    // The service sees the files as they were at load time. `start` reloads them, even while the
    // service is running.
    std::fs::write(site.join("index.html"), "new").expect("written");
    assert_parts(
        &ask(&host, "hostile.read-file", "index.html").await,
        &["Books"],
    );
    let nothing = serde_json::json!({});
    let again = host.admin("/v1/services/hostile/start", Some(&nothing));
    again.await.expect("it does");
    assert_parts(
        &ask(&host, "hostile.read-file", "index.html").await,
        &["new"],
    );
    host.stop().await;

    let keys = format!("{files}\nargs = [\"list\", \"/\"]");
    let (host, logged) = lines(&keys, "/index.html 3").await;
    assert!(logged.iter().any(|line| line == "/css 0"), "{logged:?}");
    host.stop().await;
    let keys = format!("{files}\nargs = [\"write\", \"/index.html\"]");
    let (host, _) = lines(&keys, "Read-only file system").await;
    host.stop().await;
    assert_eq!(
        std::fs::read(site.join("index.html")).expect("failed to read the file"),
        b"new"
    );
}

#[tokio::test]
async fn a_folder_that_leads_elsewhere_or_is_too_large_keeps_the_service_from_loading() {
    let site = folder();
    std::fs::write(site.join("large"), vec![b'x'; 10_000]).expect("written");
    let files = format!("files = \"{}\"", site.display());
    let host = hostile(&format!("{files}\nlimits = {{ files = \"8KiB\" }}")).await;
    assert_refused(&host, "hostile", &["8192 bytes", "raise limits.files"]).await;
    host.stop().await;
    symlink("/etc/passwd", site.join("users")).expect("linked");
    let host = hostile(&files).await;
    assert_refused(
        &host,
        "hostile",
        &["users points outside the service's directory"],
    )
    .await;
    host.stop().await;
}

#[tokio::test]
async fn a_service_listens_by_udp_only_where_it_is_granted() {
    let address = format!("127.0.0.1:{}", free_ports(1)[0]);
    let answers = format!("args = [\"answer\", \"{address}\"]\n");
    let other = r#"grants = ["udp:127.0.0.1:9"]"#;
    let advice = format!("add grants = [\"listen-udp:{address}\"]");
    let (host, _) = lines(&format!("{answers}{other}"), &advice).await;
    host.end().await;

    let grant = format!("grants = [\"listen-udp:{address}\"]");
    let (host, _) = lines(&format!("{answers}{grant}"), "listens").await;
    let client = UdpSocket::bind("127.0.0.1:0").expect("failed to bind");
    let patience = Some(Duration::from_secs(20));
    client
        .set_read_timeout(patience)
        .expect("failed to set the timeout");
    client.send_to(b"ping", &address).expect("failed to send");
    let answer = tokio::task::spawn_blocking(move || {
        let mut bytes = [0; 16];
        let (length, _) = client
            .recv_from(&mut bytes)
            .expect("service should respond");
        bytes[..length].to_vec()
    });
    assert_eq!(answer.await.expect("task panicked"), b"ping pong");
    host.end().await;
}
