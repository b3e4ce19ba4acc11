//! Hosts switch to the active revision one at a time while clients keep running. A revision that
//! cannot run causes no outage.

use crate::control::apply::{apply, edited, shown, start, until_all_run};
use crate::durability::hosts::{Hosts, KEYS};
use crate::replication::cluster::{HOSTS, Trio};
use crate::replication::group_fixture::{
    depth, enqueue, members, operate, queue, run, until_voters,
};
use crate::replication::load::Load;
use crate::sandbox::hostile_host::report;
use crate::support::cluster::{Cluster, PATIENCE, until, write_config_with};
use crate::support::paths;
use bookshop_admin::client::request;
use bookshop_runtime as component;
use serde_json::{Value, json};
use std::net::TcpListener;
use std::path::{Path, PathBuf};

/// Writes the database component with an extra custom section: a different digest with the same
/// behaviour.
fn another_database(folder: &Path) -> (PathBuf, String) {
    /// A custom section called `v2` (WebAssembly, Binary Format, 5.5.3).
    const SECTION: &[u8] = &[0, 3, 2, b'v', b'2'];
    let mut bytes = std::fs::read(paths::guest("database")).expect("guest should be built");
    bytes.extend_from_slice(SECTION);
    let file = folder.join("another-database.wasm");
    std::fs::write(&file, &bytes).expect("failed to write the component");
    (file, component::digest(&bytes))
}

/// Writes a copy of the cluster file that uses `component` as the database.
fn with_database(trio: &Trio, component: &Path) -> PathBuf {
    let before = paths::guest("database").display().to_string();
    edited(trio, &before, &component.display().to_string())
}

/// Returns the digest of the database component that runs on a host.
async fn database(trio: &Trio, host: &str) -> Option<String> {
    let status = trio.status(host).await?;
    let services = status["services"].as_array()?;
    let service = services.iter().find(|it| it["name"] == "database")?;
    (service["state"] == "running").then_some(())?;
    Some(service["version"]["digest"].as_str()?.to_owned())
}

/// Applies a file that some host cannot run, and returns the error output.
async fn refused(trio: &Trio, at: &str, file: &Path) -> String {
    let (admin, file) = (
        trio.address(at).admin.to_string(),
        file.display().to_string(),
    );
    let (code, _, output) = run(&["apply", &file, "--yes", "--admin", &admin]).await;
    assert_eq!(code, 1, "{output}");
    output
}

#[tokio::test]
async fn all_hosts_take_up_new_code_under_writes_and_keep_it() {
    let mut trio = start().await;
    let pids = HOSTS.map(|host| trio.pid(host));
    let folder = trio
        .file
        .parent()
        .expect("file should have a parent directory")
        .to_owned();
    let (component, digest) = another_database(&folder);
    let file = with_database(&trio, &component);
    let mut load = Load::start(&trio);
    load.until_answers(100).await;
    let applied = apply(&trio, "beta", &file).await;
    assert_eq!(applied["revision"], 2, "{applied}");
    // `apply` waited until all hosts run the new version.
    for host in HOSTS {
        assert_eq!(
            database(&trio, host).await.as_ref(),
            Some(&digest),
            "{host}"
        );
    }
    assert_eq!(HOSTS.map(|host| trio.pid(host)), pids);
    load.until_answers(50).await;
    let (failures, slowest) = (load.failures(), load.slowest());
    let summary = load.compare(&trio).await;
    report(&format!(
        "three hosts switched to a new database: {summary}; slowest write {} ms",
        slowest.as_millis()
    ));
    // Open connections are asked to close, so a call made at that moment may be lost. No call may
    // be refused.
    let refused: Vec<_> = failures
        .iter()
        .filter(|(code, _)| *code != "lost")
        .collect();
    assert!(refused.is_empty(), "{refused:?}");

    // The hosts store the component, so it survives deleting the file and restarting them.
    std::fs::remove_file(&component).expect("failed to remove the component");
    for host in HOSTS {
        trio.kill(host).await;
    }
    trio.launch_all();
    trio.until_settled().await;
    for host in HOSTS {
        assert_eq!(
            database(&trio, host).await.as_ref(),
            Some(&digest),
            "{host}"
        );
    }

    // A host whose copy is corrupt fetches it from its peers.
    trio.kill("gamma").await;
    let kept = trio.folder("gamma").join("components");
    std::fs::write(kept.join(format!("{digest}.wasm")), b"\0asm damaged")
        .expect("failed to write the component");
    trio.launch("gamma");
    until("gamma runs the new version again", async || {
        (database(&trio, "gamma").await.as_ref() == Some(&digest)).then_some(())
    })
    .await;

    // Roll back to the first revision, whose file no longer exists.
    let back = operate(&trio, "alpha", &["apply", "--revision", "1", "--yes"]).await;
    assert_eq!(back["revision"], 3, "{back}");
    let first = component::digest(&std::fs::read(paths::guest("database")).expect("built"));
    for host in HOSTS {
        assert_eq!(database(&trio, host).await.as_ref(), Some(&first), "{host}");
    }
    trio.0.stop_all().await;
}

#[tokio::test]
async fn what_cannot_be_run_stops_nobody() {
    let trio = start().await;
    let mut load = Load::start(&trio);
    let before = database(&trio, "alpha").await.expect("it runs");
    let folder = trio
        .file
        .parent()
        .expect("file should have a parent directory")
        .to_owned();
    let goes_on = async |load: &mut Load| {
        load.until_answers(50).await;
        for host in HOSTS {
            assert_eq!(
                database(&trio, host).await.as_ref(),
                Some(&before),
                "{host}"
            );
        }
    };

    // A component header followed by garbage.
    let garbage = folder.join("garbage.wasm");
    std::fs::write(&garbage, b"\0asm\x0d\0\x01\0and something else")
        .expect("failed to write the component");
    let output = refused(&trio, "alpha", &with_database(&trio, &garbage)).await;
    assert!(
        output.contains("cannot run revision 2") && output.contains("service database"),
        "{output}"
    );
    goes_on(&mut load).await;

    // A valid component with an import that no service provides. This is only detected when a host
    // loads it.
    let stranger = paths::guest("orchestrator");
    let output = refused(&trio, "beta", &with_database(&trio, &stranger)).await;
    assert!(
        output.contains("cannot run revision 3") && output.contains("service database"),
        "{output}"
    );
    goes_on(&mut load).await;

    // A port that is already in use.
    let taken = TcpListener::bind("127.0.0.1:0").expect("failed to listen");
    let (port, old) = (
        taken
            .local_addr()
            .expect("socket should be bound")
            .to_string(),
        trio.address("gamma").http.to_string(),
    );
    let output = refused(&trio, "gamma", &edited(&trio, &old, &port)).await;
    assert!(
        output.contains("gamma cannot run revision 4") && output.contains("the port is in use"),
        "{output}"
    );
    goes_on(&mut load).await;
    // Another host, which can run the revision, may have started switching before gamma failed.
    until("no host is switching revisions", async || {
        let state = shown(&trio, "alpha").await;
        state["turn"].is_null().then_some(())
    })
    .await;

    // Make the running configuration active again, then apply a valid change.
    let back = apply(&trio, "alpha", &trio.file).await;
    assert_eq!(back["revision"], 5);
    until_all_run(&trio, 5).await;
    let (component, digest) = another_database(&folder);
    let good = apply(&trio, "gamma", &with_database(&trio, &component)).await;
    assert_eq!(good["revision"], 6);
    for host in HOSTS {
        assert_eq!(
            database(&trio, host).await.as_ref(),
            Some(&digest),
            "{host}"
        );
    }
    load.until_answers(50).await;
    let failures = load.failures();
    load.compare(&trio).await;
    let refused: Vec<_> = failures
        .iter()
        .filter(|(code, _)| *code != "lost")
        .collect();
    assert!(refused.is_empty(), "{refused:?}");
    trio.0.stop_all().await;
}

#[tokio::test]
async fn a_host_that_does_not_start_with_it_goes_back() {
    let trio = start().await;
    let file = edited(
        &trio,
        "name = \"test\"",
        "name = \"test\"\ncertificates = \"nowhere\"",
    );
    let output = refused(&trio, "beta", &file).await;
    assert!(output.contains("cannot run revision 2"), "{output}");
    assert!(output.contains("the other hosts are unchanged"), "{output}");
    trio.until_settled().await;
    let tried: Vec<&str> = HOSTS
        .into_iter()
        .filter(|host| {
            trio.log(host)
                .contains("is rolling back to the previous one")
        })
        .collect();
    assert_eq!(tried.len(), 1, "{tried:?}");
    until_all_run_except(&trio, tried[0]).await;
    trio.0.stop_all().await;
}

/// Waits until `tried` reports that revision 2 failed and the other hosts report that they run
/// revision 1.
async fn until_all_run_except(trio: &Trio, tried: &str) {
    until("all hosts report their revision", async || {
        let state = shown(trio, "alpha").await;
        let standings = state["standings"].as_array()?;
        let is_as_expected = |it: &Value| match it["host"] == tried {
            true => it["revision"] == 2 && it["outcome"]["failed"].is_string(),
            false => it["revision"] == 1 && it["outcome"] == "running",
        };
        standings.iter().all(is_as_expected).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_host_that_is_killed_while_it_takes_something_up_ends_with_it() {
    let mut trio = start().await;
    let folder = trio
        .file
        .parent()
        .expect("file should have a parent directory")
        .to_owned();
    let (component, digest) = another_database(&folder);
    let file = with_database(&trio, &component).display().to_string();
    let admin = trio.address("alpha").admin.to_string();
    let (code, _, output) = run(&["apply", &file, "--yes", "--no-wait", "--admin", &admin]).await;
    assert_eq!(code, 0, "{output}");
    // Kill each host as soon as it has recorded that it is trying the new revision.
    for _ in HOSTS {
        let trying = until("a host is trying the revision", async || {
            HOSTS.into_iter().find(|host| {
                let taken = std::fs::read(trio.folder(host).join("taken.json"));
                let taken: Option<Value> = taken
                    .ok()
                    .and_then(|text| serde_json::from_slice(&text).ok());
                taken.is_some_and(|taken| {
                    taken["trial"]["value"]["revision"] == 2 && taken["trial"]["beginnings"] == 0
                }) && trio.runs(host)
            })
        });
        let Ok(host) = tokio::time::timeout(std::time::Duration::from_secs(10), trying).await
        else {
            // The switch was too fast to observe.
            break;
        };
        trio.kill(host).await;
        trio.launch(host);
    }
    until_all_run(&trio, 2).await;
    for host in HOSTS {
        assert_eq!(
            database(&trio, host).await.as_ref(),
            Some(&digest),
            "{host}"
        );
    }
    trio.0.stop_all().await;
}

#[tokio::test]
async fn run_puts_a_file_that_was_edited_in_force() {
    let keys = format!("{KEYS}control = true\n");
    let (file, addresses) = write_config_with(&HOSTS, &keys, &queue(&HOSTS));
    let spawn = || Cluster::spawn(&file, addresses.clone(), &[]);
    let revision = async |cluster: &Cluster, expected: u64| {
        until(&format!("all hosts run revision {expected}"), async || {
            let state = cluster.admin("beta", "/v1/control", None).await?;
            let standings = state["standings"].as_array()?;
            let runs = |it: &Value| it["revision"] == expected && it["outcome"] == "running";
            (standings.len() == HOSTS.len() && standings.iter().all(runs)).then_some(())
        })
        .await;
    };
    let end = async |cluster: Cluster| {
        let pid = cluster.process.id().expect("it runs");
        crate::support::cluster::kill(pid, "TERM").await;
        let ended = cluster.ended().await;
        let output = ended.lines.join("\n");
        assert!(ended.status.success(), "{output}");
        output
    };
    let cluster = spawn();
    revision(&cluster, 1).await;
    end(cluster).await;

    let before = std::fs::read_to_string(&file).expect("failed to read the cluster file");
    let after = before.replace("replicas = 3", "replicas = 3, session-age = \"2h\"");
    assert_ne!(before, after);
    std::fs::write(&file, &after).expect("failed to write the cluster file");
    let cluster = spawn();
    cluster.until_said("revision 2 is active").await;
    revision(&cluster, 2).await;
    let output = end(cluster).await;
    let expected = "differs from the active file (revision 1):";
    assert!(
        output.contains(expected) && output.contains("session-age"),
        "{output}"
    );

    // Starting the hosts with an old file does not make it active again.
    std::fs::write(&file, &before).expect("failed to write the cluster file");
    let cluster = spawn();
    cluster.until_said("is revision 1; revision 2, by ").await;
    end(cluster).await;

    // A file that would lose data is not applied, and the hosts keep running the active revision.
    let (without, _) = before
        .split_once("\n[service.order-queue]")
        .expect("file should have the section");
    std::fs::write(&file, without).expect("failed to write the cluster file");
    let cluster = spawn();
    cluster.until_said("was not applied").await;
    revision(&cluster, 2).await;
    let output = end(cluster).await;
    assert!(output.contains("is no longer in the file"), "{output}");
    for host in HOSTS {
        paths::remove_kept(&file.with_file_name("data").join(host));
    }
}

#[tokio::test]
async fn replicas_move_to_another_host_with_the_file() {
    const ALL: [&str; 4] = ["alpha", "beta", "gamma", "delta"];
    let keys = format!("{KEYS}control = true\n");
    let mut hosts = Hosts::prepare(&ALL, &keys, &queue(&HOSTS));
    for host in ALL {
        hosts.launch(host);
    }
    for host in ALL {
        hosts.serves(host).await;
    }
    let run_by_all = async |hosts: &Hosts, revision: u64| {
        until(&format!("all hosts run revision {revision}"), async || {
            let (os, admin) = (&hosts.os, hosts.address("delta").admin);
            let (_, state) = request(os, admin, "/v1/control", None, PATIENCE)
                .await
                .ok()?;
            let standings = state["standings"].as_array()?;
            let runs = |it: &Value| it["revision"] == revision && it["outcome"] == "running";
            (standings.len() == ALL.len() && standings.iter().all(runs)).then_some(())
        })
        .await;
    };
    run_by_all(&hosts, 1).await;
    enqueue(&hosts, "delta", "one").await;

    let text = std::fs::read_to_string(&hosts.file).expect("failed to read the cluster file");
    let moved = text.replace(&format!("{HOSTS:?}"), "[\"alpha\", \"beta\", \"delta\"]");
    assert_ne!(text, moved);
    let file = hosts.file.with_file_name("moved.toml");
    std::fs::write(&file, moved).expect("failed to write the cluster file");
    let file = file.display().to_string();
    let applied = operate(&hosts, "gamma", &["apply", &file, "--yes"]).await;
    assert_eq!(applied["revision"], 2);
    let members = until("the replica has moved from gamma to delta", async || {
        let group = members(&hosts, "alpha").await?;
        let voters = group["replicas"].as_array()?.iter();
        let mut voters: Vec<String> = voters
            .filter(|it| it["member"] == "voter")
            .map(|it| it["host"].as_str().unwrap_or_default().to_owned())
            .collect();
        voters.sort();
        (voters == ["alpha", "beta", "delta"]).then_some(group)
    })
    .await;
    assert_ne!(members["leader"], Value::Null, "{members}");
    // The data is available without gamma.
    hosts.stop("gamma").await;
    enqueue(&hosts, "delta", "two").await;
    for id in ["one", "two"] {
        let found = hosts.call("delta", "order-queue.find", &json!([id])).await;
        let found = found.expect("a majority should be up");
        assert!(found.to_string().contains("ready"), "{id}: {found}");
    }
    hosts.stop_all().await;
}

#[tokio::test]
async fn a_file_with_more_replicas_is_applied_once_all_of_them_have_the_state() {
    let keys = format!("{KEYS}control = true\n");
    let mut trio = Trio(Hosts::prepare(&HOSTS, &keys, &queue(&["alpha"])));
    trio.launch_all();
    for host in HOSTS {
        trio.serves(host).await;
    }
    until_all_run(&trio, 1).await;
    enqueue(&trio, "alpha", "one").await;
    let text = std::fs::read_to_string(&trio.file).expect("failed to read the cluster file");
    let services = text.find("\n[service.").expect("file should have services");
    let file = trio.file.with_file_name("grown.toml");
    std::fs::write(&file, text[..services].to_owned() + &queue(&HOSTS))
        .expect("failed to write the cluster file");
    let admin = trio.address("beta").admin.to_string();
    let file = file.display().to_string();
    let (code, _, output) = run(&["apply", &file, "--yes", "--admin", &admin]).await;
    assert_eq!(code, 0, "{output}");
    assert!(
        output.contains("order-queue has all 3 replicas"),
        "{output}"
    );
    // No polling: the copies must exist by the time the command exits.
    let group = members(&trio, "alpha").await.expect("host should respond");
    assert_eq!(group["copies"], 3, "{group}");
    assert_eq!(group["copies_wanted"], 3, "{group}");
    trio.0.stop_all().await;
}

#[tokio::test]
async fn hosts_leave_the_file_while_one_of_them_leads() {
    const ALL: [&str; 5] = ["alpha", "beta", "gamma", "delta", "epsilon"];
    let mut hosts = Hosts::prepare(&ALL, &format!("{KEYS}control = true\n"), &queue(&ALL));
    for host in ALL {
        hosts.launch(host);
    }
    for host in ALL {
        hosts.serves(host).await;
    }
    enqueue(&hosts, "alpha", "one").await;
    let admin = hosts.address("alpha").admin.to_string();
    for group in ["control", "order-queue"] {
        until("epsilon is the leader", async || {
            let (code, ..) = run(&[
                "group", "transfer", group, "--to", "epsilon", "--admin", &admin,
            ])
            .await;
            (code == 0).then_some(())
        })
        .await;
    }
    let text = std::fs::read_to_string(&hosts.file).expect("failed to read the cluster file");
    let (delta, _) = text
        .match_indices("[[host]]")
        .nth(3)
        .expect("file should have five hosts");
    let file = hosts.file.with_file_name("shrunk.toml");
    std::fs::write(&file, text[..delta].to_owned() + &queue(&HOSTS))
        .expect("failed to write the cluster file");
    operate(
        &hosts,
        "alpha",
        &["apply", &file.to_string_lossy(), "--yes"],
    )
    .await;
    until_voters(&hosts, "alpha", &HOSTS).await;
    // The two remaining hosts would not be a majority of five.
    for host in &ALL[2..] {
        hosts.stop(host).await;
    }
    enqueue(&hosts, "alpha", "two").await;
    assert_eq!(depth(&hosts, "beta").await, 2);
    hosts.stop_all().await;
}
