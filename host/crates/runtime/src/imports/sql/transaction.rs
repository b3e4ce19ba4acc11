//! A guest's interactive transactions. They belong to the call and not to the guest's handles,
//! because a garbage-collected guest may keep a handle after the call.

use super::client::{Database, Transaction};
use super::observe::Observation;
use super::{ImportResult, Outcomes, Target, affected, convert, only, sql};
use crate::imports::CallState;
use crate::service::Service;
use bookshop_sql::{Engine, Error, Mode, Statement};
use std::collections::BTreeMap;
use std::sync::Arc;
use wasmtime::component::Resource;

/// Maximum open transactions of one call.
const OPEN_MAX: usize = 16;

/// A guest's handle: the first ID of a transaction.
#[allow(unreachable_pub, reason = "the generated bindings re-export it")]
pub struct Handle(u64);

/// The open transactions of a call. Dropping them rolls them back.
#[derive(Default)]
pub struct OpenTransactions(BTreeMap<u64, Open>);

struct Open {
    transaction: Transaction,
    /// The database's name for the guest.
    name: String,
    target: Target,
    /// `None` until the first step, and after the end.
    rollback: Option<Rollback>,
}

enum Rollback {
    Own(Arc<Service>),
    Remote(Box<Database>),
}

impl Drop for Open {
    fn drop(&mut self) {
        let id = self.transaction.id;
        match self.rollback.take() {
            Some(Rollback::Own(service)) => service.capabilities.get::<Engine>().rollback(id),
            Some(Rollback::Remote(database)) => database.rollback_later(id),
            None => {}
        }
    }
}

impl CallState {
    /// Removes a transaction from the call for one operation.
    fn take_transaction(&mut self, id: u64) -> Result<Open, Error> {
        let ended = || Error::Aborted("the transaction has ended; begin a new one".into());
        self.transactions.0.remove(&id).ok_or_else(ended)
    }

    async fn step(&mut self, id: u64, statements: Vec<Statement>) -> Outcomes {
        let mut open = self.take_transaction(id)?;
        let _observation = match statements.as_slice() {
            [] => Observation::begin(self, ["BEGIN IMMEDIATE"]),
            statements => self.observe_sql(statements),
        };
        let response = match open.target {
            Target::Own => {
                open.rollback = Some(Rollback::Own(Arc::clone(&self.service)));
                let request = open.transaction.request(statements);
                open.transaction.sequence += 1;
                self.run_sql(&open.name, request).await
            }
            Target::Database(service) => {
                let database = self.database(service);
                if open.rollback.is_none() {
                    open.rollback = Some(Rollback::Remote(Box::new(database.clone())));
                }
                database.step(&mut open.transaction, statements).await
            }
        };
        if response.as_ref().err().is_none_or(Error::keeps_transaction) {
            self.transactions.0.insert(id, open);
        }
        Ok(response?)
    }

    async fn commit_transaction(&mut self, id: u64) -> Result<(), Error> {
        let mut open = self.take_transaction(id)?;
        if open.transaction.sequence == 0 {
            return Ok(());
        }
        let _observation = Observation::begin(self, ["COMMIT"]);
        let response = match open.target {
            Target::Own => {
                let request = open.transaction.commit_request(true);
                self.run_sql(&open.name, request).await
            }
            Target::Database(service) => self.database(service).commit(&open.transaction).await,
        };
        if response.is_ok() {
            open.rollback = None;
        }
        response.map(drop)
    }

    async fn roll_back(&mut self, id: u64) {
        if let Ok(mut open) = self.take_transaction(id)
            && let Target::Database(service) = open.target
            && open.rollback.take().is_some()
        {
            // Wait, so that the guest's next statement finds the lock free.
            self.database(service).rollback(open.transaction.id).await;
        }
    }

    async fn begin_transaction(&mut self, name: String, mode: Mode) -> Result<u64, sql::Error> {
        if self.transactions.0.len() >= OPEN_MAX {
            return Err(sql::Error::LimitExceeded(format!(
                "the call already has {OPEN_MAX} open transactions; commit or roll back each one"
            )));
        }
        let open = Open {
            transaction: Transaction::new(&self.service.os, mode),
            target: self.target(&name)?,
            name,
            rollback: None,
        };
        let id = open.transaction.id;
        self.transactions.0.insert(id, open);
        if mode == Mode::Immediate {
            let locked = self.step(id, Vec::new()).await;
            locked.inspect_err(|_| drop(self.take_transaction(id)))?;
        }
        Ok(id)
    }
}

impl sql::HostTransaction for CallState {
    async fn begin(&mut self, database: String, mode: sql::Mode) -> ImportResult<Resource<Handle>> {
        Ok(match self.begin_transaction(database, mode.into()).await {
            Ok(id) => Ok(self.table.push(Handle(id))?),
            Err(error) => Err(error),
        })
    }

    async fn query(
        &mut self,
        handle: Resource<Handle>,
        statement: sql::Statement,
    ) -> ImportResult<sql::Outcome> {
        let id = self.table.get(&handle)?.0;
        Ok(self.step(id, vec![statement.into()]).await.map(only))
    }

    async fn batch(
        &mut self,
        handle: Resource<Handle>,
        statements: Vec<sql::Statement>,
    ) -> ImportResult<Vec<sql::Outcome>> {
        let id = self.table.get(&handle)?.0;
        Ok(self.step(id, convert(statements)).await.map(convert))
    }

    async fn script(&mut self, handle: Resource<Handle>, text: String) -> ImportResult<u64> {
        let (id, script) = (self.table.get(&handle)?.0, Statement::script(text));
        Ok(self.step(id, vec![script]).await.map(affected))
    }

    async fn commit(&mut self, handle: Resource<Handle>) -> ImportResult<()> {
        let id = self.table.get(&handle)?.0;
        Ok(self.commit_transaction(id).await.map_err(Into::into))
    }

    async fn rollback(&mut self, handle: Resource<Handle>) -> wasmtime::Result<()> {
        let id = self.table.get(&handle)?.0;
        self.roll_back(id).await;
        Ok(())
    }

    async fn drop(&mut self, handle: Resource<Handle>) -> wasmtime::Result<()> {
        let Handle(id) = self.table.delete(handle)?;
        self.roll_back(id).await;
        Ok(())
    }
}
