//! Commit points of an HTTP handler, tied to the start and end of its response.
//!
//! - Before the response starts, the call's writes to volatile storage are committed. On a conflict
//!   with another call, the handler runs again, and the first attempt is never visible.
//! - Before the response ends, later writes are committed. The response has already started, so a
//!   failed commit aborts it.
//! - Writes after that are committed when the handler returns.
//!
//! A client that has received the complete response can therefore rely on everything that the
//! handler did up to that point. For WASI 0.2, this module wraps three of wasmtime's
//! `wasi:http/types` functions. For 0.3, `services::handler` triggers the commits.

use crate::imports::capability::{Capability, Link, WASI_VERSIONS};
use crate::imports::{CallState, HasCallState, StateTransaction, StoreData};
use bookshop_call::handler_deadline::HandlerDeadline;
use bookshop_storage::volatile::CommitError;
use std::sync::Arc;
use wasmtime::StoreContextMut;
use wasmtime::component::{Linker, Resource};
use wasmtime_wasi_http::FieldMap;
use wasmtime_wasi_http::WasiHttpView;
use wasmtime_wasi_http::p2::bindings::http::types::{
    ErrorCode, HostOutgoingBody as _, HostOutgoingResponse as _, HostResponseOutparam as _,
};
use wasmtime_wasi_http::p2::body::HostOutgoingBody;
use wasmtime_wasi_http::p2::types::{HostOutgoingResponse, HostResponseOutparam};

pub(super) const CAPABILITY: Capability = Capability {
    interfaces: &["wasi:http/types"],
    versions: WASI_VERSIONS,
    link: Link::Shared(add_to_linker),
    ..Capability::DEFAULT
};

/// The name used by wasmtime's bindings. It matches imports of any 0.2 version.
const TYPES: &str = "wasi:http/types@0.2.12";

/// Writes made after the response started could not be committed.
#[derive(Debug, thiserror::Error)]
#[error("storage writes made after the response started were discarded: {0}")]
pub struct LateCommitError(#[from] CommitError);

/// Tracks the response of an HTTP handler.
pub struct ResponseTracker {
    pace: Arc<HandlerDeadline>,
    /// A response to HEAD declares a body length but has no body.
    is_head: bool,
    /// Resource indexes of each response that the handler created, and of its body.
    bodies: Vec<(u32, u32)>,
    /// The body of the response that the handler sent.
    body: Option<u32>,
}

impl ResponseTracker {
    /// Creates the state for a handler that has not responded yet.
    #[must_use]
    pub fn new(pace: Arc<HandlerDeadline>, is_head: bool) -> Self {
        Self {
            pace,
            is_head,
            bodies: Vec::new(),
            body: None,
        }
    }

    /// Returns the handler's deadline tracker.
    #[must_use]
    pub fn pace(&self) -> &HandlerDeadline {
        &self.pace
    }
}

impl CallState {
    /// Commits the writes made since the response started. If the call has only read since then,
    /// conflicts are ignored.
    ///
    /// # Errors
    /// See [`LateCommitError`].
    pub fn commit_rest(&mut self) -> Result<(), LateCommitError> {
        match std::mem::replace(&mut self.kept, StateTransaction::Untouched) {
            StateTransaction::Volatile(rest) if rest.has_writes() => Ok(rest.commit()?),
            StateTransaction::Volatile(_)
            | StateTransaction::Untouched
            | StateTransaction::Replicated(_) => Ok(()),
        }
    }

    /// Commits when the handler sets its response.
    fn begin_answer(&mut self, response: Option<u32>) -> wasmtime::Result<()> {
        self.commit()?;
        if let (Some(answering), Some(response)) = (&mut self.answering, response) {
            let made = answering.bodies.iter().find(|(made, _)| *made == response);
            answering.body = made.map(|(_, body)| *body);
            answering.pace.answer_begins();
            if answering.body.is_none() {
                answering.pace.answer_is_written();
            }
        }
        Ok(())
    }

    /// Commits when the handler returns its response, whose body may still be streaming.
    ///
    /// # Errors
    /// See [`commit`](Self::commit).
    pub fn return_answer(&mut self) -> wasmtime::Result<()> {
        self.commit()?;
        if let Some(answering) = &self.answering {
            answering.pace.answer_begins();
        }
        Ok(())
    }

    /// Commits once the returned response has been written completely.
    ///
    /// # Errors
    /// See [`LateCommitError`].
    pub fn end_answer(&mut self) -> Result<(), LateCommitError> {
        self.commit_rest()?;
        if let Some(answering) = &self.answering {
            answering.pace.answer_is_written();
        }
        Ok(())
    }

    /// Returns whether `body` belongs to the response that was sent.
    fn is_answer(&self, body: u32) -> bool {
        let answering = self.answering.as_ref();
        answering.is_some_and(|answering| answering.body == Some(body))
    }
}

fn begin(
    mut store: StoreContextMut<'_, StoreData>,
    (out, answer): (
        Resource<HostResponseOutparam>,
        Result<Resource<HostOutgoingResponse>, ErrorCode>,
    ),
) -> wasmtime::Result<()> {
    let state = store.data_mut().state_mut();
    state.begin_answer(answer.as_ref().ok().map(Resource::rep))?;
    state.http().set(out, answer)
}

fn body(
    mut store: StoreContextMut<'_, StoreData>,
    (response,): (Resource<HostOutgoingResponse>,),
) -> wasmtime::Result<(Result<Resource<HostOutgoingBody>, ()>,)> {
    let (state, number) = (store.data_mut().state_mut(), response.rep());
    let body = state.http().body(response)?;
    if let (Some(answering), Ok(body)) = (&mut state.answering, &body) {
        // The index may have belonged to a response that was dropped.
        answering.bodies.retain(|(made, _)| *made != number);
        answering.bodies.push((number, body.rep()));
    }
    Ok((body,))
}

fn finish(
    mut store: StoreContextMut<'_, StoreData>,
    (body, trailers): (Resource<HostOutgoingBody>, Option<Resource<FieldMap>>),
) -> wasmtime::Result<(Result<(), ErrorCode>,)> {
    let state = store.data_mut().state_mut();
    let number = body.rep();
    let is_answer = state.is_answer(number);
    if is_answer {
        state.commit_rest()?;
    }
    let mut finished = match state.http().finish(body, trailers) {
        Ok(()) => Ok(()),
        Err(error) => Err(error.downcast()?),
    };
    if let Some(answering) = &mut state.answering {
        // A response may be set after its body was finished, and another body may reuse the index.
        answering.bodies.retain(|(_, made)| *made != number);
    }
    if let (true, Some(answering)) = (is_answer, &mut state.answering) {
        answering.body = None;
        if answering.is_head && matches!(finished, Err(ErrorCode::HttpResponseBodySize(Some(0)))) {
            finished = Ok(());
        }
        if finished.is_ok() {
            answering.pace.answer_is_written();
        }
    }
    Ok((finished,))
}

/// Overrides wasmtime's functions, which must already be in the linker.
///
/// # Errors
/// Fails only on a host bug: the names are not functions of an interface.
fn add_to_linker(linker: &mut Linker<StoreData>) -> wasmtime::Result<()> {
    linker.allow_shadowing(true);
    let mut types = linker.instance(TYPES)?;
    types.func_wrap("[static]response-outparam.set", begin)?;
    types.func_wrap("[method]outgoing-response.body", body)?;
    types.func_wrap("[static]outgoing-body.finish", finish)?;
    linker.allow_shadowing(false);
    Ok(())
}
