//! The orchestrator of the event-based checkout: init on all three services, events a to f in
//! partial order, then clear on all three.
//!
//! Each order takes twelve calls, and its decision is synced to disk before the response.
//! Arguments: this process's address, then those of verification, fraud and suggestions. The
//! `JOURNAL` variable names the decision file.

use std::sync::Mutex;
use std::time::Duration;

use anyhow::Result;
use checkout_peer::journal::Journal;
use checkout_peer::proto::orchestrator_server::{Orchestrator, OrchestratorServer};
use checkout_peer::proto::participant_client::ParticipantClient;
use checkout_peer::proto::{Book, Decision, Event, Order};
use checkout_peer::{clock, logic, order_id, serve};
use prost::Message;
use tonic::transport::{Channel, Server};
use tonic::{Request, Response, Status};

/// The deadline for the whole checkout.
const DEADLINE: Duration = Duration::from_secs(5);

type Client = ParticipantClient<Channel>;

struct Service {
    participants: [Client; 3],
    journal: Journal,
}

/// State shared by the events of one order.
struct Checkout {
    order_id: String,
    clock: Mutex<Vec<u32>>,
}

/// The reason that a checkout ended early: the order was rejected, or a call failed.
enum Stop {
    Rejected(String),
    Failed(Status),
}

fn main() -> Result<()> {
    serve::run(async {
        let service = Service {
            participants: [
                Client::new(serve::channel(1)?),
                Client::new(serve::channel(2)?),
                Client::new(serve::channel(3)?),
            ],
            journal: Journal::start()?,
        };
        serve::grpc(Server::builder().add_service(OrchestratorServer::new(service))).await
    })
}

#[tonic::async_trait]
impl Orchestrator for Service {
    async fn checkout(&self, request: Request<Order>) -> Result<Response<Decision>, Status> {
        let checkout = Checkout {
            order_id: order_id::new_order_id(),
            clock: Mutex::new(vec![0; clock::PLACES]),
        };
        let order = request.into_inner();
        // Never store the card number.
        let kept = Order {
            credit_card: None,
            ..order.clone()
        };
        let mut record = kept.encode_to_vec();
        let events = checkout.run(&self.participants, order);
        let decided = match tokio::time::timeout(DEADLINE, events)
            .await
            .map_err(|_| Status::deadline_exceeded("checkout"))?
        {
            Ok(books) => logic::decide(checkout.order_id, Ok(()), Ok(()), books),
            Err(Stop::Rejected(reason)) => {
                logic::decide(checkout.order_id, Err(reason), Ok(()), Vec::new())
            }
            Err(Stop::Failed(status)) => return Err(status),
        };
        record.extend(decided.encode_to_vec());
        let recorded = self.journal.append(record).await;
        recorded.map_err(|error| Status::unavailable(error.to_string()))?;
        Ok(Response::new(decided))
    }
}

impl Checkout {
    async fn run(
        &self,
        [verification, fraud, suggestions]: &[Client; 3],
        order: Order,
    ) -> Result<Vec<Book>, Stop> {
        let whole = || Some(order.clone());
        tokio::try_join!(
            self.on(verification, "init", whole()),
            self.on(fraud, "init", whole()),
            self.on(suggestions, "init", whole())
        )?;
        let books = self.events(verification, fraud, suggestions).await;
        tokio::try_join!(
            self.on(verification, "clear", None),
            self.on(fraud, "clear", None),
            self.on(suggestions, "clear", None)
        )?;
        books
    }

    async fn events(
        &self,
        verification: &Client,
        fraud: &Client,
        suggestions: &Client,
    ) -> Result<Vec<Book>, Stop> {
        let items_then_card = async {
            self.on(verification, "verify-items", None).await?;
            self.on(verification, "verify-card", None).await
        };
        let user_then_fraud = async {
            self.on(verification, "verify-user", None).await?;
            self.on(fraud, "check-user-fraud", None).await
        };
        tokio::try_join!(items_then_card, user_then_fraud)?;
        self.on(fraud, "check-card-fraud", None).await?;
        self.on(suggestions, "suggest", None).await
    }

    /// Sends one event with the current clock, and merges the clock from the response.
    async fn on(
        &self,
        participant: &Client,
        name: &str,
        order: Option<Order>,
    ) -> Result<Vec<Book>, Stop> {
        let clock = self.tick();
        let event = Event {
            order_id: self.order_id.clone(),
            name: name.into(),
            clock,
            order,
        };
        let outcome = participant
            .clone()
            .on(event)
            .await
            .map_err(Stop::Failed)?
            .into_inner();
        clock::merge(
            &mut self.clock.lock().expect("lock is not poisoned"),
            &outcome.clock,
        );
        if outcome.reason.is_empty() {
            Ok(outcome.books)
        } else {
            Err(Stop::Rejected(outcome.reason))
        }
    }

    fn tick(&self) -> Vec<u32> {
        let mut clock = self.clock.lock().expect("lock is not poisoned");
        clock[clock::ORCHESTRATOR] += 1;
        clock.clone()
    }
}
