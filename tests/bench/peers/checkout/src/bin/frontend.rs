//! Translates HTTP and JSON to gRPC. Arguments: this process's address, then the orchestrator's.

use anyhow::Result;
use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::post;
use axum::{Json, Router};
use checkout_peer::proto::orchestrator_client::OrchestratorClient;
use checkout_peer::proto::{Decision, Order};
use checkout_peer::serve;
use tonic::transport::Channel;

fn main() -> Result<()> {
    serve::run(async {
        let orchestrator = OrchestratorClient::new(serve::channel(1)?);
        serve::http(
            Router::new()
                .route("/checkout", post(checkout))
                .with_state(orchestrator),
        )
        .await
    })
}

async fn checkout(
    State(mut orchestrator): State<OrchestratorClient<Channel>>,
    Json(order): Json<Order>,
) -> Result<Json<Decision>, StatusCode> {
    let decision = orchestrator
        .checkout(order)
        .await
        .map_err(|_| StatusCode::SERVICE_UNAVAILABLE)?;
    Ok(Json(decision.into_inner()))
}
