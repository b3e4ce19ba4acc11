//! `bookshop-host exec` runs a third-party program once, with standard streams and an exit code
//! like any other process.

use crate::sandbox::hostile_host::assert_parts;
use crate::support::paths;
use std::process::{Output, Stdio};
use tokio::io::AsyncWriteExt;
use tokio::process::Command;

/// Runs a guest with these options, arguments and stdin.
async fn exec(options: &[&str], guest: &str, arguments: &[&str], input: &str) -> Output {
    let mut child = Command::new(paths::program())
        .arg("exec")
        .args(options)
        .arg(paths::guest(guest))
        .args(arguments)
        .env("XDG_CACHE_HOME", paths::data())
        .env("REGION", "north")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("failed to run the binary");
    let mut stdin = child.stdin.take().expect("stdin should be piped");
    // A program that does not read stdin may exit before the write completes.
    let _ = stdin.write_all(input.as_bytes()).await;
    drop(stdin);
    child.wait_with_output().await.expect("it ends")
}

async fn program(options: &[&str], arguments: &[&str]) -> (Option<i32>, String, String) {
    let output = exec(options, "fixture-program", arguments, "").await;
    let text = |bytes| String::from_utf8(bytes).expect("text");
    (
        output.status.code(),
        text(output.stdout),
        text(output.stderr),
    )
}

#[tokio::test]
async fn a_program_has_the_streams_and_the_exit_code_of_the_command() {
    let output = exec(&[], "fixture-program", &["shout"], "two\nlines").await;
    assert_eq!(output.status.code(), Some(0), "{output:?}");
    assert_eq!(output.stdout, b"TWO\nLINES");
    assert_eq!(output.stderr, b"");
    // WASI 0.2 only reports success or failure.
    for (argument, code) in [("0", 0), ("1", 1), ("7", 1)] {
        let ended = program(&[], &["exit", argument]).await;
        assert_eq!(
            ended,
            (Some(code), String::new(), "about to exit\n".to_owned())
        );
    }
    let output = exec(&[], "fixture-program-next", &["fail"], "").await;
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    let (code, _, printed) = program(&[], &["panic"]).await;
    assert_eq!(code, Some(1));
    assert_parts(&printed, &["as requested", "error: "]);
}

#[tokio::test]
async fn programs_of_both_generations_get_their_arguments() {
    for guest in ["fixture-program", "fixture-program-next"] {
        let arguments = ["arguments", "--since", "2026-01-01", "-x"];
        let output = exec(&[], guest, &arguments, "").await;
        assert_eq!(output.status.code(), Some(0), "{output:?}");
        let printed = String::from_utf8(output.stdout).expect("text");
        assert_parts(
            &printed,
            &["wasm\", \"arguments\", \"--since\", \"2026-01-01\", \"-x\""],
        );
    }
}

#[tokio::test]
async fn a_program_has_what_is_named_and_no_more() {
    assert_eq!(program(&[], &["environment"]).await.1, "[]\n");
    let options = ["--env", "REGION", "--env", "MODE=fast=er"];
    assert_eq!(
        program(&options, &["environment"]).await.1,
        "[(\"MODE\", \"fast=er\"), (\"REGION\", \"north\")]\n"
    );
    let (code, _, printed) = program(&[], &["read", "/etc/passwd"]).await;
    assert_eq!(code, Some(1), "{printed}");

    let files = paths::repository().join("tests/fixtures/program");
    let options = ["--files", files.to_str().expect("text")];
    let (_, main, _) = program(&options, &["read", "src/main.rs"]).await;
    assert_parts(&main, &["fn main()"]);
    assert_eq!(program(&options, &["write", "new"]).await.0, Some(1));
    assert_eq!(
        program(&options, &["read", "../http-next/Cargo.toml"])
            .await
            .0,
        Some(1)
    );
}

#[tokio::test]
async fn a_program_that_takes_too_much_is_ended_with_the_option_to_raise() {
    let (code, _, printed) = program(&["--cpu", "50ms"], &["spin"]).await;
    assert_eq!(code, Some(1));
    assert_parts(&printed, &["its limit is 50 ms", "raise --cpu"]);
    let (code, _, printed) = program(&["--time", "100ms"], &["spin"]).await;
    assert_eq!(code, Some(1));
    assert_parts(&printed, &["--time"]);
    let (code, _, printed) = program(&[], &["allocate", "100"]).await;
    assert_eq!(code, Some(1));
    assert_parts(&printed, &["raise --memory"]);
    let (code, printed, _) = program(&["--memory", "128MiB"], &["allocate", "100"]).await;
    assert_eq!((code, printed.as_str()), (Some(0), "104857600\n"));
}

/// The refusal names the grant to add, and adding it fixes the problem.
#[tokio::test]
async fn a_program_uses_udp_where_it_is_granted() {
    let server = std::net::UdpSocket::bind("127.0.0.1:0").expect("failed to bind");
    let address = server
        .local_addr()
        .expect("socket should be bound")
        .to_string();
    let (code, _, printed) = program(&[], &["ask", &address]).await;
    assert_eq!(code, Some(1));
    assert_parts(&printed, &["refused a UDP socket", "--grant udp:HOST:PORT"]);
    let (_, _, printed) = program(&["--grant", "udp:127.0.0.1:9"], &["ask", &address]).await;
    let grant = format!("udp:{address}");
    assert_parts(&printed, &["refused UDP to", &format!("--grant {grant}")]);

    let answers = std::thread::spawn(move || {
        let mut bytes = [0; 16];
        let (length, from) = server.recv_from(&mut bytes).expect("failed to receive");
        server
            .send_to(&bytes[..length], from)
            .expect("failed to send");
    });
    let (code, printed, errors) = program(&["--grant", &grant], &["ask", &address]).await;
    assert_eq!((code, printed.as_str()), (Some(0), "ping\n"), "{errors}");
    answers.join().expect("server thread panicked");
}

#[tokio::test]
async fn a_program_of_the_newest_generation_has_sockets_only_if_it_may_use_them() {
    let output = exec(&[], "fixture-program-next", &["sockets"], "").await;
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    let printed = String::from_utf8_lossy(&output.stderr).into_owned();
    let parts = [
        "refused a TCP socket",
        "--grant tcp:HOST:PORT",
        "refused a UDP socket",
    ];
    assert_parts(&printed, &parts);
    let grants = ["--grant", "tcp:127.0.0.1:9", "--grant", "udp:127.0.0.1:9"];
    let output = exec(&grants, "fixture-program-next", &["sockets"], "").await;
    assert_eq!(output.status.code(), Some(0), "{output:?}");
}

#[tokio::test]
async fn what_is_no_program_is_refused_with_what_it_is() {
    let output = exec(&[], "fixture-http-hello", &[], "").await;
    assert_eq!(output.status.code(), Some(1));
    let printed = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_parts(
        &printed,
        &["does not export wasi:cli/run", "bookshop-host inspect"],
    );
}

#[tokio::test]
async fn the_folder_answers_as_a_read_only_file_system_does_and_has_a_limit() {
    let folder = paths::data().join("files").join(paths::unique("exec"));
    std::fs::create_dir_all(folder.join("there")).expect("made");
    std::fs::write(folder.join("large"), [b'x'; 10_000]).expect("written");
    let folder = folder.display().to_string();
    for (arguments, expected) in [
        (["make", "there"], ""),
        (["make", "new/below"], "ReadOnlyFilesystem"),
        (["resolve", "there"], ""),
        (["resolve", "missing"], "NotFound"),
        (["read", "../other"], "PermissionDenied"),
        (["write", "missing/new"], "NotFound"),
        (["write", "there"], "IsADirectory"),
    ] {
        let (code, _, printed) = program(&["--files", &folder], &arguments).await;
        assert_eq!(
            code == Some(0),
            expected.is_empty(),
            "{arguments:?}: {printed}"
        );
        assert_parts(&printed, &[expected]);
    }
    let limited = ["--files", &folder, "--files-limit", "8KiB"];
    let (_, _, printed) = program(&limited, &["list", "/"]).await;
    assert_parts(&printed, &["8KiB", "raise --files-limit"]);
}
