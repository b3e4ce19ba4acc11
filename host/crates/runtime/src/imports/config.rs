//! `wasi:config/store`: the service's `config` table, plus the secrets that it refers to on this
//! host.

use crate::imports::capability::{Capability, Link};
use crate::imports::{CallState, HasCallState, StoreData};
use bookshop_config::Table;
use wasmtime::StoreContextMut;
use wasmtime::component::{HasSelf, Linker};

pub(super) const CAPABILITY: Capability = Capability {
    interfaces: &["wasi:config/store"],
    versions: &["0.2.0-draft", "0.2.0-rc.1"],
    link: Link::Shared(add_to_linker),
    ..Capability::DEFAULT
};

mod generated {
    #![allow(
        missing_docs,
        clippy::all,
        reason = "generated from WIT, documented there"
    )]
    wasmtime::component::bindgen!({
        path: "wit/deps/config.wit",
        inline: "package host:config; world imports { import wasi:config/store@0.2.0-rc.1; }",
        world: "host:config/imports",
        imports: { default: trappable },
    });
}
use generated::wasi::config::store;

impl store::Host for CallState {
    fn get(&mut self, key: String) -> wasmtime::Result<Result<Option<String>, store::Error>> {
        let text = self.service.config.config.get(&key).cloned();
        Ok(Ok(text.or_else(|| {
            self.service.secrets.table(Table::CONFIG).get(&key).cloned()
        })))
    }

    fn get_all(&mut self) -> wasmtime::Result<Result<Vec<(String, String)>, store::Error>> {
        let mut all = self.service.config.config.clone();
        all.extend((*self.service.secrets.table(Table::CONFIG)).clone());
        Ok(Ok(all.into_iter().collect()))
    }
}

/// An earlier version with the same functions, which many toolchains still import.
const DRAFT: &str = "wasi:config/store@0.2.0-draft";

/// Adds both versions of the interface to the linker.
///
/// # Errors
/// Fails only on a host bug: the interface was added twice.
fn add_to_linker(linker: &mut Linker<StoreData>) -> wasmtime::Result<()> {
    type Context<'a> = StoreContextMut<'a, StoreData>;
    let mut draft = linker.instance(DRAFT)?;
    draft.func_wrap("get", |mut context: Context<'_>, (key,): (String,)| {
        Ok((store::Host::get(context.data_mut().state_mut(), key)?,))
    })?;
    draft.func_wrap("get-all", |mut context: Context<'_>, (): ()| {
        Ok((store::Host::get_all(context.data_mut().state_mut())?,))
    })?;
    store::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)
}
