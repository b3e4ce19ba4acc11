//! Wasmtime's WASI functions, compiled for the stores of `bookshop-host`. This crate is internal
//! and may change in any version.
//!
//! The functions are generic over the store's data, so they are compiled in the crate that names
//! that type. They are about as much code as the host itself. A separate crate compiles them once,
//! instead of after every host change and again for its tests.

use std::any::Any;
use wasmtime::component::Linker;
use wasmtime_wasi::{WasiCtxView, WasiView};
use wasmtime_wasi_http::{WasiHttpCtxView, WasiHttpView};

trait State: WasiView + WasiHttpView + Any {}

impl<T: WasiView + WasiHttpView + Any> State for T {}

/// A store's data: the host's per-call state, type-erased.
pub struct StoreData(Box<dyn State>);

impl StoreData {
    /// Erases the type of `state`.
    pub fn new(state: impl WasiView + WasiHttpView + Any) -> Self {
        Self(Box::new(state))
    }

    /// Returns the state, or `None` if it is not a `T`.
    #[must_use]
    pub fn get<T: Any>(&self) -> Option<&T> {
        <dyn Any>::downcast_ref(&*self.0)
    }

    /// Returns the state mutably, or `None` if it is not a `T`.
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
