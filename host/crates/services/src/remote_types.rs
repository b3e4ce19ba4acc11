//! Function signatures of callers on other hosts, where they differ from the local ones. This
//! happens while a service is being replaced host by host, or when a caller was built against
//! another version of the interface.

use super::FunctionType;
use bookshop_call::signature::Signature;
use bookshop_values::codec::{FunctionTypes, MessageType, Shape};
use http::HeaderValue;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

/// Maximum cached signatures: enough for several versions of every function in a large cluster. On
/// overflow the cache is cleared, and callers resend their types with their next calls.
const SIGNATURES_MAX: usize = 1_024;

/// A function's types, as sent between hosts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SentTypes {
    /// Name and type of each parameter.
    pub arguments: Vec<(String, Shape)>,
    /// Zero or one unnamed result.
    pub results: Vec<(String, Shape)>,
}

impl SentTypes {
    /// Builds the message for a function's types.
    #[must_use]
    pub fn of(types: &FunctionTypes) -> Self {
        Self {
            arguments: types.arguments.parts().to_vec(),
            results: types.results.parts().to_vec(),
        }
    }
}

/// A cache of the signatures that other hosts have sent.
#[derive(Default)]
pub struct RemoteSignatures(Mutex<HashMap<(String, HeaderValue), Arc<Signature>>>);

impl RemoteSignatures {
    /// Returns the caller's signature of a function by its type hash, or `None` if no host has sent
    /// it.
    #[must_use]
    pub fn get(
        &self,
        service: &str,
        own: &FunctionType,
        hash: &HeaderValue,
    ) -> Option<Arc<Signature>> {
        let key = (format!("{service}/{}", own.name), hash.clone());
        let known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        known.get(&key).cloned()
    }

    /// Caches the types that a host sent for a service's function.
    pub fn learn(&self, service: &str, own: &FunctionType, told: SentTypes) {
        let types = FunctionTypes {
            arguments: MessageType::new(told.arguments),
            results: MessageType::new(told.results),
        };
        let Some(signature) = Signature::new(service, (*own.name).clone(), types) else {
            return;
        };
        let key = (format!("{service}/{}", own.name), signature.hash.clone());
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if known.len() >= SIGNATURES_MAX {
            known.clear();
        }
        known.insert(key, Arc::new(signature));
    }
}
