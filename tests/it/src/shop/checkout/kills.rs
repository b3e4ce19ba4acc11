//! Customers of a surviving host see no failed checkout while the other hosts are killed.

use super::shipped::{ready, sections, send, start};
use crate::control::processes::good_order;
use crate::support::cluster::{is_everything_tried, until};
use std::cell::{Cell, RefCell};

#[tokio::test]
async fn no_checkout_fails_on_a_surviving_host_while_others_are_killed() {
    let kills = if is_everything_tried() { 40 } else { 4 };
    let mut hosts = start("", &sections(&[])).await;
    let shop = hosts.address("alpha").http;
    let (answered, is_over, failed) = (Cell::new(0), Cell::new(false), RefCell::new(Vec::new()));
    // With an idempotency key, the host also retries calls. Without one, only the orchestrator
    // does.
    let customer = async |name: &str, has_keys: bool| {
        while !is_over.get() {
            let key = format!("Idempotency-Key: {name}-{}\r\n", answered.get());
            let headers = if has_keys { key.as_str() } else { "" };
            let answer = send(shop, "POST /checkout", headers, Some(&good_order())).await;
            answered.set(answered.get() + 1);
            if answer.status != 200 {
                failed.borrow_mut().push(answer.body);
            }
        }
    };
    let more_checkouts = async || {
        let wanted = answered.get() + 24;
        until("more checkouts complete", async || {
            (answered.get() >= wanted).then_some(())
        })
        .await;
    };
    let killer = async {
        for victim in ["beta", "gamma"].into_iter().cycle().take(kills) {
            more_checkouts().await;
            hosts.kill(victim).await;
            more_checkouts().await;
            hosts.launch(victim);
            ready(&hosts).await;
        }
        is_over.set(true);
    };
    tokio::join!(
        killer,
        customer("a", false),
        customer("b", false),
        customer("c", false),
        customer("d", false),
        customer("e", true),
        customer("f", true),
    );
    let failed = failed.into_inner();
    let figure = format!(
        "{} of {} checkouts failed during {kills} kills",
        failed.len(),
        answered.get()
    );
    println!("{figure}");
    assert!(failed.is_empty(), "{figure}: {failed:?}");
    hosts.stop_all().await;
}
