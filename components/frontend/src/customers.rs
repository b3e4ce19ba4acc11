//! Customers with an account: asks `accounts` who they are, and notes what they buy.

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

/// Orders in one answer.
const PURCHASES: u32 = 20;

/// Makes an account and logs it in.
///
/// # Errors
/// What was typed is not acceptable, or `accounts` did not answer.
pub fn register(body: &[u8], headers: Headers) -> Result<Reply, Refusal> {
    let form = account::parse(body)?;
    let session = accounts::register(&form.name, &form.contact, &form.password)?;
    Ok(logged_in(&session, headers))
}

/// Begins a session.
///
/// # Errors
/// As [`register`].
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
/// `accounts` did not answer.
pub fn log_out(headers: Headers) -> Result<Reply, Refusal> {
    if let Some(token) = session::token(headers) {
        accounts::log_out(&token)?;
    }
    Ok(session::forget(Reply::done(), headers))
}

/// Tells whose session it is.
///
/// # Errors
/// Nobody is logged in, or `accounts` did not answer.
pub fn me(headers: Headers) -> Result<Reply, Refusal> {
    let account = who(headers)?;
    Ok(Reply::json(200, &Person::from(&account)))
}

/// Lists the orders of whose session it is.
///
/// # Errors
/// Nobody is logged in, `before` is no place in the list, or `accounts` or `orders` did not answer.
pub fn my_orders(headers: Headers, before: Option<&str>) -> Result<Reply, Refusal> {
    let before = purchases::place(before)?;
    let page = accounts::purchases(&token(headers)?, before.as_deref(), PURCHASES)?;
    let mut records = Vec::with_capacity(page.order_ids.len());
    for id in &page.order_ids {
        let record = orders::get(id).map_err(|error| Refusal::of_call("orders", error))?;
        // One that was never decided, or is no longer kept, has nothing to show.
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

/// Lets a request at an order if it is a guest's, or if the session is that of its owner.
///
/// # Errors
/// [`Refusal::UnknownOrder`], so that others do not learn that the order exists; or `accounts` did not answer.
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

/// The account that a checkout is for. Whatever is in the way, the order goes on as a guest's.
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

/// Notes an order that is about to be decided in the account of whose session it is. Whatever is in the way, the order goes on without it.
pub fn note(headers: Headers, order_id: &str) {
    let Some(token) = session::token(headers) else {
        return;
    };
    let added = retry::once(|| accounts::add_purchase(&token, order_id), failure);
    if let Err(AccountError::Call(error)) = added {
        let refusal = Refusal::of_call("accounts", error);
        let line = format!("order {order_id} is not in its customer's account: {refusal}");
        log(Level::Warn, "checkout", &line);
    }
}
