//! Calls with binary values. A function's types are fetched once, and each call carries only bytes.

use super::exchange::{self, Content};
use super::{CallOptions, Client, ClientError, TYPE_HEADER};
use bookshop_values::codec::{MessageType, Shape};
use serde::Deserialize;
use std::sync::Arc;
use wasmtime::component::Val;

/// The client does not know the service's `limits.result`, so it uses the largest configurable
/// value.
const RESULT_BYTES_MAX: usize = 256 << 20;

/// A function of a service, with the types that it had at lookup time.
///
/// If a version with different types replaces the service, calls are rejected as incompatible. Call
/// [`Client::function`] again to get the new types.
#[derive(Clone)]
pub struct RemoteFunction {
    client: Client,
    path: Arc<str>,
    types: Arc<Types>,
}

struct Types {
    arguments: MessageType,
    results: MessageType,
}

/// The relevant fields of the `GET /types` response.
#[derive(Deserialize)]
pub(super) struct Description {
    arguments: Message,
    results: Message,
}

#[derive(Deserialize)]
struct Message {
    hash: String,
    parts: Vec<(String, Shape)>,
}

impl RemoteFunction {
    pub(super) fn new(
        client: Client,
        target: &str,
        function: &str,
        description: Description,
    ) -> Result<Self, ClientError> {
        let message = |message: Message| {
            let ty = MessageType::new(message.parts);
            if ty.hash().to_string() == message.hash {
                Ok(ty)
            } else {
                Err(client.protocol("its types do not match the hash that it reports"))
            }
        };
        let types = Types {
            arguments: message(description.arguments)?,
            results: message(description.results)?,
        };
        Ok(Self {
            path: exchange::path("call", target, function).into(),
            types: Arc::new(types),
            client,
        })
    }

    /// Returns the argument types.
    #[must_use]
    pub fn arguments(&self) -> &MessageType {
        &self.types.arguments
    }

    /// Returns the result types.
    #[must_use]
    pub fn results(&self) -> &MessageType {
        &self.types.results
    }

    /// Calls the function and returns its zero or one results.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn call(
        &self,
        arguments: &[Val],
        options: &CallOptions,
    ) -> Result<Vec<Val>, ClientError> {
        let Types {
            arguments: written,
            results: read,
        } = &*self.types;
        let bytes = written
            .encode(arguments)
            .map_err(|error| ClientError::Arguments(error.to_string()))?;
        let content = Content::values(written.hash(), bytes);
        let answer = self.client.post(&self.path, content, options).await?;
        let hash = answer
            .headers
            .get(TYPE_HEADER)
            .and_then(|value| value.to_str().ok()?.parse().ok());
        if hash != Some(read.hash()) {
            let reason = "the result was encoded with different types than requested";
            return Err(self.client.protocol(reason));
        }
        read.decode(&answer.body, RESULT_BYTES_MAX)
            .map_err(|error| self.client.protocol(&error.to_string()))
    }
}
