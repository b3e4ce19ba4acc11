//! The moments at which the answer of an HTTP handler is handed over and completed, which decide what takes effect when.
//!
//! - Before an answer begins, what the call wrote to volatile storage takes effect. If another call changed what it read, it runs again, and
//!   nobody has seen anything of the first time.
//! - Before an answer ends, what the call wrote since takes effect. Its beginning cannot be taken back, so if that fails the answer breaks off.
//! - What the call writes after that takes effect when it returns.
//!
//! So whoever has a whole answer can rely on everything that the handler did until it had written it. For WASI 0.2 this is done by taking the place of
//! three functions of `wasi:http/types`, which otherwise do what the engine's own do; for 0.3, `services::handler` says when it is time.

use crate::call::pace::Pace;
use crate::component::imports::{CallState, HasCallState, Kept, StoreData};
use crate::storage::volatile::CommitError;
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

/// As the engine's own bindings call it; a component of any 0.2 finds it.
const TYPES: &str = "wasi:http/types@0.2.12";

/// What a call wrote after its answer had begun is lost.
#[derive(Debug, thiserror::Error)]
#[error("what it wrote to storage after its answer had begun had no effect: {0}")]
pub struct RestLost(#[from] CommitError);

/// The answer that an HTTP handler is about to give.
pub struct Answering {
    pace: Arc<Pace>,
    /// The answer to HEAD says how long its body would be, and has none.
    is_head: bool,
    /// Responses that the handler made, each with its body: the numbers of their resources.
    bodies: Vec<(u32, u32)>,
    /// The body of the one that it answered with.
    body: Option<u32>,
}

impl Answering {
    /// No answer yet.
    #[must_use]
    pub fn new(pace: Arc<Pace>, is_head: bool) -> Self {
        Self {
            pace,
            is_head,
            bodies: Vec::new(),
            body: None,
        }
    }

    /// How fast it has to be.
    #[must_use]
    pub fn pace(&self) -> &Pace {
        &self.pace
    }
}

impl CallState {
    /// Makes what the call wrote since its answer take effect. What it only read then need not be so any more.
    ///
    /// # Errors
    /// See [`RestLost`].
    pub fn commit_rest(&mut self) -> Result<(), RestLost> {
        match std::mem::replace(&mut self.kept, Kept::Untouched) {
            Kept::Volatile(rest) if rest.has_writes() => Ok(rest.commit()?),
            Kept::Volatile(_) | Kept::Untouched | Kept::Replicated(_) => Ok(()),
        }
    }

    /// The handler has decided what it answers.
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

    /// The handler has returned its answer, whose body may go on.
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

    /// All of the answer that was returned is written.
    ///
    /// # Errors
    /// See [`RestLost`].
    pub fn end_answer(&mut self) -> Result<(), RestLost> {
        self.commit_rest()?;
        if let Some(answering) = &self.answering {
            answering.pace.answer_is_written();
        }
        Ok(())
    }

    /// Whether `body` is that of the answer.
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
        // The number may have been that of a response that is gone.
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
        // A response may be given after its body was finished. And the number may be that of another body next.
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

/// Takes the place of the engine's own functions, which have to be there.
///
/// # Errors
/// A bug: they are not functions of an interface.
pub fn add_to_linker(linker: &mut Linker<StoreData>) -> wasmtime::Result<()> {
    linker.allow_shadowing(true);
    let mut types = linker.instance(TYPES)?;
    types.func_wrap("[static]response-outparam.set", begin)?;
    types.func_wrap("[method]outgoing-response.body", body)?;
    types.func_wrap("[static]outgoing-body.finish", finish)?;
    linker.allow_shadowing(false);
    Ok(())
}
