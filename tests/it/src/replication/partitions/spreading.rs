//! The leaders of unpartitioned services spread across the hosts, like those of partitions.

use super::{account, booking, ledger};
use crate::durability::hosts::Hosts;
use crate::replication::group_fixture::{HOSTS, operate, run};
use crate::support::cluster::until;
use std::cell::Cell;
use std::collections::BTreeMap;

/// The last service would be the first to move.
const SERVICES: [&str; 3] = ["one", "two", "wanted"];

async fn leaders(hosts: &Hosts) -> Option<BTreeMap<String, String>> {
    let status = operate(hosts, "beta", &["status"]).await;
    let groups = status["groups"].as_array()?.iter();
    let text = |value: &serde_json::Value| value.as_str().map(str::to_owned);
    groups
        .map(|it| text(&it["service"]).zip(text(&it["leader"])))
        .collect()
}

#[tokio::test]
async fn leaders_spread_without_a_failed_call_and_an_operators_choice_stays() {
    let section = |name| ledger(0).replace("[service.ledger]", &format!("[service.{name}]"));
    let mut hosts = Hosts::start(&HOSTS, &SERVICES.map(section).concat()).await;
    until("every group has a leader", async || leaders(&hosts).await).await;
    let transfer = async |hosts: &Hosts, service: &str, to: &str| {
        let admin = hosts.address("beta").admin.to_string();
        until(&format!("{to} leads {service}"), async || {
            let (code, ..) =
                run(&["group", "transfer", service, "--to", to, "--admin", &admin]).await;
            (code == 0).then_some(())
        })
        .await;
    };
    // When alpha dies, the other two hosts share three groups, in terms that no operator transfer
    // started.
    for service in SERVICES {
        transfer(&hosts, service, "alpha").await;
    }
    hosts.restart("alpha").await;
    let crowded = until("another host leads two groups", async || {
        let led = leaders(&hosts).await?;
        let count = |host: &&str| led.values().filter(|it| it == host).count();
        ["beta", "gamma"].into_iter().find(|host| count(host) >= 2)
    })
    .await;
    transfer(&hosts, "wanted", crowded).await;

    let is_done = Cell::new(false);
    let customer = async |place: usize| {
        let (function, arguments) = (format!("{}.book", SERVICES[place]), booking(&account(0)));
        for (expected, at) in (1_u64..)
            .zip(HOSTS.iter().cycle())
            .take_while(|_| !is_done.get())
        {
            assert_eq!(
                hosts.call(at, &function, &arguments).await,
                Ok(expected.into())
            );
        }
    };
    let spread = async {
        let led = until("each host leads one group", async || {
            let led = leaders(&hosts).await?;
            let leads = |host: &&str| led.values().any(|it| it == host);
            HOSTS.iter().all(leads).then_some(led)
        })
        .await;
        is_done.set(true);
        assert_eq!(led["wanted"], crowded);
    };
    tokio::join!(customer(0), customer(1), customer(2), spread);
    hosts.stop_all().await;
}
