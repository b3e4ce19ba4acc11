//! Checks orders for signs of fraud.
//!
//! Called by the orchestrator through `bookshop:shop/fraud-detection`. Logs each rejection, but
//! never any card data. The `checkout` library stores the order between events and enforces their
//! order. Three packages share this source: `fraud-detection-v2` uses another model,
//! `fraud-detection-v3` adds a deliberate bug, and `fraud-detection-v4` has another interface.

#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
#[cfg_attr(
    feature = "version-4",
    path = "../../fraud-detection-v4/src/bindings.rs"
)]
mod bindings;
mod card;
mod email;
#[cfg(feature = "version-3")]
mod flaw;
mod judgement;
pub mod model;
mod reason;
mod subject;
mod velocity;

use bindings::bookshop::platform::context;
use bindings::exports::bookshop::shop::fraud_detection::{Guest, Judgement};
use bindings::wasi::config::store as config;
use bindings::wasi::logging::logging::{Level, log};
use checkout::Service;
use checkout::bindings::bookshop::platform::call_error::CallError;
use checkout::bindings::bookshop::shop::types::{
    ClearError, Event, EventError, Order, Progress, Step, VectorClock, Verdict,
};
use checkout::store::Scratch;
use checkout::telemetry;
use subject::{Circumstances, Subject};

/// The component.
pub struct FraudDetection;

impl Guest for FraudDetection {
    async fn init(order: Order, progress: Progress) -> Result<VectorClock, CallError> {
        let data = Subject::of(&order).to_bytes();
        checkout::init(&Scratch, SERVICE, &order.id, &progress, &data)
    }

    async fn check_user_fraud(order_id: String, progress: Progress) -> Result<Step, EventError> {
        let event = Event::CheckUserFraud;
        let performed = checkout::perform(&Scratch, event, &order_id, &progress, |data| {
            Ok(judgement::of_user(&Subject::from_bytes(data)?))
        })?;
        if performed.is_new {
            report(&order_id, &performed.answer);
        }
        Ok(Step {
            verdict: performed.answer,
            clock: performed.clock,
        })
    }

    async fn check_card_fraud(
        order_id: String,
        progress: Progress,
    ) -> Result<Judgement, EventError> {
        #[cfg(feature = "version-3")]
        flaw::strike(&order_id);
        let event = Event::CheckCardFraud;
        let threshold = threshold();
        let performed = checkout::perform(&Scratch, event, &order_id, &progress, |data| {
            let subject = Subject::from_bytes(data)?;
            let now_ms = context::now_ms();
            let looking_back = telemetry::begin("recent orders");
            let circumstances = Circumstances {
                hour_utc: (now_ms / 3_600_000 % 24) as u8,
                recent_orders: velocity::count(&Scratch, subject.contact, now_ms),
            };
            drop(looking_back);
            let _scoring = telemetry::begin("score");
            Ok(judgement::of_card::<model::Current>(
                &subject,
                circumstances,
                threshold,
            ))
        })?;
        let (verdict, assessment) = performed.answer;
        #[cfg(feature = "version-4")]
        log(
            Level::Debug,
            "fraud",
            &format!("order {order_id} has the score {}", assessment.score),
        );
        if performed.is_new {
            telemetry::observe("fraud_score_ratio", assessment.score, &[]);
            telemetry::set("fraud_threshold_ratio", threshold, &[]);
            report(&order_id, &verdict);
        }
        Ok(Judgement {
            verdict,
            clock: performed.clock,
            #[cfg(not(feature = "version-4"))]
            assessment,
        })
    }

    async fn clear(order_id: String, final_clock: VectorClock) -> Result<(), ClearError> {
        checkout::clear(&Scratch, SERVICE, &order_id, final_clock)
    }
}

const SERVICE: Service = Service::FraudDetection;

/// Returns the configured `threshold`, the score at which orders are rejected. An invalid value is
/// logged and ignored.
fn threshold() -> f64 {
    // Treat a failed read like a missing value.
    let text = config::get("threshold").ok().flatten();
    model::threshold(text.as_deref()).unwrap_or_else(|error| {
        log(Level::Error, "fraud", &error);
        model::THRESHOLD
    })
}

fn report(order_id: &str, verdict: &Verdict) {
    if let Verdict::Rejected(rejection) = verdict {
        log(
            Level::Warn,
            "fraud",
            &format!("order {order_id} rejected: {}", rejection.code),
        );
    }
}
