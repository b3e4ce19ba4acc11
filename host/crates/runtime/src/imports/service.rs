//! Calls to other services: each call of an imported function becomes an [`Invocation`].
//!
//! Values are dynamically typed ([`Val`]), so a service can define new interfaces without changes
//! to the host. An `async` import lets the caller continue. A synchronous import suspends the
//! caller's store until the result arrives, which is fine because a store serves only one call.

use crate::imports::capability::Capability;
use crate::imports::{CallState, HasCallState, StoreData};
use bookshop_call::call_error::{CallError, ErrorPlace};
use bookshop_call::dispatch::{CallFuture, CallLocality, Invocation, ServiceId};
use bookshop_call::signature::Signature;
use bookshop_values::payload::Payload;
use std::sync::Arc;
use wasmtime::component::types::ComponentFunc;
use wasmtime::component::{Accessor, LinkerInstance, Val};

/// The error type of calls between services.
pub(super) const CALL_ERROR: Capability = Capability {
    interfaces: &["bookshop:platform/call-error"],
    ..Capability::DEFAULT
};

/// An imported function and the service that exports it.
struct Link {
    callee: ServiceId,
    /// The signature that the caller was built against.
    types: Arc<Signature>,
    /// `interface.function`, for messages and derived keys.
    name: String,
    error_place: ErrorPlace,
}

/// The callee failed and the import's result type cannot carry the error, so the caller traps.
#[derive(Debug, thiserror::Error)]
#[error("call to {function} failed")]
pub struct FailedCall {
    /// The function that was called.
    pub function: String,
    /// The underlying error.
    #[source]
    pub error: CallError,
}

/// Defines one function of an imported interface as a call to `callee`.
///
/// # Errors
/// Fails only on a host bug: the function was defined twice.
pub(crate) fn define(
    linker: &mut LinkerInstance<'_, StoreData>,
    callee: ServiceId,
    types: Arc<Signature>,
    ty: &ComponentFunc,
) -> wasmtime::Result<()> {
    let link = Arc::new(Link {
        callee,
        name: types.name.to_string(),
        error_place: ErrorPlace::of(ty.results().next().as_ref()),
        types,
    });
    let name = link.types.name.function.clone();
    if ty.async_() {
        linker.func_new_concurrent(
            &name,
            move |accessor: &Accessor<StoreData>, _ty, params, results| {
                let link = Arc::clone(&link);
                Box::pin(async move {
                    let answer = accessor
                        .with(|mut access| link.start(access.data_mut().state_mut(), params));
                    link.finish(answer.await, results)
                })
            },
        )
    } else {
        linker.func_new_async(&name, move |mut store, _ty, params, results| {
            let link = Arc::clone(&link);
            Box::new(async move {
                let answer = link.start(store.data_mut().state_mut(), params);
                link.finish(answer.await, results)
            })
        })
    }
}

impl Link {
    fn start(&self, state: &mut CallState, params: &[Val]) -> CallFuture {
        if state.is_command() {
            return Box::pin(std::future::ready(Err(self.refused(state))));
        }
        let envelope = state.next_call(&self.name);
        Arc::clone(&state.dispatch).dispatch(Invocation {
            service: self.callee,
            function: Arc::clone(&self.types.name),
            types: Some(Arc::clone(&self.types)),
            // wasmtime only lends the arguments, and the callee runs on a separate task. This is
            // the only copy that a call makes.
            arguments: Payload::Values(params.to_vec()),
            envelope,
            reach: CallLocality::Cluster,
        })
    }

    /// A command may wait only for its own state, because later commands are queued behind it.
    fn refused(&self, state: &CallState) -> CallError {
        CallError::NotGranted {
            service: state.service.name.to_string(),
            message: format!(
                "a command of a replicated service must not wait for {}; send it through bookshop:platform/outbox, or call it from a query",
                self.name
            ),
        }
    }

    fn finish(
        &self,
        answer: Result<Payload, CallError>,
        results: &mut [Val],
    ) -> wasmtime::Result<()> {
        let error = match answer {
            Ok(Payload::Values(values)) if values.len() == results.len() => {
                for (result, value) in results.iter_mut().zip(values) {
                    *result = value;
                }
                return Ok(());
            }
            Ok(Payload::Values(_) | Payload::Request(_) | Payload::Response(_)) => CallError::Incompatible {
                service: self.name.clone(),
                message: "the number of results differs from the signature that the services were linked with".into(),
            },
            Err(error) => error,
        };
        match (self.error_place.result(&error), results) {
            (Some(value), [result]) => {
                *result = value;
                Ok(())
            }
            (Some(_) | None, _) => Err(FailedCall {
                function: self.name.clone(),
                error,
            }
            .into()),
        }
    }
}
