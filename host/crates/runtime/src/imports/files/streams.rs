//! Streams over files in `/tmp`. They see each other's writes at once and never wait.

use super::tmp::TmpNode;
use bytes::Bytes;
use wasmtime_wasi::p2::bindings::filesystem::types::ErrorCode;
use wasmtime_wasi::p2::{InputStream, OutputStream, Pollable, StreamError, StreamResult};

/// Maximum bytes accepted by one write. The guest writes again for the rest.
const WRITE_BYTES_MAX: usize = 1 << 20;

/// Reads a file from an offset.
pub(super) struct Reader {
    pub file: TmpNode,
    pub offset: u64,
}

/// Writes a file from an offset, or appends if there is none.
pub(super) struct Writer {
    pub file: TmpNode,
    pub offset: Option<u64>,
}

/// Wraps `code` so that `filesystem-error-code` can return it.
fn failed(code: ErrorCode) -> StreamError {
    StreamError::LastOperationFailed(code.into())
}

#[wasmtime_wasi::async_trait]
impl InputStream for Reader {
    fn read(&mut self, size: usize) -> StreamResult<Bytes> {
        let (bytes, is_end) = self.file.read(self.offset, size as u64).map_err(failed)?;
        if is_end && bytes.is_empty() {
            return Err(StreamError::Closed);
        }
        self.offset += bytes.len() as u64;
        Ok(bytes.into())
    }
}

#[wasmtime_wasi::async_trait]
impl OutputStream for Writer {
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        self.file.write(self.offset, &bytes).map_err(failed)?;
        self.offset = self.offset.map(|offset| offset + bytes.len() as u64);
        Ok(())
    }

    fn flush(&mut self) -> StreamResult<()> {
        Ok(())
    }

    fn check_write(&mut self) -> StreamResult<usize> {
        Ok(WRITE_BYTES_MAX)
    }
}

#[wasmtime_wasi::async_trait]
impl Pollable for Reader {
    async fn ready(&mut self) {}
}

#[wasmtime_wasi::async_trait]
impl Pollable for Writer {
    async fn ready(&mut self) {}
}
