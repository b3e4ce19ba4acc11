//! Bank transfers in a SQL database, through the production client and engine. Clients run the
//! tasks in [`teller`], and [`history`] checks that their results are strictly serializable.

mod books;
mod history;
mod teller;

use books::Operation;
use bookshop_simulator::{
    ClientOutcome, CommittedEntry, Inspector, ObservedRead, Random, Request, SqlClient, Workload,
};
use bookshop_sql::protocol::Encoded;
use bookshop_sql::{self as sql, Response};
use history::{AttemptId, History};
use serde_json::{Value, json};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use teller::Teller;

const SERVICE: &str = "bank";
const INTERFACE: &str = "bookshop:database/requests";

/// The workload.
#[derive(Default)]
pub struct Bank {
    history: Rc<RefCell<History>>,
    /// Each client, with its current attempt.
    clients: BTreeMap<usize, (SqlClient, AttemptId)>,
    /// The attempt that sent each idempotency key. A duplicate may arrive long after its attempt.
    keys: BTreeMap<String, AttemptId>,
}

fn decode(result: &Value) -> Result<Response, String> {
    let response = result.as_str().and_then(Response::decode);
    response.ok_or_else(|| format!("{result} is not a database's response"))
}

impl Workload for Bank {
    fn services(&self) -> &'static [&'static str] {
        &[SERVICE]
    }

    fn next(&mut self, client: usize, random: &mut Random) -> Option<Request> {
        let new = || (SqlClient::new(SERVICE, random.next()), 0);
        let (client, attempt) = self.clients.entry(client).or_insert_with(new);
        let request = client.turn(|caller| {
            *attempt = self.history.borrow_mut().begin();
            let teller = Teller {
                caller,
                history: Rc::clone(&self.history),
                attempt: *attempt,
                random: Random::new(random.next()),
            };
            teller.work()
        })?;
        if let Some(key) = &request.key {
            self.keys.insert(key.clone(), *attempt);
        }
        Some(request)
    }

    fn heard(&mut self, client: usize, _: &Request, heard: &ClientOutcome) -> Result<(), String> {
        let client = self.clients.get_mut(&client);
        client.map_or(Ok(()), |(client, _)| client.heard(heard))
    }

    fn committed(&mut self, committed: &CommittedEntry<'_>) -> Result<(), String> {
        let key = committed.request.and_then(|(_, it)| it.key.as_ref());
        let Some(attempt) = key.and_then(|key| self.keys.get(key)) else {
            return Err("a request without an idempotency key changed the database".into());
        };
        match decode(committed.result)? {
            Ok(outcomes) => self.history.borrow_mut().commit(*attempt, outcomes),
            Err(_) => Ok(()),
        }
    }

    /// Reads are checked when their clients receive them, because a transaction reads a snapshot.
    fn looked(&mut self, _: &ObservedRead<'_>) -> Result<(), String> {
        Ok(())
    }

    fn settled(&mut self, look: &mut dyn Inspector) -> Result<(), String> {
        let history = self.history.borrow();
        if !history.is_open() {
            return Ok(());
        }
        let audit = [&Operation::AUDIT[..], &[Operation::CheckIntegrity]].concat();
        let request = sql::Request::Run(audit.iter().map(|it| it.statement()).collect());
        let result = look.ask(SERVICE, INTERFACE, "read", json!([request.encode()]));
        let failed = |error: &dyn std::fmt::Display| format!("the final audit failed: {error}");
        let response = decode(&result.map_err(|error| failed(&error))?)?;
        history.check_newest(audit, response.map_err(|error| failed(&error))?)
    }
}
