//! Function signatures as seen by the caller and the callee, which may differ.

use bookshop_types::interface::FunctionName;
use bookshop_values::codec::FunctionTypes;
use http::{HeaderValue, Uri};
use std::sync::Arc;

/// Path prefix for calls between hosts: `/call/SERVICE/INTERFACE.FUNCTION`.
pub const CALL_PATH: &str = "/call/";

/// A service function's signature as seen by one side of a call.
pub struct Signature {
    /// The function name, shared with every invocation.
    pub name: Arc<FunctionName>,
    /// Parameter and result types.
    pub types: FunctionTypes,
    /// Hashes of the parameter and result types, as exchanged between hosts.
    pub hash: HeaderValue,
    /// URI for calling the function on a peer.
    pub uri: Uri,
}

impl Signature {
    /// Creates the signature for a function of `service`. Returns `None` if the name is not valid
    /// in a request.
    #[must_use]
    pub fn new(service: &str, name: FunctionName, types: FunctionTypes) -> Option<Self> {
        let (arguments, results) = types.hashes();
        Some(Self {
            hash: format!("{arguments}{results}").try_into().ok()?,
            uri: format!("https://peer{CALL_PATH}{service}/{name}")
                .parse()
                .ok()?,
            name: Arc::new(name),
            types,
        })
    }
}
