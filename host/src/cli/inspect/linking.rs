//! Uses the host's linker to find imports that cannot be linked. Only the declarations are
//! compiled, not the code after them.

use super::describe::{Description, Provider};
use bookshop_runtime::engine;
use bookshop_runtime::linker::ServiceLinker;
use wasmtime::component::Component;

/// Magic number and version.
const HEADER_BYTES: usize = 8;
const IMPORT_SECTION: u8 = 10;

/// Marks the imports of the component in `bytes` that no host would link.
///
/// # Errors
/// wasmtime rejects the component.
pub(super) fn mark(description: &mut Description, bytes: &[u8]) -> wasmtime::Result<()> {
    let engine = engine::compiler()?;
    let component = Component::new(&engine, through_imports(bytes).unwrap_or(bytes))?;
    let mut refused = ServiceLinker::new(&engine)?.unlinkable(&component)?;
    for import in &mut description.imports {
        if let Some(reason) = refused.remove(&import.name) {
            import.provider = Some(Provider::Nobody);
            import.reason = Some(reason);
        }
    }
    Ok(())
}

/// Returns the component up to the end of its last import section. That prefix is itself a valid
/// component.
fn through_imports(bytes: &[u8]) -> Option<&[u8]> {
    let (mut at, mut end) = (HEADER_BYTES, HEADER_BYTES);
    while let Some(&section) = bytes.get(at) {
        // The size is an LEB128 number of at most five bytes.
        let rest = bytes.get(at + 1..)?;
        let digits = rest.iter().take(5).position(|byte| byte & 0x80 == 0)? + 1;
        let size = rest[..digits].iter().rev();
        let size = size.fold(0_usize, |size, byte| (size << 7) | usize::from(byte & 0x7f));
        at = (at + 1 + digits).checked_add(size)?;
        if section == IMPORT_SECTION {
            end = at;
        }
    }
    bytes.get(..end)
}
