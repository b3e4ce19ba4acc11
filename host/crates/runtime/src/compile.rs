//! Cache of compiled code, with one file per component and wasmtime configuration.
//!
//! Compilation runs in a child process of this binary (`bookshop-host compile-component`), so a
//! component that crashes the compiler or exhausts its resources affects nothing else.

use crate as component;
use crate::engine;
use crate::files::embedded;
use bookshop_os::Os;
use bookshop_os::clock::{sleep, timeout};
use bookshop_os::console;
use bookshop_os::disk::OtherUserAccess;
use bookshop_os::process::{self, Program};
use bookshop_telemetry::Log;
use std::hash::{Hash, Hasher};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use wasmtime::Engine;

use functions::Functions;

mod checksum;
mod functions;
mod merge;
mod superseded;

/// Wall-clock limit for a compilation. A 20 MB Python runtime takes on the order of ten CPU
/// seconds, but minutes on a busy machine because a host's compiler runs at low priority.
/// [`COMPILE_CPU_SECONDS`] limits the CPU time.
const COMPILE_TIMEOUT: Duration = Duration::from_secs(900);
/// How often a compilation checks whether another process has already produced its output.
const LOOK: Duration = Duration::from_millis(500);
/// Resource limits for one compilation.
const COMPILE_MEMORY_BYTES: u64 = 8 << 30;
const COMPILE_CPU_SECONDS: u64 = 600;
/// The subcommand that compiles one component.
pub const COMPILE_COMMAND: &str = "compile-component";
/// Flag that runs the compiler at low priority.
const YIELDS: &str = "--yield";
/// Exit code for a failure of the environment, as for every command. An invalid component exits
/// with the code for bad arguments instead.
const FAILED_CODE: i32 = 1;
/// Directory of cached functions, next to the compiled code.
const FUNCTIONS_FOLDER: &str = "functions";
/// Components of at least this size embed a language runtime, so they reuse cached functions. For
/// smaller components, a lookup takes as long as compiling.
const LARGE_BYTES: usize = 1 << 20;
/// File name suffix of compiled code.
const ENDING: &str = "sealed.cwasm";
/// Suffix of the legacy format, which has no checksum.
const ENDING_WITHOUT_CHECKSUM: &str = "cwasm";

/// A failure to produce compiled code.
#[derive(Debug, thiserror::Error)]
pub enum CompileError {
    /// The child process cannot be started.
    #[error("cannot start {}", .program.display())]
    Start {
        /// The path of this binary.
        program: PathBuf,
        /// The underlying error.
        #[source]
        source: io::Error,
    },
    /// The component is not valid.
    #[error("{0}")]
    Invalid(String),
    /// The child process failed for a reason unrelated to the component, most likely because the
    /// cache directory is not writable.
    #[error("{0}")]
    Failed(String),
    /// The compiler took too long.
    #[error("the compiler did not finish within {} s", COMPILE_TIMEOUT.as_secs())]
    Timeout,
    /// The output cannot be written.
    #[error("cannot write {}; give this user write access, or choose another directory with data under [cluster] or --data", .path.display())]
    Write {
        /// The file in the cache.
        path: PathBuf,
        /// The underlying error.
        #[source]
        source: io::Error,
    },
}

/// Looks up compiled code in the cache, and compiles on a miss.
#[derive(Clone)]
pub struct Compiler {
    program: PathBuf,
    cache: PathBuf,
    /// Destination for warnings. `None` means standard error.
    log: Option<Log>,
    /// Whether to compile at low priority, so that serving requests comes first.
    yields: bool,
    os: Os,
}

/// The state of a cache entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum CacheLookup {
    Nothing,
    Whole,
    Damaged,
}

impl Compiler {
    /// Creates a compiler. `program` is a `bookshop-host` binary, and `cache` is the directory for
    /// compiled code, one per data root.
    #[must_use]
    pub fn new(program: PathBuf, cache: PathBuf, os: Os) -> Self {
        Self {
            program,
            cache,
            log: None,
            yields: false,
            os,
        }
    }

    /// Compiles at low priority, for use while the host is serving.
    #[must_use]
    pub fn yielding(mut self) -> Self {
        self.yields = true;
        self
    }

    /// Sends warnings to `log`.
    #[must_use]
    pub fn reporting_to(mut self, log: Log) -> Self {
        self.log = Some(log);
        self
    }

    /// Returns the cache path of a component's compiled code.
    #[must_use]
    pub fn path(&self, digest: &str, engine: &Engine) -> PathBuf {
        self.path_with(digest, engine, ENDING)
    }

    fn path_with(&self, digest: &str, engine: &Engine, ending: &str) -> PathBuf {
        let mut settings = Fnv::default();
        engine.precompile_compatibility_hash().hash(&mut settings);
        self.cache
            .join(format!("{digest}-{:016x}.{ending}", settings.finish()))
    }

    /// Returns whether a component's compiled code is cached and intact.
    #[must_use]
    pub fn is_compiled(&self, digest: &str, engine: &Engine) -> bool {
        self.look(&self.path(digest, engine)) == CacheLookup::Whole
    }

    fn look(&self, path: &Path) -> CacheLookup {
        let Ok(file) = self.os.blocks.open_to_read(path) else {
            return CacheLookup::Nothing;
        };
        match checksum::is_whole(file.as_ref()) {
            Ok(true) => CacheLookup::Whole,
            Ok(false) | Err(_) => CacheLookup::Damaged,
        }
    }

    /// Returns whether `path` holds intact code. Logs a warning if the file is corrupt.
    fn is_usable(&self, path: &Path) -> bool {
        let found = self.look(path);
        if found == CacheLookup::Damaged {
            let line = format!(
                "the compiled code in {} is corrupt; recompiling",
                path.display()
            );
            match &self.log {
                Some(log) => log.warn(None, &line),
                None => console::line(&format!("warning: {line}")),
            }
        }
        found == CacheLookup::Whole
    }

    /// Removes the legacy-format file of the same component.
    fn replace_earlier(&self, digest: &str, engine: &Engine) {
        let earlier = self.path_with(digest, engine, ENDING_WITHOUT_CHECKSUM);
        // The file may not exist, and a leftover file only wastes disk space.
        let _ = self.os.disk.remove(&earlier);
    }

    /// Returns the path of the compiled code for the component in `wasm`, which has the given
    /// [code digest](component::code_digest). Compiles the component if necessary.
    ///
    /// # Errors
    /// See [`CompileError`].
    pub async fn compiled(
        &self,
        wasm: &Path,
        digest: &str,
        engine: &Engine,
    ) -> Result<PathBuf, CompileError> {
        let path = self.path(digest, engine);
        if self.is_usable(&path) {
            return Ok(path);
        }
        // Write access to the cache would let another user run code in this host. If another user
        // owns the directory, restricting it is that user's responsibility.
        let _ = self.os.disk.restrict(&self.cache, OtherUserAccess::Nothing);
        let mut arguments = vec![
            COMPILE_COMMAND.into(),
            wasm.into(),
            digest.into(),
            path.clone().into_os_string(),
        ];
        if self.yields {
            arguments.push(YIELDS.into());
        }
        let child = Program::new(&self.program, arguments);
        let ended = tokio::select! {
            biased;
            ended = timeout(self.os.clock.as_ref(), COMPILE_TIMEOUT, child.run()) => ended,
            () = self.made_elsewhere(&path) => return Ok(path),
        };
        let (status, message) = ended
            .map_err(|_| CompileError::Timeout)?
            .map_err(|source| CompileError::Start {
                program: self.program.clone(),
                source,
            })?;
        if status.success() {
            self.replace_earlier(digest, engine);
            return Ok(path);
        }
        let message = match message.trim() {
            "" => format!("the compiler exited with {status}"),
            message => message.trim_start_matches("error: ").to_owned(),
        };
        Err(match status.code() {
            Some(FAILED_CODE) => CompileError::Failed(message),
            // A component that crashes the compiler counts as invalid.
            Some(_) | None => CompileError::Invalid(message),
        })
    }

    /// Waits until `path` holds compiled code. `build` and a host may have started to compile the
    /// same component at the same time.
    async fn made_elsewhere(&self, path: &Path) {
        while self.look(path) != CacheLookup::Whole {
            sleep(self.os.clock.as_ref(), LOOK).await;
        }
    }

    /// Returns the path of the compiled code for a built-in component. Built-in components are
    /// trusted, so they are compiled in this process if necessary.
    ///
    /// # Errors
    /// See [`CompileError`].
    pub fn compiled_own(&self, bytes: &[u8], engine: &Engine) -> Result<PathBuf, CompileError> {
        let digest = component::digest(bytes);
        let path = self.path(&digest, engine);
        if !self.is_usable(&path) {
            let code = engine.precompile_component(bytes);
            let code = code.map_err(|error| CompileError::Invalid(format!("{error:#}")))?;
            let written = self.os.disk.write_atomic(&path, &checksum::seal(code));
            written.map_err(|source| CompileError::Write {
                path: path.clone(),
                source,
            })?;
            self.replace_earlier(&digest, engine);
        }
        Ok(path)
    }
}

/// Entry point of the child process. Compiles `wasm` into `output`, provided that it still matches
/// the code digest `digest`.
///
/// # Errors
/// The parent process prints the error message as the reason.
pub fn compile_component(
    os: &Os,
    wasm: &Path,
    digest: &str,
    output: &Path,
) -> Result<(), CompileError> {
    process::restrict(COMPILE_MEMORY_BYTES, COMPILE_CPU_SECONDS);
    let bytes = os
        .disk
        .read(wasm)
        .map_err(|error| CompileError::Invalid(error.to_string()))?;
    let bytes = embedded::code(&bytes);
    if component::digest(bytes) != digest {
        return Err(CompileError::Invalid(
            "the file changed while it was being loaded; try again".into(),
        ));
    }
    let folder = output.with_file_name(FUNCTIONS_FOLDER);
    let known = (bytes.len() >= LARGE_BYTES).then(|| Arc::new(Functions::open(&folder, os)));
    let code = compile(bytes, known.clone())
        .map_err(|error| CompileError::Invalid(format!("{error:#}")))?;
    // Save the functions first, because the parent kills this process as soon as the output exists.
    if let Some(functions) = known {
        functions.keep();
    }
    os.disk
        .write_atomic(output, &checksum::seal(code))
        .map_err(|source| CompileError::Write {
            path: output.into(),
            source,
        })
}

/// Compiles a component, reusing the `known` functions.
fn compile(bytes: &[u8], known: Option<Arc<Functions>>) -> wasmtime::Result<Vec<u8>> {
    let engine = match known {
        Some(functions) => engine::compiler_knowing(functions)?,
        None => engine::compiler()?,
    };
    match merge::merged(bytes) {
        Ok(merged) => engine.precompile_component(&merged),
        Err(_) => engine.precompile_component(bytes),
    }
}

/// FNV-1a. The standard library's hasher may change between versions, and these hashes are part of
/// file names.
struct Fnv(u64);

impl Default for Fnv {
    fn default() -> Self {
        Self(0xcbf2_9ce4_8422_2325)
    }
}

impl Hasher for Fnv {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.0 = (self.0 ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    #[allow(clippy::disallowed_methods, reason = "the test has no data directory")]
    async fn what_another_process_compiled_meanwhile_is_taken() {
        let os = Os::real();
        let folder = std::env::temp_dir().join(format!("bookshop-compile-{}", process::id()));
        // Stand-in for the compiler: `yes` never exits, whatever its arguments.
        let compiler = Compiler::new("yes".into(), folder.clone(), os.clone());
        let engine = engine::compiler().expect("wasmtime supports this platform");
        let path = compiler.path("digest", &engine);
        let other = async {
            sleep(os.clock.as_ref(), LOOK).await;
            os.disk
                .write_atomic(&path, &checksum::seal(b"code".to_vec()))
                .expect("the file is writable");
        };
        let wasm = Path::new("a.wasm");
        let (compiled, ()) = tokio::join!(compiler.compiled(wasm, "digest", &engine), other);
        assert_eq!(compiled.expect("the compiled code is found"), path);
        os.disk.remove(&path).expect("the file exists");
    }
}
