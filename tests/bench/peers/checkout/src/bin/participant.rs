//! One of the three services of the event-based checkout. It holds an order's data and clock from
//! `init` to `clear`.
//!
//! Argument: this process's address. The `PLACE` variable is its index in the vector clock.

use std::collections::HashMap;
use std::sync::Mutex;

use anyhow::{Context, Result};
use checkout_peer::proto::participant_server::{Participant, ParticipantServer};
use checkout_peer::proto::{Event, Order, Outcome};
use checkout_peer::{clock, logic, serve};
use tonic::transport::Server;
use tonic::{Request, Response, Status};

struct Service {
    place: usize,
    orders: Mutex<HashMap<String, (Order, Vec<u32>)>>,
}

fn main() -> Result<()> {
    let place = std::env::var("PLACE")
        .context("PLACE is missing")?
        .parse()?;
    let service = Service {
        place,
        orders: Mutex::new(HashMap::new()),
    };
    serve::run(serve::grpc(
        Server::builder().add_service(ParticipantServer::new(service)),
    ))
}

#[tonic::async_trait]
impl Participant for Service {
    async fn on(&self, request: Request<Event>) -> Result<Response<Outcome>, Status> {
        let event = request.into_inner();
        let mut orders = self.orders.lock().expect("lock is not poisoned");
        if let Some(order) = event.order {
            orders.insert(event.order_id.clone(), (order, Vec::new()));
        }
        let (order, clock) = orders
            .get_mut(&event.order_id)
            .ok_or_else(|| Status::not_found("UNKNOWN_ORDER"))?;
        clock::merge(clock, &event.clock);
        clock[self.place] += 1;
        let mut outcome = Outcome {
            clock: clock.clone(),
            ..Outcome::default()
        };
        let done = match event.name.as_str() {
            "verify-items" => logic::verify_items(order),
            "verify-user" => logic::verify_user(order),
            "verify-card" => logic::verify_card(order),
            "check-user-fraud" => logic::check_user_fraud(order),
            "check-card-fraud" => logic::check_card_fraud(order),
            "suggest" => {
                outcome.books = logic::suggest(order);
                Ok(())
            }
            "clear" => {
                orders.remove(&event.order_id);
                Ok(())
            }
            _ => Ok(()),
        };
        outcome.reason = done.err().unwrap_or_default();
        Ok(Response::new(outcome))
    }
}
