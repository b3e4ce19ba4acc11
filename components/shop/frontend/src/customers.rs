//! Customer accounts: authenticates customers through `accounts` and records their purchases.

use crate::account::{self, LoggedIn, Person};
use crate::bindings::bookshop::platform::call_error::CallError;
use crate::bindings::bookshop::shop::accounts::{self, Account, AccountError, Session};
use crate::bindings::bookshop::shop::orders;
use crate::bindings::wasi::logging::logging::{Level, log};
use crate::purchases::{self, Purchase, Purchases};
use crate::refusal::Refusal;
use crate::reply::Reply;
use crate::session::{self, Headers};
use crate::{order_id, retry};

/// Number of orders per response.
const PURCHASES: u32 = 20;

/// Creates an account and logs the customer in.
///
/// # Errors
/// The form is invalid, or `accounts` did not respond.
pub fn register(body: &[u8], headers: Headers) -> Result<Reply, Refusal> {
    let form = account::parse(body)?;
    let session = accounts::register(&form.name, &form.contact, &form.password)?;
    Ok(logged_in(&session, headers))
}

/// Starts a session.
///
/// # Errors
/// See [`register`].
pub fn log_in(body: &[u8], headers: Headers) -> Result<Reply, Refusal> {
    let form = account::parse(body)?;
    let session = match session::earlier_token(headers) {
        Some(earlier) => accounts::log_in_again(&form.contact, &form.password, &earlier)?,
        None => accounts::log_in(&form.contact, &form.password)?,
    };
    Ok(logged_in(&session, headers))
}

fn logged_in(session: &Session, headers: Headers) -> Reply {
    let reply = Reply::json(201, &LoggedIn::from(session));
    session::keep(reply, headers, &session.token)
}

/// Ends the session, if there is one.
///
/// # Errors
/// `accounts` did not respond.
pub fn log_out(headers: Headers) -> Result<Reply, Refusal> {
    if let Some(token) = session::token(headers) {
        accounts::log_out(&token)?;
    }
    Ok(session::forget(Reply::done(), headers))
}

/// Returns the logged-in customer's account.
///
/// # Errors
/// There is no session, or `accounts` did not respond.
pub fn me(headers: Headers) -> Result<Reply, Refusal> {
    let account = who(headers)?;
    Ok(Reply::json(200, &Person::from(&account)))
}

/// Lists the logged-in customer's orders.
///
/// # Errors
/// There is no session, `before` is not a valid cursor, or `accounts` or `orders` did not respond.
pub fn my_orders(headers: Headers, before: Option<&str>) -> Result<Reply, Refusal> {
    let before = purchases::place(before)?;
    let page = accounts::purchases(&token(headers)?, before.as_deref(), PURCHASES)?;
    let mut records = Vec::with_capacity(page.order_ids.len());
    for id in &page.order_ids {
        let record = orders::get(id).map_err(|error| Refusal::of_call("orders", error))?;
        // Skip orders that were never decided or are no longer retained.
        records.extend(record);
    }
    let purchases = Purchases {
        orders: records.iter().map(Purchase::from).collect(),
        next: page.next,
    };
    Ok(Reply::json(200, &purchases))
}

fn token(headers: Headers) -> Result<String, Refusal> {
    session::token(headers).ok_or(Refusal::NoSession)
}

/// Allows access to an order if it is a guest order or the session belongs to its owner.
///
/// # Errors
/// [`Refusal::UnknownOrder`] if access is denied, which hides that the order exists. Also fails if
/// `accounts` did not respond.
pub fn check_access(headers: Headers, order_id: &str) -> Result<(), Refusal> {
    if !order_id::has_owner(order_id) {
        return Ok(());
    }
    match who(headers) {
        Ok(account) if order_id::is_owned_by(order_id, &account) => Ok(()),
        Ok(_) | Err(AccountError::NoSession) => Err(Refusal::UnknownOrder),
        Err(error) => Err(error.into()),
    }
}

/// Returns the account for a checkout. On any failure, the order proceeds as a guest order.
pub fn buyer(headers: Headers) -> Option<Account> {
    let account = who(headers);
    if let Err(AccountError::Call(error)) = &account {
        let refusal = Refusal::of_call("accounts", error.clone());
        log(
            Level::Warn,
            "checkout",
            &format!("an order is placed without its customer's account: {refusal}"),
        );
    }
    account.ok()
}

fn who(headers: Headers) -> Result<Account, AccountError> {
    let token = session::token(headers).ok_or(AccountError::NoSession)?;
    retry::once(|| accounts::who(&token), failure)
}

fn failure(error: &AccountError) -> Option<&CallError> {
    match error {
        AccountError::Call(error) => Some(error),
        _ => None,
    }
}

/// Adds an order that is about to be decided to the logged-in customer's account. On any failure,
/// the order proceeds without this record.
pub fn note(headers: Headers, order_id: &str) {
    let Some(token) = session::token(headers) else {
        return;
    };
    let added = retry::once(|| accounts::add_purchase(&token, order_id), failure);
    if let Err(AccountError::Call(error)) = added {
        let refusal = Refusal::of_call("accounts", error);
        let line = format!("order {order_id} was not added to its customer's account: {refusal}");
        log(Level::Warn, "checkout", &line);
    }
}
