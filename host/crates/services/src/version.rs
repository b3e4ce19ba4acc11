//! A version of a service: its linked code, its exports, and instances retained for reuse.

use crate::handler::HandlerIndices;
use crate::pool::IdleInstances;
use arc_swap::ArcSwapOption;
use bookshop_call::call_error::CallError;
use bookshop_call::signature::Signature;
use bookshop_replica::keyspace::Meta;
use bookshop_runtime::Functions;
use bookshop_runtime::compat::CallCoercion;
use bookshop_runtime::files::embedded::EmbeddedFiles;
use bookshop_runtime::imports::StoreData;
use bookshop_runtime::linker;
use bookshop_runtime::service::Service;
use bookshop_types::interface::FunctionName;
use bookshop_values::codec::FunctionTypes;
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use wasmtime::Engine;
use wasmtime::component::types::ComponentFunc;
use wasmtime::component::{ComponentExportIndex, InstancePre};

mod coercion_cache;
mod schema;

use coercion_cache::CoercionCache;

/// The interface of components that can migrate state written by other versions of their service.
pub const MIGRATION_INTERFACE: &str = "bookshop:platform/migration@0.1";

/// An exported function.
pub struct Export {
    /// The wasmtime export index.
    pub index: ComponentExportIndex,
    /// The function's type.
    pub ty: ComponentFunc,
    /// Whether the function changes a replicated service's state, and so must run serially.
    pub is_command: bool,
    /// The argument and result types, or `None` if they include anything other than values.
    types: Option<FunctionTypes>,
    /// Conversions for callers with different types.
    fits: CoercionCache,
}

/// Linked code that can be called.
pub struct Version {
    /// SHA-256 of the wasm file.
    pub digest: String,
    /// The mark on states that this version has migrated, derived from the digest prefix or a
    /// database's migrations. Never 0, which marks unmigrated states.
    pub form: u64,
    /// Version number on this host, starting at 1.
    pub ordinal: u32,
    /// The service that this is a version of.
    pub service: Arc<Service>,
    /// The linked component, ready to instantiate.
    pub pre: InstancePre<StoreData>,
    /// The files that the component carries.
    pub embedded: EmbeddedFiles,
    /// The HTTP handler, if the component serves HTTP.
    pub http: Option<HandlerIndices>,
    /// The `run` export, if the component is a daemon.
    pub run: Option<ComponentExportIndex>,
    /// The function that migrates another version's state, if any.
    pub migration: Option<Arc<FunctionName>>,
    /// Why this version of a database failed when it last tried to migrate the state here.
    pub migration_failure: ArcSwapOption<String>,
    /// The exported functions.
    pub exports: HashMap<FunctionName, Export>,
    /// Idle instances, if the service is pooled.
    pub idle: IdleInstances,
    /// The number of instances that requests have retained for their next call.
    pub kept: AtomicU32,
}

impl Version {
    /// Creates a callable version.
    #[must_use]
    pub fn new(
        service: Arc<Service>,
        digest: String,
        ordinal: u32,
        pre: InstancePre<StoreData>,
        functions: &Functions,
        embedded: EmbeddedFiles,
    ) -> Self {
        let exports = functions.iter().filter_map(|(name, ty)| {
            let component = pre.component();
            let interface = match name.interface.as_str() {
                "" => None,
                interface => Some(export_index(component, pre.engine(), interface)?),
            };
            let index = component.get_export_index(interface.as_ref(), &name.function)?;
            Some((
                name.clone(),
                Export {
                    index,
                    ty: ty.clone(),
                    is_command: service.config.is_command(name),
                    types: FunctionTypes::of(ty).ok(),
                    fits: CoercionCache::default(),
                },
            ))
        });
        let exports: HashMap<_, _> = exports.collect();
        let run = exports
            .iter()
            .find_map(|(name, export)| linker::is_run(name).then_some(export.index));
        let migrates = |name: &&FunctionName| {
            name.interface == MIGRATION_INTERFACE && name.function == "migrate"
        };
        let migration = exports.keys().find(migrates);
        Self {
            migration: migration
                .filter(|_| service.config.replicated.is_some())
                .map(|name| Arc::new(name.clone())),
            // A component that serves HTTP is not a daemon, whatever else it exports.
            run: run.filter(|_| service.config.http.is_none()),
            exports,
            http: HandlerIndices::find(&pre, functions.keys()),
            form: match service.config.is_database() {
                true => schema::form(&embedded),
                false => form(&digest),
            },
            migration_failure: ArcSwapOption::empty(),
            digest,
            ordinal,
            service,
            pre,
            embedded,
            idle: IdleInstances::default(),
            kept: AtomicU32::new(0),
        }
    }

    /// Returns the conversion for a caller with the signature `caller`. Returns `None` if the types
    /// are identical, if there is no caller signature, or if the function does not exist.
    ///
    /// # Errors
    /// [`CallError::Incompatible`] if the types are incompatible. This goes undetected until the
    /// call if caller and callee were replaced at the same time.
    pub fn fit(
        &self,
        function: &FunctionName,
        caller: Option<&Signature>,
    ) -> Result<Option<Arc<CallCoercion>>, CallError> {
        let (Some(export), Some(caller)) = (self.exports.get(function), caller) else {
            return Ok(None);
        };
        let Some(own) = &export.types else {
            return Ok(None);
        };
        let fit = export.fits.find(own, &caller.types);
        fit.map_err(|mismatch| CallError::Incompatible {
            service: self.service.name.to_string(),
            message: format!(
                "the types of {function} differ from those that the caller expects: {mismatch}"
            ),
        })
    }

    /// Whether this version exports `interface`.
    #[must_use]
    pub fn handles(&self, interface: &str) -> bool {
        self.exports
            .keys()
            .any(|function| function.interface == interface)
    }

    /// Returns the digest prefix that log entries are marked with.
    #[must_use]
    pub fn short_digest(&self) -> [u8; 8] {
        short_digest(&self.digest)
    }

    /// Whether this version can read a state without migrating it. That holds if the state is in
    /// its own form, is unmigrated while this version has no migration, or is empty.
    #[must_use]
    pub fn reads(&self, meta: &Meta) -> bool {
        // An empty database lacks the tables that its migrations create.
        if self.service.config.is_database() {
            return schema::reads(self.form, meta.form);
        }
        meta.form == self.form
            || (meta.form == 0 && self.migration.is_none())
            || meta.data_bytes == 0
    }

    /// Whether this version can write a state of this form, either directly or after migrating it.
    #[must_use]
    pub(crate) fn goes_on_with(&self, form: u64) -> bool {
        form == 0 || form == self.form || self.migration.is_some()
    }

    /// Returns `daemon`, `http`, `store`, `database` or `service`.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        if self.run.is_some() {
            "daemon"
        } else if self.http.is_some() {
            "http"
        } else {
            self.service.config.noun()
        }
    }
}

/// Returns the mark on states migrated by the version with this digest. Never 0.
#[must_use]
pub fn form(digest: &str) -> u64 {
    u64::from_be_bytes(short_digest(digest)).max(1)
}

fn short_digest(digest: &str) -> [u8; 8] {
    let mut short = [0; 8];
    let digits = digest.get(..16).unwrap_or_default();
    // A digest is always hex. Otherwise the mark would be zeros.
    let _ = hex::decode_to_slice(digits, &mut short);
    short
}

/// Finds the exported interface whose name is compatible with `interface`.
fn export_index(
    component: &wasmtime::component::Component,
    engine: &Engine,
    interface: &str,
) -> Option<ComponentExportIndex> {
    let ty = component.component_type();
    let name = ty
        .exports(engine)
        .map(|(name, _)| name)
        .find(|name| bookshop_types::interface::compatible(name) == interface)?;
    component.get_export_index(None, name)
}
