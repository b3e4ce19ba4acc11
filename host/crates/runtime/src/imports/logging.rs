//! Sends a guest's `wasi:logging` calls, standard output and standard error to the service's log,
//! which limits line length and rate.

use crate::imports::capability::{Capability, Link};
use crate::imports::{CallState, HasCallState, StoreData};
use crate::service::Service;
use bookshop_telemetry::output::Output;
use bookshop_telemetry::{Call, Fields, Level};
use bytes::Bytes;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use tokio::io::AsyncWrite;
use wasmtime::component::HasSelf;
use wasmtime_wasi::cli::{IsTerminal, StdoutStream};
use wasmtime_wasi::p2::{OutputStream, Pollable, StreamResult};

pub(super) const CAPABILITY: Capability = Capability {
    interfaces: &["wasi:logging/logging"],
    versions: &["0.1.0-draft"],
    link: Link::Shared(|linker| {
        logging::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)
    }),
    ..Capability::DEFAULT
};

mod generated {
    #![allow(
        missing_docs,
        clippy::all,
        reason = "generated from WIT, documented there"
    )]
    wasmtime::component::bindgen!({
        path: "wit/deps/logging.wit",
        inline: "package host:logging; world imports { import wasi:logging/logging@0.1.0-draft; }",
        world: "host:logging/imports",
    });
}
use generated::wasi::logging::logging;

impl logging::Host for CallState {
    fn log(&mut self, level: logging::Level, context: String, message: String) {
        let level = match level {
            logging::Level::Trace => Level::Trace,
            logging::Level::Debug => Level::Debug,
            logging::Level::Info => Level::Info,
            logging::Level::Warn => Level::Warn,
            logging::Level::Error | logging::Level::Critical => Level::Error,
        };
        let (fields, from) = Fields::from(self.call()).take(&context);
        // Every line already names the service, and many guests pass only that name as context.
        let message = match from.is_empty() || from == *self.service.name {
            true => message,
            false => format!("{from}: {message}"),
        };
        self.service.log.guest_line(level, &message, fields);
    }
}

/// Maximum bytes per write by a guest.
const WRITE_BYTES_MAX: usize = 64 << 10;

/// One of a guest's output streams. Guests reopen the stream for each write, so all clones share
/// the incomplete last line.
#[derive(Clone)]
pub(super) struct GuestOutput {
    service: Arc<Service>,
    output: Output,
}

impl GuestOutput {
    /// Creates a stream that writes to the log of `service` at `level`.
    #[must_use]
    pub(super) fn new(service: &Arc<Service>, level: Level) -> Self {
        Self {
            service: Arc::clone(service),
            output: Output::new(level),
        }
    }

    /// Attributes subsequent output to `call`.
    pub(super) fn belong_to(&self, call: Call) {
        self.output.belong_to(call);
    }

    /// Flushes the incomplete line at the end of a call.
    pub(super) fn end_line(&self) {
        self.service.log.end_line(&self.output);
    }
}

impl IsTerminal for GuestOutput {
    fn is_terminal(&self) -> bool {
        false
    }
}

impl StdoutStream for GuestOutput {
    fn async_stream(&self) -> Box<dyn AsyncWrite + Send + Sync> {
        Box::new(self.clone())
    }

    fn p2_stream(&self) -> Box<dyn OutputStream> {
        Box::new(self.clone())
    }
}

#[wasmtime_wasi::async_trait]
impl Pollable for GuestOutput {
    async fn ready(&mut self) {}
}

impl OutputStream for GuestOutput {
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        self.service.log.write(&self.output, &bytes);
        Ok(())
    }

    fn flush(&mut self) -> StreamResult<()> {
        Ok(())
    }

    fn check_write(&mut self) -> StreamResult<usize> {
        Ok(WRITE_BYTES_MAX)
    }
}

impl AsyncWrite for GuestOutput {
    fn poll_write(
        self: Pin<&mut Self>,
        _context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.service.log.write(&self.output, bytes);
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}
