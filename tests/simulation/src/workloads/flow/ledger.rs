//! Tracks each order through the services' commits. No order is charged before it is decided or
//! shipped before it is paid, and nothing happens twice.

use bookshop_simulator::{CommittedEntry, Inspector, Request};
use order_execution::{KEY_PREFIX, Order, Record, State};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// An approved order.
#[derive(Debug, Clone)]
struct Account {
    order: Order,
    /// Whether the execution record has ever been in the committed state.
    is_decided: bool,
    is_paid: bool,
    is_refunded: bool,
    /// The tracking number of its parcel.
    parcel: Option<Value>,
    /// The last final status sent to `orders`, and the attempt that sent it.
    end: Option<(u64, Value)>,
    /// Whether the customer received a confirmation of the cancellation.
    is_cancelled: bool,
}

impl Account {
    /// Returns whether a customer who paid has the books or a refund.
    fn is_settled(&self) -> bool {
        self.parcel.is_some() || self.is_refunded
    }
}

/// The accounts of all approved orders.
#[derive(Debug, Clone, Default)]
pub struct Ledger {
    accounts: BTreeMap<String, Account>,
}

/// Totals of the completed orders.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Sums {
    completed: u64,
    completed_cents: u64,
}

impl Ledger {
    /// Records that the shop approved an order.
    pub fn approved(&mut self, order: Order) {
        let account = Account {
            order: order.clone(),
            is_decided: false,
            is_paid: false,
            is_refunded: false,
            parcel: None,
            end: None,
            is_cancelled: false,
        };
        self.accounts.entry(order.id).or_insert(account);
    }

    /// Records that a customer's cancellation was confirmed.
    pub fn cancelled(&mut self, id: &str) {
        if let Some(account) = self.accounts.get_mut(id) {
            account.is_cancelled = true;
        }
    }

    /// Returns all approved orders.
    pub fn orders(&self) -> impl Iterator<Item = &Order> {
        self.accounts.values().map(|account| &account.order)
    }

    /// Records a write to a database key.
    pub fn written(&mut self, key: &str, value: &Value) {
        let bytes = value.as_array().into_iter().flatten();
        let bytes: Vec<u8> = bytes.filter_map(|it| Some(it.as_u64()? as u8)).collect();
        if let Some(id) = key.strip_prefix(KEY_PREFIX)
            && let Some(account) = self.accounts.get_mut(id)
            && let Ok(record) = Record::from_bytes(&bytes)
        {
            account.is_decided |= matches!(record.state, State::Committed { .. });
        }
    }

    /// Records a commit of payment, fulfilment or orders.
    ///
    /// # Errors
    /// The commit happened out of order.
    pub fn committed(&mut self, committed: &CommittedEntry<'_>) -> Result<(), String> {
        let Some((
            _,
            Request {
                function,
                arguments,
                ..
            },
        )) = committed.request
        else {
            return Ok(());
        };
        let id = arguments[0].as_str().unwrap_or_default();
        let Some(account) = self.accounts.get_mut(id) else {
            return Ok(());
        };
        let must = |is_so: bool, what: &str| match is_so {
            true => Ok(()),
            false => Err(format!("order {id} {what}")),
        };
        let Some(ok) = committed.result.get("ok") else {
            let is_evicted = account.is_paid && committed.result["err"] == "not-paid";
            return must(
                !is_evicted || account.is_settled(),
                "is paid but not shipped, and payment has evicted it",
            );
        };
        match (committed.service, function.as_str()) {
            ("payment", "commit") => {
                must(
                    account.is_decided,
                    "is charged before the decision to execute it",
                )?;
                account.is_paid = true;
            }
            ("payment", "refund") => account.is_refunded = true,
            ("fulfilment", "ship-pinned") if !ok.is_null() => {
                must(account.is_paid, "is shipped before it is paid for")?;
                must(!account.is_refunded, "is shipped after it was refunded")?;
                let parcel = &ok["tracking-number"];
                must(
                    account.parcel.get_or_insert_with(|| parcel.clone()) == parcel,
                    "is shipped twice",
                )?;
            }
            ("orders", "advance") => {
                let (status, attempt) = (&arguments[1], arguments[2].as_u64().unwrap_or_default());
                must(
                    status != "completed" || account.parcel.is_some(),
                    "is completed, but was not shipped",
                )?;
                let is_newer = |(latest, end): &(u64, Value)| {
                    attempt >= *latest && end["status"] != "completed"
                };
                if status != "processing" && account.end.as_ref().is_none_or(is_newer) {
                    account.end =
                        Some((attempt, json!({ "status": status, "reason": arguments[3] })));
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Checks that no order was charged twice, even if some orders are unfinished.
    ///
    /// # Errors
    /// The number of charges differs from the number of charged orders.
    pub fn check_charges(&self, look: &mut dyn Inspector) -> Result<(), String> {
        let totals = ask(look, "payment", "totals", json!([]))?;
        let paid = self.accounts.values().filter(|it| it.is_paid).count();
        match totals["committed"] == paid {
            true => Ok(()),
            false => Err(format!(
                "{paid} orders were charged, but payment has {totals}"
            )),
        }
    }

    /// Checks the final state: every order has one outcome, and payments, parcels and stock agree.
    /// `stock` is the initial number of copies of each book.
    ///
    /// # Errors
    /// Describes the violated invariant.
    pub fn settled(
        &self,
        look: &mut dyn Inspector,
        stock: &BTreeMap<String, u64>,
    ) -> Result<(), String> {
        let mut sums = Sums::default();
        let mut sold: BTreeMap<String, u64> = BTreeMap::new();
        for (id, account) in &self.accounts {
            let mut about =
                |service: &str, function: &str| ask(look, service, function, json!([id]));
            let order = about("orders", "get")?;
            let last = order["history"]
                .as_array()
                .and_then(|changes| changes.last());
            // Finished orders, their payments and their parcels may have been evicted.
            let told = account.end.as_ref().map(|(_, end)| end);
            let last = last.or(told).cloned().unwrap_or_default();
            let charge = about("payment", "get")?;
            let parcel = about("fulfilment", "track")?;
            let queued = about("order-queue", "find")?;
            let violation = |what: &str| {
                Err(format!(
                    "in the final state, order {id} {what}: {last}, payment {charge}, parcel {parcel}, queue {queued}"
                ))
            };
            let is_paid = account.is_paid && !account.is_refunded;
            let is_dead = queued["state"].get("dead").is_some();
            if charge["state"] == "prepared" {
                return violation("still has a prepared payment");
            }
            if is_paid != account.parcel.is_some() {
                return violation("is paid but not shipped, or shipped but not paid");
            }
            match last["status"].as_str() {
                Some("completed") => {
                    let amount_cents = account.order.amount_cents().unwrap_or_default();
                    if !is_paid || (!charge.is_null() && charge["amount-cents"] != amount_cents) {
                        return violation("is completed, but not paid correctly");
                    }
                    if account.is_cancelled {
                        return violation("is completed, but its cancellation was confirmed");
                    }
                    if !queued.is_null() {
                        return violation("is completed, but still in the queue");
                    }
                    sums.completed += 1;
                    sums.completed_cents += amount_cents;
                    for item in &account.order.items {
                        let book = catalogue::find(&item.name).map_or("", |book| book.id);
                        *sold.entry(book.to_owned()).or_default() +=
                            u64::from(item.quantity.unsigned_abs());
                    }
                }
                Some("failed") if is_paid => return violation("has failed, but is paid"),
                // An order that used all its attempts remains as a dead letter for inspection.
                Some("failed") if !queued.is_null() && !is_dead => {
                    return violation("has failed, but is still in the queue");
                }
                Some("failed") if last["reason"].is_null() => {
                    return violation("has failed without a reason");
                }
                Some("failed") => {}
                _ if is_paid || !is_dead => {
                    return violation("is neither finished nor a dead letter");
                }
                _ => {}
            }
        }
        payments(look, sums)?;
        books(look, stock, &sold)
    }
}

/// Queries a service and returns the payload of its `ok`.
fn ask(
    look: &mut dyn Inspector,
    service: &str,
    function: &str,
    arguments: Value,
) -> Result<Value, String> {
    let interface = format!("bookshop:shop/{service}");
    let answer = look.ask(service, &interface, function, arguments);
    let answer = answer.map_err(|error| format!("{service}.{function}: {error}"))?;
    let ok = answer.get("ok").cloned();
    ok.ok_or_else(|| format!("{service}.{function}: {answer}"))
}

fn payments(look: &mut dyn Inspector, sums: Sums) -> Result<(), String> {
    let totals = ask(look, "payment", "totals", json!([]))?;
    let number = |name: &str| totals[name].as_u64().unwrap_or_default();
    let kept = (
        number("committed") - number("refunded"),
        number("committed-cents") - number("refunded-cents"),
    );
    if kept != (sums.completed, sums.completed_cents) || number("prepared") != 0 {
        return Err(format!(
            "in the final state, the shop was paid {totals}, but completed {sums:?}"
        ));
    }
    Ok(())
}

fn books(
    look: &mut dyn Inspector,
    stock: &BTreeMap<String, u64>,
    sold: &BTreeMap<String, u64>,
) -> Result<(), String> {
    let page = ask(
        look,
        "database",
        "scan",
        json!([{ "prefix": "" }, null, 1_000, false]),
    )?;
    let mut left = BTreeMap::new();
    for entry in page["entries"].as_array().into_iter().flatten() {
        let key = entry["key"].as_str().unwrap_or_default();
        let Some(book) = key.strip_prefix("stock/") else {
            if key.starts_with("reservation/") || key.starts_with(KEY_PREFIX) {
                return Err(format!("in the final state, {key} still exists"));
            }
            continue;
        };
        let bytes: Vec<u8> = serde_json::from_value(entry["value"].clone()).unwrap_or_default();
        let number = bytes.try_into().map(u64::from_le_bytes);
        left.insert(
            book.to_owned(),
            number.map_err(|_| format!("{key} is not a number"))?,
        );
    }
    for (book, copies) in left {
        let before = stock.get(&book).copied();
        let before = before
            .or_else(|| Some(catalogue::find(&book)?.stock.into()))
            .unwrap_or_default();
        let sold = sold.get(&book).copied().unwrap_or_default();
        if copies + sold != before {
            return Err(format!(
                "in the final state, {book} has {copies} copies left and {sold} sold, but started with {before}"
            ));
        }
    }
    Ok(())
}
