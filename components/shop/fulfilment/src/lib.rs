//! Ships paid orders with a simulated courier.
//!
//! Called through `bookshop:shop/fulfilment` by order executors and by clients that track parcels.
//! All state is in the host's storage and is bounded in size. The host's timers advance the
//! parcels.

#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
mod courier;
mod depot;
mod form;
mod postage;
mod refusal;

use bindings::bookshop::platform::context;
use bindings::bookshop::shop::shipping_rates::Postage;
use bindings::exports::bookshop::platform::{outbox_handler, timer_handler};
use bindings::exports::bookshop::shop::fulfilment::{Guest, Shipment, ShippingError, State};
use bindings::wasi::config::store as config;
use bindings::wasi::logging::logging::{Level, log};
use checkout::bindings::bookshop::platform::call_error::CallError;
use checkout::bindings::bookshop::shop::types::{Item, ShippingMethod};
use courier::Courier;
use depot::Depot;
use keys::{HostTimers, Storage};
use refusal::{check_items, check_order_id, unreadable};

/// The component.
pub struct Fulfilment;

impl Guest for Fulfilment {
    async fn ship(
        order_id: String,
        items: Vec<Item>,
        shipping_method: ShippingMethod,
    ) -> Result<Shipment, ShippingError> {
        let (courier, is_new) = admit(&order_id, &items)?;
        let shipment = open().ship(&courier, &order_id, shipping_method)?;
        if is_new {
            postage::ask(&order_id, &items, shipping_method);
        }
        Ok(shipment)
    }

    async fn ship_pinned(
        order_id: String,
        items: Vec<Item>,
        shipping_method: ShippingMethod,
        revision: u64,
    ) -> Result<Option<Shipment>, ShippingError> {
        let (courier, is_new) = admit(&order_id, &items)?;
        let shipment = open().ship_pinned(&courier, &order_id, shipping_method, revision)?;
        if is_new && shipment.is_some() {
            postage::ask(&order_id, &items, shipping_method);
        }
        Ok(shipment)
    }

    async fn unpin(order_id: String, revision: u64) -> Result<(), CallError> {
        check_order_id(&order_id)?;
        open().unpin(&order_id, revision).map_err(unreadable)
    }

    async fn track(order_id: String) -> Result<Option<Shipment>, CallError> {
        check_order_id(&order_id)?;
        open().track(&order_id).map_err(unreadable)
    }

    async fn cost(order_id: String) -> Result<Option<Postage>, CallError> {
        check_order_id(&order_id)?;
        open().cost(&order_id).map_err(unreadable)
    }
}

impl outbox_handler::Guest for Fulfilment {
    /// Traps if the parcel is unreadable, so that the host retries the call once a version that can
    /// read it is running.
    fn on_reply(order_id: String, reply: Result<String, CallError>) {
        let noted = match postage::answer(reply) {
            Ok(postage) => open().note_cost(&order_id, postage),
            Err(reason) => {
                let message = format!("order {order_id}: the shipping cost is unknown: {reason}");
                log(Level::Warn, "fulfilment", &message);
                return;
            }
        };
        if let Err(error) = noted {
            panic!(
                "order {order_id}: {}",
                checkout::InWords(&unreadable(error))
            );
        }
    }
}

impl timer_handler::Guest for Fulfilment {
    /// Traps on failure, so that the host retries the timer once an operator has fixed the cause.
    fn on_timer(order_id: String, _payload: Vec<u8>) {
        let courier = courier().unwrap_or_else(|error| panic!("{error}"));
        match open().move_on(&courier, &order_id) {
            Ok(Some(State::Delivered)) => {
                let message = format!("order {order_id}: delivered by the simulated courier");
                log(Level::Info, "fulfilment", &message);
            }
            Ok(_) => {}
            Err(error) => panic!(
                "order {order_id}: {}",
                checkout::InWords(&unreadable(error))
            ),
        }
    }
}

/// Checks the arguments of a shipment. Returns the courier, and whether the order has no parcel
/// yet.
fn admit(order_id: &str, items: &[Item]) -> Result<(Courier, bool), ShippingError> {
    check_order_id(order_id)?;
    check_items(items)?;
    let courier = courier().map_err(ShippingError::Misconfigured)?;
    Ok((courier, open().track(order_id)?.is_none()))
}

fn open() -> Depot<'static, Storage, HostTimers> {
    Depot::open(&Storage, &HostTimers, context::now_ms())
}

fn courier() -> Result<Courier, String> {
    // Treat a failed read like an empty configuration.
    Courier::read(&config::get_all().unwrap_or_default())
}
