//! Request routing by method and path.

use crate::order_id;
use crate::page::{self, File};
use crate::refusal::Refusal;

/// An operation of this API.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Route<'a> {
    /// Serve a file of the shop page, or the API description.
    File(&'static File),
    /// List the books.
    Books,
    /// Return the state of the order with this ID.
    Order(&'a str),
    /// Stream the order's state, initially and after every change.
    Events(&'a str),
    /// Cancel the order with this ID.
    Cancel(&'a str),
    /// Check out an order.
    Checkout,
    /// Create an account.
    Register,
    /// Start a session.
    LogIn,
    /// End the session.
    LogOut,
    /// Return the logged-in customer.
    Me,
    /// List the logged-in customer's orders.
    MyOrders {
        /// The raw cursor from the query. Without one, the list starts at the newest order.
        before: Option<&'a str>,
    },
    /// Respond to a CORS preflight request.
    Preflight {
        /// The path's methods, formatted for `Allow`.
        methods: &'static str,
    },
}

/// Method sets, formatted for `Allow`.
const READ: &str = "GET, HEAD, OPTIONS";
const SEND: &str = "POST, OPTIONS";
const SEND_AND_DELETE: &str = "POST, DELETE, OPTIONS";

/// Returns the route for `method` and `path_with_query`.
///
/// # Errors
/// - [`Refusal::NotFound`]: there is no such path.
/// - [`Refusal::UnknownOrder`]: the path has a malformed order ID.
/// - [`Refusal::MethodNotAllowed`]: the path does not support the method.
pub fn find<'a>(method: &str, path_with_query: &'a str) -> Result<Route<'a>, Refusal> {
    let (path, query) = path_with_query
        .split_once('?')
        .unwrap_or((path_with_query, ""));
    let (route, methods) = match path {
        "/checkout" => (Route::Checkout, SEND),
        "/users" => (Route::Register, SEND),
        "/sessions" if method == "DELETE" => (Route::LogOut, SEND_AND_DELETE),
        "/sessions" => (Route::LogIn, SEND_AND_DELETE),
        path => match path.strip_prefix("/orders/") {
            Some(rest) => of_order(rest)?,
            None => (to_read(path, query)?, READ),
        },
    };
    match (method, route) {
        ("OPTIONS", _) => Ok(Route::Preflight { methods }),
        (method, _) if !methods.split(", ").any(|own| own == method) => {
            Err(Refusal::MethodNotAllowed { methods })
        }
        (_, Route::Order(id) | Route::Events(id) | Route::Cancel(id))
            if !order_id::is_possible(id) =>
        {
            Err(Refusal::UnknownOrder)
        }
        (_, route) => Ok(route),
    }
}

/// Routes the part of the path after `/orders/`.
fn of_order(rest: &str) -> Result<(Route<'_>, &'static str), Refusal> {
    match rest.split_once('/') {
        None if !rest.is_empty() => Ok((Route::Order(rest), READ)),
        Some((id, "events")) if !id.is_empty() => Ok((Route::Events(id), READ)),
        Some((id, "cancel")) if !id.is_empty() => Ok((Route::Cancel(id), SEND)),
        None | Some(_) => Err(Refusal::NotFound),
    }
}

/// Routes a read-only path.
fn to_read<'a>(path: &str, query: &'a str) -> Result<Route<'a>, Refusal> {
    match path {
        "/books" => Ok(Route::Books),
        "/me" => Ok(Route::Me),
        "/me/orders" => Ok(Route::MyOrders {
            before: query
                .split('&')
                .find_map(|pair| pair.strip_prefix("before=")),
        }),
        path => page::find(path).map(Route::File).ok_or(Refusal::NotFound),
    }
}

#[cfg(test)]
mod tests;
