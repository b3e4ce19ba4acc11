//! Repeatedly kills hosts with SIGKILL under load. Every acknowledged write must exist exactly
//! once.

use crate::durability::hosts::Hosts;
use crate::durability::load::{
    Caller, Told, check_out, count_with_key, enqueue_once, enqueue_with_key,
};
use crate::sandbox::hostile_host::report;
use crate::support::cluster::{database, order_queue, orders, participants, replicated, until};
use crate::support::paths;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fmt::Write;
use std::time::Instant;

/// Alpha serves customers and records decisions. Beta runs the queue and a counter.
const HOSTS: [&str; 2] = ["alpha", "beta"];

/// Default number of rounds. Each has one or two kills, about 60 in total.
const ROUNDS: u32 = 40;
/// Number of rounds in a full run.
const ROUNDS_ALL: u32 = 100;
/// Environment variable that overrides the number of rounds.
const ROUNDS_VARIABLE: &str = "BOOKSHOP_KILL_ROUNDS";
/// Environment variable with the seed of the kill schedule.
const SEED_VARIABLE: &str = "BOOKSHOP_KILL_SEED";

/// Maximum number of acknowledgements to wait for before the next kill.
const ANSWERS_MAX: u64 = 40;

fn number(variable: &str) -> Option<u64> {
    let text = std::env::var(variable).ok()?;
    Some(
        text.parse()
            .unwrap_or_else(|error| panic!("{variable}={text}: {error}")),
    )
}

fn sections() -> String {
    let mut sections = String::new();
    for (name, more) in [
        ("frontend", "http = { path = \"/\" }"),
        ("orchestrator", ""),
        ("transaction-verification", ""),
        ("fraud-detection", ""),
        ("suggestions", ""),
        ("inventory", ""),
        ("accounts", ""),
        ("fixture-idle-executor", ""),
        ("fixture-neighbour", ""),
    ] {
        let wasm = paths::guest(name);
        let wasm = wasm.display();
        write!(
            sections,
            "\n[service.{name}]\nwasm = \"{wasm}\"\nhosts = [\"alpha\"]\n{more}\n"
        )
        .expect("writing to a String cannot fail");
    }
    let counted = ["fixture:hostile/keeper.counted"];
    sections
        + &database("alpha")
        + &participants("alpha")
        + &orders("alpha")
        + &order_queue("beta", "")
        + &replicated("keeper", "fixture-keeper", "beta", &counted, "")
}

/// SplitMix64 generator for the kill schedule. The test prints its seed.
struct Random(u64);

impl Random {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) % bound
    }
}

#[tokio::test]
async fn whatever_was_acknowledged_survives_every_kill_and_is_there_once() {
    let usual = match crate::support::cluster::is_everything_tried() {
        true => ROUNDS_ALL,
        false => ROUNDS,
    };
    let rounds = number(ROUNDS_VARIABLE).unwrap_or(usual.into());
    let seed = number(SEED_VARIABLE).unwrap_or_else(|| u64::from(std::process::id()));
    report(&format!("kills under load: {SEED_VARIABLE}={seed}"));
    let started = Instant::now();
    let mut hosts = Hosts::start(&HOSTS, &sections()).await;
    let told = Told::default();
    let queue = hosts.address("beta").api;
    let shop = hosts.address("alpha").http;
    let clients = async {
        tokio::join!(
            enqueue_once(&told, Caller::new(queue)),
            enqueue_with_key(&told, Caller::new(queue)),
            count_with_key(&told, Caller::new(queue)),
            check_out(&told, shop),
            check_out(&told, shop),
        );
    };
    let drill = async {
        let mut random = Random(seed);
        let mut checked = BTreeSet::new();
        for _ in 0..rounds {
            round(&mut hosts, &told, &mut random, &mut checked).await;
        }
        told.enough();
    };
    tokio::join!(drill, clients);
    let kills = hosts.kills;
    let answers = told.answers.get();
    compare(&hosts, &told).await;
    report(&format!(
        "{kills} kills in {rounds} rounds, {answers} acknowledged calls, including {} checkouts, {} s: nothing lost or duplicated",
        told.approved.borrow().len(),
        started.elapsed().as_secs()
    ));
    hosts.stop_all().await;
}

/// Lets the clients run, kills and restarts one or both hosts, and checks the writes acknowledged
/// since the previous round.
async fn round(
    hosts: &mut Hosts,
    told: &Told,
    random: &mut Random,
    checked: &mut BTreeSet<String>,
) {
    let enough = told.answers.get() + 1 + random.below(ANSWERS_MAX);
    until("clients have enough acknowledgements", async || {
        (told.answers.get() >= enough).then_some(())
    })
    .await;
    let victims: &[&str] = match random.below(4) {
        0 => &["alpha"],
        1 => &["beta"],
        _ => &HOSTS,
    };
    for victim in victims {
        hosts.kill(victim).await;
    }
    // Everything acknowledged so far predates the kill.
    let acknowledged: Vec<String> = {
        let (enqueued, approved) = (told.enqueued.borrow(), told.approved.borrow());
        enqueued.union(&approved).cloned().collect()
    };
    for victim in HOSTS.iter().filter(|name| victims.contains(name)) {
        hosts.launch(victim);
    }
    for victim in victims {
        hosts.serves(victim).await;
    }
    for order in acknowledged {
        if !checked.contains(&order) {
            until_queued(hosts, &order).await;
            checked.insert(order);
        }
    }
}

async fn until_queued(hosts: &Hosts, order: &str) {
    until(&format!("order {order} is in the queue"), async || {
        let found = hosts
            .call("beta", "order-queue.find", &json!([order]))
            .await;
        found
            .is_ok_and(|found| !found["ok"].is_null())
            .then_some(())
    })
    .await;
}

/// Compares the stored state with everything that the clients did.
async fn compare(hosts: &Hosts, told: &Told) {
    let approved = approved_orders(hosts).await;
    for order in &approved {
        until_queued(hosts, order).await;
    }
    let lost: Vec<String> = {
        let acknowledged = told.approved.borrow();
        acknowledged.difference(&approved).cloned().collect()
    };
    assert!(lost.is_empty(), "lost checkouts: {lost:?}");
    let mut there = approved.len();
    let offered = told.offered.borrow().clone();
    for order in offered {
        let found = hosts
            .call("beta", "order-queue.find", &json!([order]))
            .await;
        let is_there = !found.expect("queue should respond")["ok"].is_null();
        assert!(
            is_there || !told.enqueued.borrow().contains(&order),
            "lost: {order}"
        );
        there += usize::from(is_there);
    }
    let depth = hosts.call("beta", "order-queue.depth", &json!([])).await;
    let depth = depth.expect("queue should respond");
    assert_eq!(
        depth["ok"]["total"], there,
        "each order should be queued exactly once: {depth}"
    );
    let counted = hosts
        .call("beta", "keeper.counted", &json!(["counter"]))
        .await;
    assert_eq!(counted, Ok(json!(told.counted.get())));
}

/// Returns every order that the orders service has recorded as approved.
async fn approved_orders(hosts: &Hosts) -> BTreeSet<String> {
    let mut approved = BTreeSet::new();
    let mut before = Value::Null;
    loop {
        let page = hosts
            .call("alpha", "orders.list", &json!([before, 100]))
            .await;
        let page = page.expect("orders should respond")["ok"].take();
        for record in page["orders"].as_array().expect("a list") {
            assert_eq!(record["history"][0]["status"], "approved", "{record}");
            let order = &record["order"]["decision"]["order-id"];
            approved.insert(order.as_str().expect("order should have an ID").to_owned());
        }
        if page["next"].is_null() {
            return approved;
        }
        before = page["next"].clone();
    }
}
