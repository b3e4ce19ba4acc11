use super::*;
use bookshop_config::BuildCommand;
use bookshop_os::Disk;
use bookshop_os::disk::RealDisk;
use expect_test::{Expect, expect};
use std::sync::Mutex;
use std::time::Duration;

/// Creates an empty directory private to this process.
#[allow(
    clippy::disallowed_methods,
    reason = "tests on real files need a real directory"
)]
pub(crate) fn folder(name: &str) -> PathBuf {
    let folder = std::env::temp_dir().join(format!("bookshop-{name}-{}", std::process::id()));
    let _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(&folder).expect("the directory can be created");
    folder
}

/// Captures progress output.
#[derive(Default)]
struct Said(Mutex<Vec<String>>);

impl Progress for Said {
    fn say(&self, line: &str) {
        self.0
            .lock()
            .expect("the lock is not poisoned")
            .push(line.to_owned());
    }
    fn begin(&self, _: usize) {}
    fn step(&self, _: &str) {}
    fn done(&self, _: &str, _: Duration) {}
    fn end(&self) {}
}

/// Runs a build in a directory containing `a.txt` and checks its output, with the directory
/// replaced by `HERE`.
async fn check_command(name: &str, command: &str, install: Option<&str>, expected: Expect) -> bool {
    let (folder, os, said) = (folder(name), Os::real(), Said::default());
    RealDisk
        .write_atomic(&folder.join("a.txt"), b"x")
        .expect("written");
    let build = BuildCommand {
        command: command.to_owned(),
        install: install.map(str::to_owned),
        watch: vec![folder.join("a.txt")],
        language: None,
        folder: folder.clone(),
    };
    let wasm = folder.join("a.wasm");
    let made = command::build(
        "greeter",
        &build,
        &wasm,
        command::OutputMode::Own,
        &os,
        &said,
    )
    .await;
    let said = said
        .0
        .into_inner()
        .expect("the lock is not poisoned")
        .join("\n");
    expected.assert_eq(&said.replace(&folder.display().to_string(), "HERE"));
    let is_well = matches!(made, BuildOutcome::Well);
    let is_stale = command::reason(&RealDisk, &wasm, &build).is_some();
    assert_ne!(is_well, is_stale, "a successful build is up to date");
    let other = BuildCommand {
        command: format!("{command} "),
        ..build
    };
    let reason = command::reason(&RealDisk, &wasm, &other);
    assert_eq!(reason == Some(Reason::Command), is_well, "{reason:?}");
    is_well
}

#[tokio::test]
async fn a_command_makes_a_component_and_says_what_it_lacks() {
    assert!(check_command("made", "cp a.txt a.wasm", None, expect![""]).await);
    assert!(!check_command("failed", "exit 3", None, expect![""]).await);
    let missing = expect!["greeter: no-such-tool is missing; install it, or correct build.command"];
    assert!(!check_command("missing", "no-such-tool a.txt", None, missing).await);
    let nothing = expect![
        "greeter: the build command succeeded but did not write HERE/a.wasm; fix build.output or the command"
    ];
    assert!(!check_command("nothing", "true", None, nothing).await);
}

#[tokio::test]
async fn contents_decide_what_is_stale() {
    let (folder, os, said) = (folder("contents"), Os::real(), Said::default());
    let (wasm, source) = (folder.join("a.wasm"), folder.join("src/a"));
    let write = |file: &Path, text: &str| {
        RealDisk
            .write_atomic(file, text.as_bytes())
            .expect("written");
        RealDisk.set_modified(file, UNIX_EPOCH).expect("dated");
    };
    let build = BuildCommand {
        command: "cat src/* > a.wasm".to_owned(),
        install: None,
        watch: vec![folder.join("src")],
        language: None,
        folder: folder.clone(),
    };
    let rebuilt = async |expected: Option<Reason>| {
        assert_eq!(command::reason(&RealDisk, &wasm, &build), expected);
        command::build("a", &build, &wasm, command::OutputMode::Own, &os, &said).await;
        assert_eq!(command::reason(&RealDisk, &wasm, &build), None);
    };
    write(&source, "one");
    rebuilt(Some(Reason::Missing)).await;
    write(&source, "two");
    rebuilt(Some(Reason::Changed(source.clone()))).await;
    let touched = RealDisk.modified(&source).expect("there");
    assert!(touched > UNIX_EPOCH, "make would skip an old file");
    write(&folder.join("src/b"), "new");
    rebuilt(Some(Reason::Changed(folder.join("src/b")))).await;
    RealDisk.remove(&source).expect("removed");
    rebuilt(Some(Reason::Removed(source))).await;
    write(&wasm, "another build");
    rebuilt(Some(Reason::Changed(wasm.clone()))).await;
    let ahead = touched + Duration::from_secs(7_200);
    RealDisk
        .set_modified(&folder.join("src/b"), ahead)
        .expect("dated");
    rebuilt(None).await;
}

#[tokio::test]
async fn only_a_current_dev_build_is_refused_for_deployment() {
    let (folder, os, said) = (folder("dev-build"), Os::real(), Said::default());
    let wasm = folder.join("a.wasm");
    let is_refused_after = async |command: &str| {
        let build = BuildCommand {
            command: command.to_owned(),
            install: None,
            watch: Vec::new(),
            language: None,
            folder: folder.clone(),
        };
        command::build("a", &build, &wasm, command::OutputMode::Own, &os, &said).await;
        refuse_dev_build(&wasm, &RealDisk).is_err()
    };
    assert!(!is_refused_after("echo full > a.wasm").await);
    assert!(is_refused_after("BOOKSHOP_DEV=1 echo quick > a.wasm").await);
    RealDisk.write_atomic(&wasm, b"replaced").expect("written");
    assert!(refuse_dev_build(&wasm, &RealDisk).is_ok());
}

#[tokio::test]
async fn tools_are_installed_where_the_file_says_how() {
    let install = "mkdir bin && printf 'cp \"$1\" a.wasm' > bin/mill && chmod +x bin/mill";
    let said = expect![
        "greeter: bin/mill is missing: running `mkdir bin && printf 'cp \"$1\" a.wasm' > bin/mill && chmod +x bin/mill`"
    ];
    assert!(check_command("installed", "bin/mill a.txt", Some(install), said).await);
    let said = expect![[r#"
        greeter: bin/mill is missing: running `npn install`
        greeter: npn is missing; install it, or correct build.command"#]];
    assert!(!check_command("uninstalled", "bin/mill a.txt", Some("npn install"), said).await);
}

#[test]
fn a_service_that_is_not_there_is_answered_with_those_that_are() {
    let text = r#"
        [cluster]
        name = "shop"
        [[host]]
        name = "alpha"
        http = "127.0.0.1:1"
        peer = "127.0.0.1:2"
        api = "127.0.0.1:3"
        admin = "127.0.0.1:4"
        [service.payment]
        wasm = "payment.wasm"
        [service.audit]
        wasm = "audit.wasm"
    "#;
    let config = Config::parse(Path::new("config/shop.toml"), text).expect("a configuration");
    let names = |services: Option<&[String]>| choose(&config, services).map(|chosen| chosen.len());
    assert_eq!(names(None).expect("all"), 2);
    assert_eq!(names(Some(&["audit".to_owned()])).expect("one"), 1);
    let error = names(Some(&["adit".to_owned()])).expect_err("none");
    expect!["no service adit in the configuration; it has audit, payment"]
        .assert_eq(&error.to_string());
}
