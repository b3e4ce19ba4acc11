//! Services and stores that are added, removed and added again while hosts run.

mod foundings;
mod operator;
mod sequences;

use crate::replication::group_fixture::{HOSTS, run};
use crate::support::paths;
use operator::{LEDGER, Layout, Operator, Section, on, until};

const LOSE: &[&str] = &["--accept-data-loss"];

fn ledger(partitions: usize) -> Section {
    Section {
        partitions,
        ..on(&HOSTS)
    }
}

#[tokio::test]
async fn a_store_that_is_removed_added_elsewhere_and_grown_has_one_leader_and_only_new_keys() {
    let carts = |hosts: &[&'static str]| Layout::from([("carts", on(hosts))]);
    let operator = Operator::start(&carts(&["alpha"])).await;
    operator.write("alpha", "carts", "old").await;
    let first = operator.foundings("alpha").await.remove("carts");
    operator.apply(&Layout::new(), LOSE).await;
    assert!(!operator.foundings("alpha").await.contains_key("carts"));
    let output = operator.apply(&carts(&["beta"]), &[]).await;
    assert!(output.contains("it begins empty"), "{output}");
    operator.write("alpha", "carts", "new").await;
    operator.apply(&carts(&HOSTS), &[]).await;
    operator.expect_keys("carts", &["new"]).await;
    operator.until_one_leader("carts").await;
    assert_ne!(operator.foundings("alpha").await.remove("carts"), first);
    operator.hosts.stop_all().await;
}

#[tokio::test]
async fn a_host_that_was_down_deletes_what_was_removed_meanwhile() {
    let before = Layout::from([
        ("carts", on(&["gamma"])),
        ("gone", on(&HOSTS)),
        (LEDGER, ledger(3)),
    ]);
    let mut operator = Operator::start(&before).await;
    for name in before.keys() {
        operator.write("alpha", name, "old").await;
    }
    operator.hosts.kill("gamma").await;
    operator.apply(&Layout::new(), LOSE).await;
    let after = Layout::from([("carts", on(&["alpha"])), (LEDGER, ledger(1))]);
    operator.apply(&after, &[]).await;
    operator.launch("gamma", &before);
    // The first write that gamma acknowledges must not go into its old replica.
    for name in after.keys() {
        operator.write("gamma", name, "new").await;
    }
    operator.until_current().await;
    for name in after.keys() {
        operator.expect_keys(name, &["new"]).await;
    }
    operator.hosts.stop("gamma").await;
    let file = operator.file(&after, "");
    let (code, kept, output) = run(&[
        "storage",
        "check",
        file.to_str().expect("text"),
        "--host",
        "gamma",
    ])
    .await;
    assert_eq!(code, 0, "{output}");
    let is_listed = |group: &str| kept.contains(group);
    assert!(
        is_listed("ledger:1") && !["carts", "gone", "ledger:3"].into_iter().any(is_listed),
        "{kept}"
    );
    operator.hosts.stop_all().await;
}

#[tokio::test]
async fn a_revision_that_no_host_can_run_deletes_nothing() {
    let layout = Layout::from([("carts", on(&HOSTS))]);
    let operator = Operator::start(&layout).await;
    operator.write("alpha", "carts", "kept").await;
    // It imports services that the file does not have.
    let broken = format!(
        "\n[service.broken]\nwasm = {:?}\n",
        paths::guest("orchestrator")
    );
    let file = operator.file(&Layout::from([("never", on(&HOSTS))]), &broken);
    let words = ["apply", file.to_str().expect("text"), "--yes", LOSE[0]];
    let (code, output) = operator.command(&words).await;
    assert!(
        code == 1 && output.contains("cannot run revision 2"),
        "{output}"
    );
    // The hosts' actual state counts, not the active file: `never` has no data to lose.
    let output = operator.apply(&layout, &[]).await;
    assert!(output.contains("continues with the data"), "{output}");
    operator.expect_keys("carts", &["kept"]).await;
    operator.hosts.stop_all().await;
}

#[tokio::test]
async fn groups_that_cannot_be_founded_stop_neither_a_backup_nor_the_way_back() {
    let before = Layout::from([("carts", on(&["gamma"])), (LEDGER, ledger(1))]);
    let mut operator = Operator::start(&before).await;
    operator.write("alpha", "carts", "only-on-gamma").await;
    operator.write("alpha", LEDGER, "ann").await;
    operator.hosts.kill("gamma").await;
    let grown = Layout::from([
        ("carts", on(&HOSTS)),
        ("unused", on(&HOSTS)),
        (LEDGER, ledger(2)),
    ]);
    operator.apply(&grown, &[]).await;
    operator
        .until_problem("alpha", "no response from gamma")
        .await;
    let backup = operator.path("backup");
    let backup = backup.to_str().expect("text");
    let (code, output) = operator
        .command(&["backup", backup, LEDGER, "unused"])
        .await;
    assert!(
        code == 0 && output.contains("skipping unused") && output.contains("contains ledger:1 ("),
        "{output}"
    );
    // Two of the three hosts of `carts` have no replica, but the third has its data.
    let (code, output) = operator
        .try_apply(&Layout::from([(LEDGER, ledger(1))]), &[])
        .await;
    assert!(
        code == 2 && output.contains("store.carts") && !output.contains("unused"),
        "{output}"
    );
    let stranded = Layout::from([("carts", on(&["alpha"])), (LEDGER, ledger(1))]);
    let (code, output) = operator.try_apply(&stranded, &[]).await;
    assert!(
        code == 2 && output.contains("that have its state (gamma)"),
        "{output}"
    );
    let back = Layout::from([("carts", on(&HOSTS)), (LEDGER, ledger(1))]);
    operator.apply(&back, &[]).await;
    operator.launch("gamma", &before);
    operator.until_current().await;
    operator.expect_keys("carts", &["only-on-gamma"]).await;
    operator.expect_keys(LEDGER, &["ann"]).await;
    // A replica that has moved away frees its space.
    operator.until_complete(&back).await;
    operator.apply(&stranded, &[]).await;
    until("gamma deletes its replica", async || {
        (!operator.foundings("gamma").await.contains_key("carts")).then_some(())
    })
    .await;
    operator.expect_keys("carts", &["only-on-gamma"]).await;
    operator.hosts.stop_all().await;
}

#[tokio::test]
async fn a_group_that_shrinks_while_a_host_is_down_keeps_its_quorum() {
    // The partitions number their replicas in different orders, so beta comes first in one of them.
    let mut operator = Operator::start(&Layout::from([(LEDGER, ledger(3))])).await;
    operator.write("beta", LEDGER, "before").await;
    operator.hosts.kill("alpha").await;
    let shrunk = Section {
        partitions: 3,
        ..on(&["gamma"])
    };
    operator.apply(&Layout::from([(LEDGER, shrunk)]), &[]).await;
    operator.write("beta", LEDGER, "after").await;
    operator.expect_keys(LEDGER, &["after", "before"]).await;
    operator.hosts.stop_all().await;
}

#[tokio::test]
async fn a_partition_that_waits_for_a_host_does_not_block_a_swap() {
    let mut operator = Operator::start(&Layout::from([(LEDGER, ledger(1))])).await;
    operator.write("beta", LEDGER, "before").await;
    operator.hosts.kill("alpha").await;
    operator
        .apply(&Layout::from([(LEDGER, ledger(2))]), &[])
        .await;
    let component = operator.component(1);
    let swap = [
        "swap",
        LEDGER,
        component.to_str().expect("the path is UTF-8"),
    ];
    let (code, output) = operator.roll_out(&swap).await;
    assert_eq!(code, 0, "{output}");
    operator.write("beta", LEDGER, "after").await;
    operator.expect_keys(LEDGER, &["after", "before"]).await;
    operator.hosts.stop_all().await;
}
