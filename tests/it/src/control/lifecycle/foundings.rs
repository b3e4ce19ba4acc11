//! Empty disks, stale cluster files and data from earlier versions, in clusters without `control`.

use super::operator::{Layout, Operator, on, until};
use crate::replication::group_fixture::{HOSTS, run};
use bookshop_config::HostName;
use bookshop_groups::recovery::{LOG_FOLDER, STATE_FOLDER};
use bookshop_replica::founding::Founding;
use bookshop_replica::identity::{Birth, Identity};
use bookshop_replica::roster::Roster;
use bookshop_storage::state::Store;
use bookshop_storage::wal::{self, Log};
use std::sync::Arc;

fn carts(hosts: &[&'static str]) -> Layout {
    Layout::from([("carts", on(hosts))])
}

async fn start(operator: &mut Operator, layout: &Layout) {
    for host in HOSTS {
        operator.launch(host, layout);
    }
    for host in HOSTS {
        operator.hosts.serves(host).await;
    }
}

#[tokio::test]
async fn an_empty_disk_with_a_stale_file_does_not_found_a_second_group() {
    let mut operator = Operator::prepare(false);
    start(&mut operator, &carts(&["beta"])).await;
    operator.write("alpha", "carts", "kept").await;
    operator.lose_disk("alpha").await;
    operator.hosts.kill("beta").await;
    operator.launch("alpha", &carts(&["alpha"]));
    operator
        .until_problem("alpha", "the cluster file of gamma")
        .await;
    operator.hosts.kill("gamma").await;
    operator
        .until_problem("alpha", "no response from beta, gamma")
        .await;
    operator.launch("beta", &carts(&["beta"]));
    operator
        .until_problem("alpha", "its state is on beta")
        .await;
    assert!(operator.foundings("alpha").await.is_empty());
    operator.hosts.kill("alpha").await;
    operator.launch("alpha", &carts(&["beta"]));
    operator.expect_keys("carts", &["kept"]).await;
    operator.hosts.stop_all().await;
}

#[tokio::test]
async fn a_disk_of_another_founding_is_reported_and_never_mixed_in() {
    let (mut operator, layout) = (Operator::prepare(false), carts(&HOSTS));
    start(&mut operator, &layout).await;
    operator.write("alpha", "carts", "first").await;
    let (gamma, aside) = (operator.hosts.folder("gamma"), operator.path("aside"));
    operator.hosts.kill("gamma").await;
    std::fs::rename(&gamma, &aside).expect("failed to move the directory");
    operator.lose_disk("alpha").await;
    operator.lose_disk("beta").await;
    start(&mut operator, &layout).await;
    operator.write("alpha", "carts", "second").await;
    operator.lose_disk("gamma").await;
    std::fs::rename(&aside, &gamma).expect("failed to move the directory back");
    operator.launch("gamma", &layout);
    operator.until_problem("alpha", "different foundings").await;
    operator.expect_keys("carts", &["second"]).await;
    operator.hosts.stop("gamma").await;
    let file = operator.hosts.file.to_str().expect("text").to_owned();
    let discard = ["group", "discard", "carts", &file, "--host", "gamma"];
    assert_eq!(run(&discard).await.0, 2);
    let (code, _, output) = run(&[&discard[..], &["--accept-data-loss"]].concat()).await;
    assert_eq!(code, 0, "{output}");
    operator.launch("gamma", &layout);
    until("gamma joins, and the conflict ends", async || {
        let status = operator.admin("alpha", "/v1/status", None).await?;
        let is_reported = status["problems"]
            .to_string()
            .contains("different foundings");
        (status["groups"][0]["copies"] == 3 && !is_reported).then_some(())
    })
    .await;
    operator.expect_keys("carts", &["second"]).await;
    operator.hosts.stop_all().await;
}

#[tokio::test]
async fn a_group_of_an_earlier_version_gets_one_identity_on_all_hosts() {
    let (mut operator, layout) = (Operator::prepare(false), carts(&HOSTS));
    let names: Vec<HostName> = HOSTS.map(|host| host.parse().expect("a name")).into();
    for (id, host) in (1..).zip(HOSTS) {
        let (blocks, folder) = (&operator.hosts.os.blocks, operator.hosts.folder(host));
        std::fs::create_dir_all(&folder).expect("failed to create the directory");
        let store = Store::open(blocks.as_ref(), &folder.join(STATE_FOLDER)).expect("a store");
        let group = store
            .register("carts")
            .expect("failed to register the group");
        let options = wal::Options::default();
        let opened = Log::open(
            Arc::clone(blocks),
            &folder.join(LOG_FOLDER),
            &options,
            &[],
            &mut |_| (),
        );
        let (mut log, _) = opened.expect("a log");
        let identity = Identity::first("carts", id, Roster::first(&names), Birth::Started);
        log.set_state(group.0, &identity.to_bytes())
            .expect("failed to set the group's state");
        log.sync().expect("failed to sync the log");
    }
    // Gamma misses the migration, and must still be recognized as part of the same group.
    operator.launch("alpha", &layout);
    operator.launch("beta", &layout);
    operator.write("alpha", "carts", "kept").await;
    let founding = until("the leader assigns an identity", async || {
        let founding = operator.foundings("alpha").await.remove("carts")?;
        (founding != Founding::default().to_string()).then_some(founding)
    })
    .await;
    operator.launch("gamma", &layout);
    operator.expect_keys("carts", &["kept"]).await;
    for host in HOSTS {
        operator.hosts.restart(host).await;
        until(&format!("{host} knows the identity"), async || {
            (operator.foundings(host).await.get("carts") == Some(&founding)).then_some(())
        })
        .await;
    }
    operator.expect_keys("carts", &["kept"]).await;
    operator.hosts.stop_all().await;
}
