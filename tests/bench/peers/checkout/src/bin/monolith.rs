//! The same checkout in one process, using function calls. Argument: this process's address.

use anyhow::Result;
use axum::routing::post;
use axum::{Json, Router};
use checkout_peer::proto::{Decision, Order};
use checkout_peer::{logic, order_id, serve};

fn main() -> Result<()> {
    serve::run(async { serve::http(Router::new().route("/checkout", post(checkout))).await })
}

async fn checkout(Json(mut order): Json<Order>) -> Json<Decision> {
    order.order_id = order_id::new_order_id();
    let (verified, fraud, books) = (
        logic::verify(&order),
        logic::check_fraud(&order),
        logic::suggest(&order),
    );
    Json(logic::decide(order.order_id, verified, fraud, books))
}
