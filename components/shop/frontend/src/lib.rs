//! The shop's HTTP interface. Translates requests into service calls and their results into
//! responses, and serves the shop page.
//!
//! Called by the host for every HTTP request through `wasi:http/incoming-handler`. Rejects
//! malformed requests, but does not decide whether an order is acceptable: a rejected order is a
//! normal response, not an error.

mod account;
mod answer;
#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
mod books;
mod checkout;
mod customers;
mod events;
mod http;
mod idempotency;
mod json;
mod known;
mod order;
mod order_id;
mod orders;
mod page;
mod purchases;
mod record;
mod refusal;
mod reply;
mod retry;
mod route;
mod session;
mod shipment;
mod timestamp;
mod watch;

use answer::Answer;
use bindings::bookshop::shop::inventory;
use bindings::exports::wasi::http::incoming_handler::{Guest, IncomingRequest, ResponseOutparam};
use record::Record;
use refusal::Refusal;
use reply::Reply;
use route::Route;
use watch::Watch;

/// The component.
pub struct Frontend;

impl Guest for Frontend {
    fn handle(request: IncomingRequest, out: ResponseOutparam) {
        let method = http::method(&request);
        let response = respond(&request, &method).unwrap_or_else(|refusal| {
            let reply = Reply::from(refusal);
            Response::Whole(reply)
        });
        match response {
            Response::Whole(reply) if method == "HEAD" => http::send(&reply.without_body(), out),
            Response::Whole(reply) => http::send(&reply, out),
            Response::Live(_) if method == "HEAD" => http::send(&Reply::events(), out),
            Response::Live(watch) => {
                let stream = http::Stream::begin(&Reply::events(), out);
                if watch.run(&stream).is_ok() {
                    stream.end();
                }
            }
        }
    }
}

/// The response to a request.
enum Response {
    /// A complete response.
    Whole(Reply),
    /// A stream of an order's updates.
    Live(Box<Watch>),
}

fn respond(request: &IncomingRequest, method: &str) -> Result<Response, Refusal> {
    let headers = &|name: &str| http::header(request, name);
    let path = request.path_with_query().unwrap_or_default();
    // Normalizes an order ID and checks that the request may access that order.
    let own = |id: &str| {
        let id = id.to_ascii_lowercase();
        customers::check_access(headers, &id).map(|()| id)
    };
    let reply = match route::find(method, &path)? {
        Route::File(file) => page::reply(file),
        Route::Books => books::reply(inventory::levels().ok().as_deref()),
        Route::Order(id) => Reply::json(200, &Record::from(&orders::known(&own(id)?)?)),
        Route::Events(_) if events::is_over(headers) => Reply::done(),
        Route::Events(id) => {
            return Watch::begin(&own(id)?).map(|watch| Response::Live(watch.into()));
        }
        Route::Cancel(id) => Reply::json(200, &Record::from(&orders::cancel(&own(id)?)?)),
        Route::Checkout => {
            let decision = checkout::decide(&http::read(request)?, headers)?;
            Reply::json(200, &Answer::from(&decision))
        }
        Route::Register => customers::register(&http::read(request)?, headers)?,
        Route::LogIn => customers::log_in(&http::read(request)?, headers)?,
        Route::LogOut => customers::log_out(headers)?,
        Route::Me => customers::me(headers)?,
        Route::MyOrders { before } => customers::my_orders(headers, before)?,
        Route::Preflight { methods } => Reply::preflight(methods),
    };
    Ok(Response::Whole(reply))
}
