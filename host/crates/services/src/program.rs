//! One run of a program, which is a component that exports `wasi:cli/run`. Daemons are programs
//! that a host runs.

use crate::instance;
use crate::version::Version;
use bookshop_call::call_error::CallError;
use bookshop_runtime::imports::{HasCallState, StoreData};
use bookshop_runtime::limits::CpuMeter;
use wasmtime::Store;
use wasmtime_wasi::I32Exit;

/// How a program ended.
#[derive(Debug)]
pub enum ProgramExit {
    /// `run` returned, with or without an error.
    Returned(Result<(), ()>),
    /// The guest called `exit` with this code.
    Exited(i32),
    /// The guest was terminated.
    Failed(CallError),
}

/// Runs the `wasi:cli/run` export of `version` in `store`. Dropping the future terminates it
/// immediately.
pub async fn run(version: &Version, store: &mut Store<StoreData>, meter: &CpuMeter) -> ProgramExit {
    let ran = async {
        let instance = version.pre.instantiate_async(&mut *store).await?;
        let index = version.run.ok_or_else(|| {
            wasmtime::format_err!("it does not export wasi:cli/run, which a program requires")
        })?;
        let run = instance.get_typed_func::<(), (Result<(), ()>,)>(&mut *store, index)?;
        let (result,) = run.call_async(&mut *store, ()).await?;
        Ok::<_, wasmtime::Error>(result)
    };
    match ran.await {
        Ok(result) => ProgramExit::Returned(result),
        Err(error) => match error.downcast_ref::<I32Exit>() {
            Some(I32Exit(code)) => ProgramExit::Exited(*code),
            None => ProgramExit::Failed(instance::explain(&error, store.data().state(), meter)),
        },
    }
}
