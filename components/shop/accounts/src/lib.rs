//! Manages customer accounts, sessions and purchases.
//!
//! Called by the frontend through `bookshop:shop/accounts`. The service is stateless: all data is
//! in `bookshop:shop/database`, so any instance can serve any customer. Passwords, tokens and
//! values derived from them never appear in logs or errors.

mod address;
#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
mod bounds;
mod customers;
mod database;
mod fields;
mod guesses;
mod password;
mod purchases;
mod record;
mod token;
mod unicode;
mod weak;

use bindings::bookshop::platform::context;
use bindings::exports::bookshop::shop::accounts::{Account, AccountError, Guest, Page, Session};
use bindings::wasi::random::random::get_random_bytes;
use customers::Customers;
use database::Shops;

/// The component.
pub struct Accounts;

impl Guest for Accounts {
    async fn register(
        name: String,
        contact: String,
        password: String,
    ) -> Result<Session, AccountError> {
        let random = (random(), random());
        let customers = customers();
        let registered = customers.register(&name, &contact, &password, random);
        registered.await
    }

    async fn log_in(contact: String, password: String) -> Result<Session, AccountError> {
        customers()
            .log_in(&contact, &password, None, random())
            .await
    }

    async fn log_in_again(
        contact: String,
        password: String,
        earlier_token: String,
    ) -> Result<Session, AccountError> {
        customers()
            .log_in(&contact, &password, Some(&earlier_token), random())
            .await
    }

    async fn log_out(token: String) -> Result<(), AccountError> {
        customers().log_out(&token).await
    }

    async fn who(token: String) -> Result<Account, AccountError> {
        let (_, account) = customers().who(&token).await?;
        Ok(account)
    }

    async fn add_purchase(token: String, order_id: String) -> Result<(), AccountError> {
        if let Some(key) = customers().add_purchase(&token, &order_id).await? {
            // A checkout waits for this function, but not for the pruning. If pruning fails, the
            // next purchase catches up.
            wit_bindgen::spawn_local(async move {
                let _ = customers().forget_oldest(&key).await;
            });
        }
        Ok(())
    }

    async fn purchases(
        token: String,
        before: Option<String>,
        limit: u32,
    ) -> Result<Page, AccountError> {
        let customers = customers();
        customers.purchases(&token, before.as_deref(), limit).await
    }
}

fn customers() -> Customers<Shops> {
    Customers {
        database: Shops,
        now_ms: context::now_ms(),
    }
}

fn random<const BYTES: usize>() -> [u8; BYTES] {
    let bytes = get_random_bytes(BYTES as u64);
    bytes
        .try_into()
        .expect("the host returns the requested number of bytes")
}
