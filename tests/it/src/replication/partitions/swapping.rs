//! Swaps a service under load while its partitions have leaders on several hosts.

use super::{PARTITIONS, account, booking, ledger};
use crate::durability::hosts::{Hosts, KEYS};
use crate::replication::group_fixture::{HOSTS, operate};
use crate::support::cluster::until;
use crate::support::paths;
use serde_json::json;
use std::cell::Cell;

/// What the ledger's migration adds to each account.
const BONUS: u64 = 1_000_000;
const ACCOUNTS: usize = 24;

#[tokio::test]
async fn a_swap_with_a_migration_fails_no_call_and_no_host_waits_in_vain() {
    let service =
        ledger(PARTITIONS) + "limits = { time = \"20s\" }\nswap = { watch = \"200ms\" }\n";
    let mut hosts = Hosts::prepare(&HOSTS, &format!("{KEYS}control = true\n"), &service);
    HOSTS.into_iter().for_each(|host| hosts.launch(host));
    for host in HOSTS {
        hosts.serves(host).await;
    }
    let call = async |at: &str, function: &str, arguments| {
        let answer = hosts.call(at, function, &arguments).await;
        let answer = answer.unwrap_or_else(|error| panic!("{function} at {at}: {error}"));
        answer.as_u64().expect("result should be a number")
    };
    for number in 0..ACCOUNTS {
        call("alpha", "ledger.book", booking(&account(number))).await;
    }
    until("several hosts lead partitions", async || {
        let status = operate(&hosts, "alpha", &["status"]).await;
        let groups = status["groups"].as_array()?.iter();
        let mut led = groups
            .filter(|it| it["partition"] != 0)
            .map(|it| &it["leader"]);
        let first = led.next()?.as_str()?;
        led.any(|other| other.is_string() && other != first)
            .then_some(())
    })
    .await;
    // An empty custom section makes this a different version.
    let bytes = std::fs::read(paths::guest("fixture-ledger")).expect("guest should be built");
    let next = hosts.file.with_file_name("next.wasm");
    std::fs::write(&next, [bytes.as_slice(), &[0, 2, 1, b'x']].concat())
        .expect("failed to write the component");

    let is_done = Cell::new(false);
    let customer = async |place: usize| {
        let numbers = (place..).step_by(HOSTS.len());
        for number in numbers.take_while(|_| !is_done.get()) {
            let name = account(number % ACCOUNTS);
            let expected = (number / ACCOUNTS + 2) as u64;
            let booked = call(HOSTS[place], "ledger.book", booking(&name)).await;
            let read = call(
                HOSTS[(place + 1) % HOSTS.len()],
                "ledger.balance",
                json!([name]),
            )
            .await;
            assert_eq!([booked % BONUS, read % BONUS], [expected; 2], "{name}");
        }
    };
    let swap = async {
        let file = next.display().to_string();
        operate(&hosts, "beta", &["swap", "ledger", &file]).await;
        is_done.set(true);
    };
    tokio::join!(customer(0), customer(1), customer(2), swap);
    for host in HOSTS {
        let log = hosts.log(host);
        assert!(!log.contains("stopped waiting for"), "{log}");
        for number in 0..ACCOUNTS {
            // The previous version serves queries until the leader has migrated the slice.
            let migrations = until("the account is migrated", async || {
                let balance = call(host, "ledger.balance", json!([account(number)])).await;
                (balance >= BONUS).then_some(balance / BONUS)
            })
            .await;
            assert_eq!(migrations, 1, "each account should be migrated once");
        }
    }
    hosts.stop_all().await;
}
