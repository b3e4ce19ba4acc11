//! `bookshop:platform/lifecycle`: notifies a daemon that its host wants it to stop.

use crate::imports::capability::{Capability, Link};
use crate::imports::{HasCallState, StoreData};
use tokio::sync::watch;
use wasmtime::component::types::ComponentFunc;
use wasmtime::component::{Accessor, LinkerInstance};

pub(super) const CAPABILITY: Capability = Capability {
    interfaces: &["bookshop:platform/lifecycle"],
    link: Link::PerImport(define),
    ..Capability::DEFAULT
};

const STOPPING: &str = "stopping";
const IS_STOPPING: &str = "is-stopping";

/// Defines `function` with the type that the guest imports. An unknown function stays undefined, so
/// that wasmtime rejects it.
///
/// # Errors
/// Fails only on a host bug: the function was defined twice.
fn define(
    linker: &mut LinkerInstance<'_, StoreData>,
    function: &str,
    ty: &ComponentFunc,
) -> wasmtime::Result<()> {
    match (function, ty.async_()) {
        (STOPPING, true) => {
            linker.func_wrap_concurrent(function, |accessor: &Accessor<StoreData>, (): ()| {
                Box::pin(async move {
                    let signal =
                        accessor.with(|mut access| access.data_mut().state_mut().lifecycle.clone());
                    stopping(signal).await;
                    Ok(())
                })
            })
        }
        (STOPPING, false) => linker.func_wrap_async(function, |store, (): ()| {
            let signal = store.data().state().lifecycle.clone();
            Box::new(async move {
                stopping(signal).await;
                Ok(())
            })
        }),
        (IS_STOPPING, _) => linker.func_wrap(function, |store, (): ()| {
            let signal = store.data().state().lifecycle.as_ref();
            Ok((signal.is_some_and(|signal| *signal.borrow()),))
        }),
        (_, _) => Ok(()),
    }
}

/// Waits for the stop signal. Never returns if `signal` is `None`.
pub(super) async fn stopping(signal: Option<watch::Receiver<bool>>) {
    if let Some(mut signal) = signal {
        // A closed channel means that the daemon's owner is gone.
        let _ = signal.wait_for(|stopping| *stopping).await;
    } else {
        std::future::pending().await
    }
}
