//! wasmtime settings, which are identical wherever code is compiled or run, and the epoch ticker.

use bookshop_os::task;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{JoinHandle, park_timeout};
use std::time::Duration;
use wasmtime::{
    CacheStore, Config, Enabled, Engine, InstanceAllocationStrategy, PoolingAllocationConfig,
};

/// How often a running guest checks whether it should yield.
pub(crate) const TICK: Duration = Duration::from_millis(1);

/// Native stack size of one call. The guest may use a quarter, and the rest is for the host
/// functions that it calls.
const STACK_BYTES: usize = 2 << 20;
/// Written pages that stay resident in a slot between calls: more than a web framework writes for
/// one request. Resetting such a page is a copy, which costs a tenth of a page fault.
const KEEP_WRITTEN_BYTES: usize = 4 << 20;
/// Bytes that stay resident where the kernel does not report the written pages. wasmtime resets all
/// of them after each call, so this is about what a small service touches.
const KEEP_RESIDENT_BYTES: usize = 1 << 20;
const TABLE_KEEP_RESIDENT_BYTES: usize = 64 << 10;
/// Slots returned to the kernel in one system call.
const DECOMMIT_BATCH: usize = 16;
/// Idle memories that stay warm for their component, per core. wasmtime shards its warm slots by
/// core. Beyond this limit it reuses another component's memory, which costs a page fault for each
/// page touched.
const WARM_MEMORIES_PER_CORE: usize = 50;
/// Per-component limits. A Rust service has three core instances, a Go service five, and a Python
/// service fourteen unless they are merged. A merged module has all the memories and tables.
const CORE_INSTANCES_PER_COMPONENT: u32 = 16;
const MEMORIES_PER_COMPONENT: u32 = 2;
const TABLES_PER_COMPONENT: u32 = 8;

/// The capacity that the instance pool must provide.
#[derive(Debug, Clone, Copy)]
pub struct PoolCapacity {
    /// Concurrent calls across all services.
    pub calls: u32,
    /// The largest memory of any call.
    pub memory_bytes: u64,
}

/// How instances are allocated.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Allocation {
    /// From slots preallocated at startup.
    Pooling,
    /// Like `Pooling`, but the kernel (older than Linux 6.7) cannot report which pages a guest
    /// touched. About half as fast.
    PoolingWithoutPagemap,
    /// Individually, because the pool could not be reserved. Each call is about three times slower.
    /// Holds the reason.
    OnDemand(String),
}

/// Creates the wasmtime engine that runs components.
///
/// # Errors
/// wasmtime cannot run on this machine.
pub fn runtime(room: PoolCapacity) -> wasmtime::Result<(Engine, Allocation)> {
    let mut reasons = Vec::new();
    for pagemap_scan in [Enabled::Yes, Enabled::No] {
        let mut config = settings();
        config.allocation_strategy(InstanceAllocationStrategy::Pooling(pool(
            room,
            pagemap_scan,
        )));
        match Engine::new(&config) {
            Ok(engine) if pagemap_scan == Enabled::Yes => return Ok((engine, Allocation::Pooling)),
            Ok(engine) => return Ok((engine, Allocation::PoolingWithoutPagemap)),
            Err(error) => reasons.push(format!("{error:#}")),
        }
    }
    Ok((
        Engine::new(&settings())?,
        Allocation::OnDemand(reasons.pop().unwrap_or_default()),
    ))
}

/// Creates the wasmtime engine that compiles components for [`runtime`].
///
/// # Errors
/// wasmtime cannot run on this machine.
pub fn compiler() -> wasmtime::Result<Engine> {
    Engine::new(&settings())
}

/// Like [`compiler`], but reuses previously compiled `functions`.
///
/// # Errors
/// wasmtime cannot run on this machine.
pub(crate) fn compiler_knowing(functions: Arc<dyn CacheStore>) -> wasmtime::Result<Engine> {
    let mut config = settings();
    config.enable_incremental_compilation(functions)?;
    Engine::new(&config)
}

/// Returns the settings that affect compiled code. They remove WebAssembly's nondeterminism, so
/// that a recorded call replays exactly.
fn settings() -> Config {
    let mut config = Config::new();
    config
        .wasm_component_model_async(true)
        .epoch_interruption(true)
        .cranelift_nan_canonicalization(true)
        .relaxed_simd_deterministic(true)
        .async_stack_size(STACK_BYTES)
        .max_wasm_stack(STACK_BYTES / 4);
    config
}

fn pool(room: PoolCapacity, pagemap_scan: Enabled) -> PoolingAllocationConfig {
    let keep_resident_bytes = match pagemap_scan {
        Enabled::Yes => KEEP_WRITTEN_BYTES,
        Enabled::No | Enabled::Auto => KEEP_RESIDENT_BYTES,
    };
    let mut pool = PoolingAllocationConfig::new();
    pool.total_component_instances(room.calls)
        .total_core_instances(room.calls * CORE_INSTANCES_PER_COMPONENT)
        .max_core_instances_per_component(CORE_INSTANCES_PER_COMPONENT)
        .total_memories(room.calls * MEMORIES_PER_COMPONENT)
        .max_memories_per_component(MEMORIES_PER_COMPONENT)
        .max_memories_per_module(MEMORIES_PER_COMPONENT)
        .total_tables(room.calls * TABLES_PER_COMPONENT)
        .max_tables_per_component(TABLES_PER_COMPONENT)
        .max_tables_per_module(TABLES_PER_COMPONENT)
        .total_stacks(room.calls)
        .max_memory_size(usize::try_from(room.memory_bytes).unwrap_or(usize::MAX))
        .linear_memory_keep_resident(keep_resident_bytes)
        .table_keep_resident(TABLE_KEEP_RESIDENT_BYTES)
        .async_stack_keep_resident(KEEP_RESIDENT_BYTES)
        .max_unused_warm_slots(warm_memories())
        .decommit_batch_size(DECOMMIT_BATCH)
        .pagemap_scan(pagemap_scan);
    pool
}

fn warm_memories() -> u32 {
    u32::try_from(WARM_MEMORIES_PER_CORE * task::cores()).unwrap_or(u32::MAX)
}

/// Advances an engine's epoch every [`TICK`] until it is dropped.
pub struct Ticker {
    stop: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Ticker {
    /// Starts the ticker thread.
    ///
    /// # Errors
    /// The operating system cannot start the thread.
    pub fn start(engine: &Engine) -> std::io::Result<Self> {
        let stop = Arc::new(AtomicBool::new(false));
        let (stopped, engine) = (Arc::clone(&stop), engine.weak());
        let thread = task::thread("epoch", move || {
            while !stopped.load(Ordering::Relaxed) {
                park_timeout(TICK);
                match engine.upgrade() {
                    Some(engine) => engine.increment_epoch(),
                    None => return,
                }
            }
        })?;
        Ok(Self {
            stop,
            thread: Some(thread),
        })
    }
}

impl Drop for Ticker {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            thread.thread().unpark();
            // The thread cannot panic, and `drop` could not report it anyway.
            let _ = thread.join();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use wasmtime::{Instance, Module, Store};

    #[test]
    fn a_fresh_instance_sees_nothing_that_an_earlier_one_wrote() {
        const PAGE_BYTES: usize = 4096;
        let bytes = 4 * KEEP_WRITTEN_BYTES;
        let (engine, _) = runtime(PoolCapacity {
            calls: 1,
            memory_bytes: bytes as u64,
        })
        .unwrap();
        let text = format!(
            r#"(module (memory (export "memory") {}) (data (i32.const 0) "a") (data (i32.const {}) "z"))"#,
            bytes >> 16,
            bytes / 2,
        );
        let module = Module::new(&engine, wat::parse_str(text).unwrap()).unwrap();
        let mut pristine = vec![0; bytes];
        (pristine[0], pristine[bytes / 2]) = (b'a', b'z');
        // Scattered pages: first fewer than stay resident, then more.
        for step in [16, 16, 5, 2, 2, 1, 1, 16] {
            let mut store = Store::new(&engine, ());
            store.set_epoch_deadline(1);
            let instance = Instance::new(&mut store, &module, &[]).unwrap();
            let memory = instance.get_memory(&mut store, "memory").unwrap();
            let memory = memory.data_mut(&mut store);
            assert!(memory == pristine, "the memory is not reset");
            for page in memory.chunks_mut(PAGE_BYTES).step_by(step) {
                page.fill(1);
            }
        }
    }
}
