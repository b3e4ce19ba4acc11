//! The engine's WASI functions, compiled for the stores of `bookshop-host`. Internal: it may change with any version.
//!
//! They are generic over a store's data, so they are compiled in the crate that names its type, and they are about as much code as the host itself. Here that
//! happens once, instead of at each change of the host and again for its tests.

use std::any::Any;
use wasmtime::component::Linker;
use wasmtime_wasi::{WasiCtxView, WasiView};
use wasmtime_wasi_http::{WasiHttpCtxView, WasiHttpView};

trait State: WasiView + WasiHttpView + Any {}

impl<T: WasiView + WasiHttpView + Any> State for T {}

/// The data of a store: the host's state of a call, without its type.
pub struct StoreData(Box<dyn State>);

impl StoreData {
    /// Hides the type of `state`.
    pub fn new(state: impl WasiView + WasiHttpView + Any) -> Self {
        Self(Box::new(state))
    }

    /// The state; `None` when it has another type.
    #[must_use]
    pub fn get<T: Any>(&self) -> Option<&T> {
        <dyn Any>::downcast_ref(&*self.0)
    }

    /// The state; `None` when it has another type.
    pub fn get_mut<T: Any>(&mut self) -> Option<&mut T> {
        <dyn Any>::downcast_mut(&mut *self.0)
    }
}

impl WasiView for StoreData {
    fn ctx(&mut self) -> WasiCtxView<'_> {
        self.0.ctx()
    }
}

impl WasiHttpView for StoreData {
    fn http(&mut self) -> WasiHttpCtxView<'_> {
        self.0.http()
    }
}

/// Adds WASI 0.2 and 0.3, with HTTP.
///
/// # Errors
/// The linker already has one of their interfaces.
pub fn add_to_linker(linker: &mut Linker<StoreData>) -> wasmtime::Result<()> {
    wasmtime_wasi::p2::add_to_linker_async(linker)?;
    wasmtime_wasi::p3::add_to_linker(linker)?;
    wasmtime_wasi_http::p2::add_only_http_to_linker_async(linker)?;
    wasmtime_wasi_http::p3::add_to_linker(linker)
}
