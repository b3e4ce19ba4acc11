//! Queries across all slices of a service. They run once per slice, on a host that has all of the
//! service's replicas, and their results are joined.

use super::Router;
use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::Invocation;
use bookshop_services::Slot;
use bookshop_services::version::Version;
use bookshop_types::slice::Slice;
use bookshop_values::partition;
use bookshop_values::payload::{Payload, values_bytes};
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

/// Maximum slices that one query reads concurrently. Each takes one of the service's slots, which
/// other calls also need.
const AT_ONCE_MAX: usize = 8;

type QueryFuture<'a> = Pin<Box<dyn Future<Output = Result<Payload, CallError>> + Send + 'a>>;

impl Router {
    /// Runs a query on all slices.
    pub(super) async fn across(
        self: Arc<Self>,
        slot: &Slot,
        version: Arc<Version>,
        mut invocation: Invocation,
        started: Duration,
    ) -> Result<Payload, CallError> {
        // The query makes different nested calls in each slice, so they cannot share a key.
        invocation.envelope.idempotency_key = None;
        let Payload::Values(arguments) = &invocation.arguments else {
            return Err(super::not_an_argument(slot));
        };
        let ask = |slice: &Slice| -> QueryFuture<'_> {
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
                        "the results of all partitions take at least {bytes} bytes, but its limit is {bytes_max}; raise limits.result"
                    ),
                });
            }
        }
        Ok(Payload::Values(partition::join(answers)))
    }
}

/// Awaits all results in order. The first failure is returned and cancels the rest.
async fn all(mut asking: Vec<QueryFuture<'_>>) -> Result<Vec<Payload>, CallError> {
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
