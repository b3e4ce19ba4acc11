//! Queries under a read lease. The simulator covers partitions and clock drift.

use super::{Sql, application, database};
use crate::durability::hosts::Hosts;
use crate::replication::group_fixture::{HOSTS, run};
use crate::support::cluster::until;
use std::cell::Cell;

#[tokio::test]
async fn queries_under_a_lease_see_every_acknowledged_write_while_the_leader_moves() {
    let sections = database("books", 3, "read-lease = true") + &application("app", "books");
    let hosts = Hosts::start(&HOSTS, &sections).await;
    let all = HOSTS.map(|host| Sql::at(&hosts, host));
    all[0]
        .execute("CREATE TABLE counter (n); INSERT INTO counter VALUES (0)")
        .await;
    let (acknowledged, is_done) = (Cell::new(0), Cell::new(false));
    let write = async {
        while !is_done.get() {
            all[0].execute("UPDATE counter SET n = n + 1").await;
            acknowledged.set(acknowledged.get() + 1);
        }
    };
    let read = async |host: usize| {
        while !is_done.get() {
            let before = acknowledged.get();
            let seen = all[host].rows("SELECT n FROM counter").await[0][0].as_u64();
            assert!(seen >= Some(before), "read {seen:?} after {before}");
        }
    };
    let transfer = async {
        let admin = hosts.address("alpha").admin.to_string();
        for to in HOSTS {
            until(&format!("{to} leads"), async || {
                let arguments = ["group", "transfer", "books", "--to", to, "--admin", &admin];
                (run(&arguments).await.0 == 0).then_some(())
            })
            .await;
            let enough = acknowledged.get() + 30;
            until("writes succeed", async || {
                (acknowledged.get() >= enough).then_some(())
            })
            .await;
        }
        is_done.set(true);
    };
    tokio::join!(write, read(0), read(1), read(2), transfer);
    hosts.stop_all().await;
}
