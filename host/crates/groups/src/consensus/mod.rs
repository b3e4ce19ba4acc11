//! The built-in Raft implementation: `components/platform/raft`, compiled once, with one long-lived
//! instance for each group on a host.
//!
//! Replicas use it through [`Consensus`](bookshop_replica::consensus::Consensus), both in
//! production and in simulations. An instance has no clock, randomness or other external input, so
//! its steps are deterministic.

mod bytes;
mod instance;

pub use bytes::component_bytes;
pub use instance::Instance;

use bookshop_replica::consensus::EngineError;
use bookshop_replica::window::Window;
use bookshop_replica::wit::{self, EnginePre};
use bookshop_runtime as component;
use bookshop_runtime::compile::Compiler;
use instance::State;
use std::sync::OnceLock;
use wasmtime::component::{Component, HasSelf, Linker};
use wasmtime::{Config, Engine};

/// Native stack limit for the Raft component. Its separate stack in linear memory has 128 KiB.
const STACK_BYTES: usize = 512 << 10;

/// The compiled Raft component. Cheap to clone.
#[derive(Clone)]
pub struct Engines {
    engine: Engine,
    compiled: EnginePre<State>,
}

impl Engines {
    /// Returns the Raft component. The first call compiles it, which takes about a second.
    ///
    /// # Errors
    /// wasmtime cannot run the component on this machine.
    pub fn new() -> Result<Self, EngineError> {
        Self::made(|engine| Component::new(engine, component_bytes()?))
    }

    /// Returns the Raft component, using compiled code cached on disk across host starts.
    ///
    /// # Errors
    /// wasmtime cannot run the component on this machine, or the code cannot be cached.
    pub fn kept(compiler: &Compiler) -> Result<Self, EngineError> {
        Self::made(|engine| {
            let code = compiler.compiled_own(component_bytes()?, engine)?;
            component::map(engine, &code)
        })
    }

    /// All replicas in a process share one compiled component.
    fn made(
        component: impl FnOnce(&Engine) -> wasmtime::Result<Component>,
    ) -> Result<Self, EngineError> {
        static ENGINES: OnceLock<Result<Engines, EngineError>> = OnceLock::new();
        let make = || link(component).map_err(|error| EngineError(format!("{error:#}")));
        ENGINES.get_or_init(make).clone()
    }

    /// Starts a replica whose log is `window`.
    ///
    /// # Errors
    /// See [`EngineError`].
    pub fn start(
        &self,
        window: Window,
        boot: &wit::Boot,
    ) -> Result<(Instance, wit::Output), EngineError> {
        Instance::start(self.clone(), window, boot)
    }
}

fn link(
    component: impl FnOnce(&Engine) -> wasmtime::Result<Component>,
) -> wasmtime::Result<Engines> {
    let engine = Engine::new(&settings())?;
    let component = component(&engine)?;
    let mut linker = Linker::new(&engine);
    wit::log_import::add_to_linker::<_, HasSelf<State>>(&mut linker, |state| state)?;
    let compiled = EnginePre::new(linker.instantiate_pre(&component)?)?;
    Ok(Engines { engine, compiled })
}

/// Calls are short and synchronous, so async support is off. Fuel makes a bug end the call instead
/// of hanging the host, and unlike a timeout it is deterministic.
fn settings() -> Config {
    let mut config = Config::new();
    config
        .wasm_component_model_async(false)
        .concurrency_support(false)
        .consume_fuel(true)
        .cranelift_nan_canonicalization(true)
        .relaxed_simd_deterministic(true)
        .max_wasm_stack(STACK_BYTES);
    config
}

#[cfg(test)]
mod tests;
