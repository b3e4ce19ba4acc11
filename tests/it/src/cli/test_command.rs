//! `bookshop-host test` runs a command against a temporary copy of the cluster.

use crate::support::cluster::write_config;
use crate::support::paths;
use crate::support::test_host::service;
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Command, Output};

const HOSTS: [&str; 3] = ["alpha", "beta", "gamma"];

/// Runs `script` under `bookshop-host test`. `$0` is the binary.
fn test(file: &Path, script: &str) -> Output {
    let mut command = Command::new(paths::program());
    command.arg("test").arg(file);
    command
        .args(["--", "sh", "-c", script])
        .arg(paths::program());
    command.output().expect("failed to run the binary")
}

fn names(directory: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(directory).expect("failed to list the directory");
    let name = |entry: std::fs::DirEntry| entry.file_name().to_string_lossy().into_owned();
    entries.flatten().map(name).collect()
}

#[test]
fn the_command_gets_free_ports_and_empty_data_and_decides_the_status() {
    let sections = service(
        "greeter",
        &paths::guest("greeter"),
        "replicated = { replicas = 3 }",
    );
    let (file, hosts) = write_config(&HOSTS, &sections);
    let _taken = TcpListener::bind(hosts[0].http).expect("the port should be free");
    let script =
        r#"echo $BOOKSHOP_URLS; "$0" status >&2 && "$0" call greeter.greet '"Ann"' && exit 7"#;
    let [first, second] = [(); 2].map(|()| {
        let output = test(&file, script);
        assert_eq!(output.status.code(), Some(7), "{output:?}");
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        let (urls, greeting) = text.split_once('\n').expect("two lines");
        assert_eq!(urls.split(' ').count(), HOSTS.len(), "{urls}");
        for url in urls.split(' ') {
            let address = url.trim_start_matches("http://");
            assert!(TcpStream::connect(address).is_err(), "{url} still listens");
        }
        greeting.to_owned()
    });
    // The greeter counts visits, so kept data would change its response.
    assert!(first.contains("Ann") && first.contains('1'), "{first}");
    assert_eq!(first, second);
    let directory = file.parent().expect("the file is in a directory");
    assert!(
        !names(directory)
            .iter()
            .any(|name| name.starts_with(".test"))
    );
    assert!(!names(&directory.join("data")).contains(&"alpha".to_owned()));
}

#[test]
fn the_command_does_not_run_if_the_application_does_not_start() {
    let (file, _) = write_config(
        &HOSTS[..1],
        &service("greeter", &paths::guest("greeter"), ""),
    );
    let output = test(&file, "echo ran");
    let errors = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{errors}");
    assert!(
        output.stdout.is_empty()
            && errors
                .lines()
                .last()
                .is_some_and(|it| it.contains("greeter could not be loaded")),
        "{errors}"
    );
}
