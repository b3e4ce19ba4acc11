//! Removes the machine code of a file's older builds, so that repeated edits do not fill the disk.
//!
//! The cache records the latest code digests of each component file. A host that still runs removed
//! code keeps its mapping, and compiles the component again if it loads it again.

use super::Compiler;
use crate::depot::is_digest;
use bookshop_os::disk::resolved;
use std::path::Path;
use wasmtime::Engine;

/// Directory of the records, next to the compiled code.
const FOLDER: &str = "builds";
/// Builds of one file whose code is kept: enough to undo a few edits without compiling.
const BUILDS_MAX: usize = 8;

impl Compiler {
    /// Records `digest` as the newest code of the file `wasm`, and removes the code of the builds
    /// that no longer are among its latest. A failure only wastes disk space, so it is ignored.
    pub fn supersede(&self, wasm: &Path, digest: &str, engine: &Engine) {
        let name = crate::digest(resolved(wasm).as_os_str().as_encoded_bytes());
        let (disk, record) = (&self.os.disk, self.cache.join(FOLDER).join(name));
        let before = disk.read(&record).unwrap_or_default();
        let before = String::from_utf8_lossy(&before);
        if before.lines().next() == Some(digest) {
            return;
        }
        let older = before.lines().filter(|it| *it != digest && is_digest(it));
        let mut builds: Vec<&str> = std::iter::once(digest).chain(older).collect();
        for old in builds.drain(BUILDS_MAX.min(builds.len())..) {
            let _ = disk.remove(&self.path(old, engine));
        }
        let _ = disk.write_atomic(&record, builds.join("\n").as_bytes());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_os::Os;
    use bookshop_os::temp_dir::TemporaryDirectory;

    #[test]
    fn only_the_latest_builds_of_each_file_keep_their_code() {
        let os = Os::real();
        let folder = TemporaryDirectory::new().unwrap();
        let compiler = Compiler::new("unused".into(), folder.path().to_owned(), os.clone());
        let engine = crate::engine::compiler().unwrap();
        let code = |build: u8| compiler.path(&crate::digest(&[build]), &engine);
        let built = |wasm: &str, build: u8| {
            os.disk.write_atomic(&code(build), b"code").unwrap();
            compiler.supersede(Path::new(wasm), &crate::digest(&[build]), &engine);
        };
        built("other.wasm", 0);
        for build in [1, 2, 3, 4, 5, 6, 7, 8, 1, 9, 9, 10] {
            built("edited.wasm", build);
        }
        let is_kept = |build: &u8| os.disk.entry(&code(*build)).is_ok();
        let kept: Vec<u8> = (0..=10).filter(is_kept).collect();
        assert_eq!(kept, [0, 1, 4, 5, 6, 7, 8, 9, 10]);
    }
}
