//! Queries that ask all slices of a service: they run where all of its replicas are, once for each slice, and their answers are joined.

use super::Router;
use crate::call::call_error::CallError;
use crate::call::dispatch::Invocation;
use crate::services::Slot;
use crate::services::version::Version;
use crate::values::partition::{self, Slice};
use crate::values::payload::{Payload, values_bytes};
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

/// Slices that one query asks at once: each takes a place of the service, and other calls want some too.
const AT_ONCE_MAX: usize = 8;

type Asking<'a> = Pin<Box<dyn Future<Output = Result<Payload, CallError>> + Send + 'a>>;

impl Router {
    /// Asks all slices.
    pub(super) async fn across(
        self: Arc<Self>,
        slot: &Slot,
        version: Arc<Version>,
        mut invocation: Invocation,
        started: Duration,
    ) -> Result<Payload, CallError> {
        // What it calls in one slice is not what it calls in another.
        invocation.envelope.idempotency_key = None;
        let Payload::Values(arguments) = &invocation.arguments else {
            return Err(super::not_an_argument(slot));
        };
        let ask = |slice: &Slice| -> Asking<'_> {
            let invocation = Invocation {
                service: invocation.service,
                function: Arc::clone(&invocation.function),
                types: invocation.types.clone(),
                arguments: Payload::Values(arguments.clone()),
                envelope: invocation.envelope.clone(),
                reach: invocation.reach,
            };
            let version = Arc::clone(&version);
            Box::pin(Arc::clone(&self).query(slot, version, Some(*slice), invocation, started))
        };
        let (mut answers, mut bytes) = (Vec::new(), 0);
        let bytes_max = slot.service.config.limits.result_bytes;
        for slices in Slice::all().collect::<Vec<_>>().chunks(AT_ONCE_MAX) {
            for answer in all(slices.iter().map(ask).collect()).await? {
                let Payload::Values(values) = answer else {
                    return Err(super::not_an_argument(slot));
                };
                bytes += values_bytes(&values) as u64;
                answers.push(values);
            }
            if bytes > bytes_max {
                return Err(CallError::Incompatible {
                    service: slot.service.name.to_string(),
                    message: format!(
                        "the answers of all partitions take at least {bytes} bytes, its limit is {bytes_max}; raise limits.result"
                    ),
                });
            }
        }
        Ok(Payload::Values(partition::join(answers)))
    }
}

/// What all answer, in their order, or the first failure, with which the others end.
async fn all(mut asking: Vec<Asking<'_>>) -> Result<Vec<Payload>, CallError> {
    let mut answers: Vec<Option<Payload>> = asking.iter().map(|_| None).collect();
    std::future::poll_fn(|context| {
        let mut is_pending = false;
        for (asked, answer) in asking.iter_mut().zip(&mut answers) {
            if answer.is_some() {
                continue;
            }
            match asked.as_mut().poll(context) {
                Poll::Ready(Ok(payload)) => *answer = Some(payload),
                Poll::Ready(Err(error)) => return Poll::Ready(Err(error)),
                Poll::Pending => is_pending = true,
            }
        }
        match is_pending {
            true => Poll::Pending,
            false => Poll::Ready(Ok(())),
        }
    })
    .await?;
    Ok(answers.into_iter().flatten().collect())
}
