//! A partitioned service that gains partitions while it books, closes accounts, sets timers and
//! sends messages. The model is unaware of partitions.

use super::{choose, request, same};
use bookshop_simulator::{
    ClientOutcome, CommittedEntry, Inspector, ObservedRead, Random, Request, Workload,
};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

const SERVICE: &str = "ledger";
const INTERFACE: &str = "fixture:partitions/ledger";
/// Number of accounts. Small, so that calls hit the slice that is moving.
const ACCOUNTS: u64 = 16;

#[derive(Default)]
struct Account {
    balance: u64,
    timer_due_ms: Option<u64>,
    /// Messages to this account that have not arrived.
    incoming: u64,
    /// Messages from this account whose replies have not been handled.
    unanswered: u64,
    time_ms: u64,
}

/// The workload.
#[derive(Default)]
pub struct Ledger {
    accounts: BTreeMap<String, Account>,
    next_key: u64,
    used_keys: BTreeSet<String>,
}

/// Returns the account that a call is for.
fn named(arguments: &Value) -> &str {
    let first = &arguments[0];
    first
        .get("account")
        .unwrap_or(first)
        .as_str()
        .unwrap_or_default()
}

fn take_one(count: &mut u64, what: &str) -> Result<(), String> {
    *count = count
        .checked_sub(1)
        .ok_or(format!("{what} once too often"))?;
    Ok(())
}

impl Ledger {
    fn account(&mut self, name: &str, time_ms: u64) -> Result<&mut Account, String> {
        let account = self.accounts.entry(name.to_owned()).or_default();
        if time_ms < std::mem::replace(&mut account.time_ms, time_ms) {
            return Err(format!("the time of {name} moved backwards to {time_ms}"));
        }
        Ok(account)
    }

    fn command(
        &mut self,
        function: &str,
        arguments: &Value,
        committed: &CommittedEntry<'_>,
    ) -> Result<(), String> {
        let account = self.account(named(arguments), committed.time_ms)?;
        if committed.message.is_some() {
            take_one(&mut account.incoming, "a message arrived")?;
        }
        let expected = match function {
            "book" => {
                account.balance += 1;
                json!(account.balance)
            }
            "close" => json!(std::mem::take(&mut account.balance)),
            "book-later" => {
                account.timer_due_ms = arguments[1].as_u64().map(|ms| committed.time_ms + ms);
                Value::Null
            }
            "pass-on" => {
                account.unanswered += 1;
                let to = arguments[1].as_str().unwrap_or_default();
                self.accounts.entry(to.to_owned()).or_default().incoming += 1;
                json!({ "ok": null })
            }
            other => {
                return Err(format!(
                    "{other} took effect, but is not a command that changes state"
                ));
            }
        };
        same(
            || format!("{function}{arguments}"),
            committed.result,
            &expected,
        )
    }
}

impl Workload for Ledger {
    fn services(&self) -> &'static [&'static str] {
        &[SERVICE]
    }

    fn next(&mut self, _client: usize, random: &mut Random) -> Option<Request> {
        let [name, other] = [(); 2].map(|()| format!("account-{}", random.below(ACCOUNTS)));
        let mut calls = vec![
            (
                "book",
                json!([{ "text": "", "account": name, "amount": 1 }]),
            ),
            ("book-later", json!([name, random.below(1_500)])),
            ("pass-on", json!([name, other])),
        ];
        // In a simulation only commands migrate a slice, so no query may read it before then.
        if self.accounts.get(&name).is_some_and(|it| it.time_ms > 0) {
            calls.extend([("balance", json!([name])), ("close", json!([name]))]);
        }
        let (function, arguments) = choose(random, &calls)?.clone();
        Some(Request {
            interface: INTERFACE.to_owned(),
            ..request(random, SERVICE, function, arguments, &mut self.next_key)
        })
    }

    fn heard(
        &mut self,
        _client: usize,
        _request: &Request,
        _heard: &ClientOutcome,
    ) -> Result<(), String> {
        Ok(())
    }

    fn committed(&mut self, committed: &CommittedEntry<'_>) -> Result<(), String> {
        if let Some((function, arguments)) = committed.message {
            let arguments = serde_json::from_str(arguments).map_err(|error| error.to_string())?;
            return self.command(function, &arguments, committed);
        }
        if let Some((_, request)) = committed.request {
            if let Some(key) = &request.key
                && !self.used_keys.insert(key.clone())
            {
                return Err(format!("{key} took effect twice"));
            }
            return self.command(&request.function, &request.arguments, committed);
        }
        let name = committed
            .timer
            .or(committed.reply)
            .ok_or("an entry has no cause")?;
        let account = self.account(name, committed.time_ms)?;
        account.balance += 1;
        if committed.reply.is_some() {
            return take_one(&mut account.unanswered, "a reply was handled");
        }
        match account.timer_due_ms.take() {
            Some(due_ms) if due_ms <= committed.time_ms => Ok(()),
            due => Err(format!("timer {name} fired, but is due at {due:?}")),
        }
    }

    fn looked(&mut self, looked: &ObservedRead<'_>) -> Result<(), String> {
        let name = named(&looked.request.arguments);
        let balance = self.accounts.get(name).map_or(0, |it| it.balance);
        same(|| name.to_owned(), looked.result, &json!(balance))
    }

    fn settled(&mut self, look: &mut dyn Inspector) -> Result<(), String> {
        for (name, account) in &self.accounts {
            if account.incoming + account.unanswered > 0 {
                return Err(format!("a message from or to {name} was lost"));
            }
            let asked = look.ask(SERVICE, INTERFACE, "balance", json!([name]));
            let actual = asked.map_err(|error| format!("{name}: {error}"))?;
            same(
                || format!("final balance of {name}"),
                &actual,
                &json!(account.balance),
            )?;
        }
        Ok(())
    }
}
