//! `wasi:http` requests and responses. This is the only file that uses its resources.

use crate::bindings::wasi::http::types::{
    Fields, IncomingRequest, Method, OutgoingBody, OutgoingResponse, ResponseOutparam,
};
use crate::bindings::wasi::io::streams::{InputStream, OutputStream, StreamError};
use crate::refusal::Refusal;
use crate::reply::Reply;

/// Maximum request body size, in bytes.
const BODY_BYTES_MAX: usize = 1 << 20;

/// Bytes requested per read.
const READ_BYTES: u64 = 64 << 10;

/// Maximum bytes that `wasi:io` accepts in one blocking write.
const WRITE_BYTES_MAX: usize = 4096;

/// Returns the values of a request header. `name` must be lowercase.
pub fn header(request: &IncomingRequest, name: &str) -> Vec<Vec<u8>> {
    match name {
        // The host is stored separately from the other headers.
        "host" => request
            .authority()
            .map(String::into_bytes)
            .into_iter()
            .collect(),
        name => request.headers().get(name),
    }
}

/// Returns the request method in uppercase.
pub fn method(request: &IncomingRequest) -> String {
    match request.method() {
        Method::Get => "GET",
        Method::Head => "HEAD",
        Method::Post => "POST",
        Method::Put => "PUT",
        Method::Delete => "DELETE",
        Method::Connect => "CONNECT",
        Method::Options => "OPTIONS",
        Method::Trace => "TRACE",
        Method::Patch => "PATCH",
        Method::Other(name) => return name,
    }
    .to_owned()
}

/// Reads the entire request body.
///
/// # Errors
/// - [`Refusal::BodyTooLarge`]: the actual or declared length exceeds 1 MiB. The rest is not read.
/// - [`Refusal::InvalidRequest`]: the body was truncated.
pub fn read(request: &IncomingRequest) -> Result<Vec<u8>, Refusal> {
    let headers = request.headers();
    let announced = headers
        .get("content-length")
        .first()
        .and_then(|length| str::from_utf8(length).ok()?.parse().ok())
        .unwrap_or(0_usize);
    if announced > BODY_BYTES_MAX {
        return Err(Refusal::BodyTooLarge);
    }
    let incoming = request.consume().expect("the body is taken once");
    let stream = incoming.stream().expect("the stream is taken once");
    read_all(&stream, announced)
}

fn read_all(stream: &InputStream, announced: usize) -> Result<Vec<u8>, Refusal> {
    let mut body = Vec::new();
    loop {
        match stream.blocking_read(READ_BYTES) {
            // Most bodies arrive in a single read.
            Ok(bytes) if body.is_empty() => body = bytes,
            Ok(bytes) => {
                body.reserve(announced.saturating_sub(body.len()));
                body.extend_from_slice(&bytes);
            }
            Err(StreamError::Closed) => return Ok(body),
            Err(StreamError::LastOperationFailed(_)) => {
                return Err(Refusal::InvalidRequest("the body was truncated".into()));
            }
        }
        if body.len() > BODY_BYTES_MAX {
            return Err(Refusal::BodyTooLarge);
        }
    }
}

/// Sends the response.
pub fn send(reply: &Reply, out: ResponseOutparam) {
    let outgoing = begin(reply, out);
    // If the client has disconnected, the error cannot be reported.
    if !reply.body.is_empty() && write(&outgoing, &reply.body).is_err() {
        return;
    }
    let _ = OutgoingBody::finish(outgoing, None);
}

/// A response with a streamed body.
pub struct Stream {
    body: OutgoingBody,
    stream: OutputStream,
}

impl Stream {
    /// Sends the status and headers of `reply`.
    pub fn begin(reply: &Reply, out: ResponseOutparam) -> Self {
        let body = begin(reply, out);
        let stream = body.write().expect("the stream is taken once");
        Self { body, stream }
    }

    /// Sends the next chunk.
    ///
    /// # Errors
    /// The client disconnected.
    pub fn write(&self, text: &str) -> Result<(), StreamError> {
        write_all(&self.stream, text.as_bytes())
    }

    /// Finishes the body.
    pub fn end(self) {
        drop(self.stream);
        // Ignore the error if the client has disconnected.
        let _ = OutgoingBody::finish(self.body, None);
    }
}

fn begin(reply: &Reply, out: ResponseOutparam) -> OutgoingBody {
    let headers: Vec<(String, Vec<u8>)> = reply
        .headers
        .iter()
        .map(|(name, value)| ((*name).to_owned(), value.as_bytes().to_vec()))
        .collect();
    let headers = Fields::from_list(&headers).expect("names and values here are well-formed");
    let response = OutgoingResponse::new(headers);
    response
        .set_status_code(reply.status)
        .expect("status codes here have three digits");
    let outgoing = response.body().expect("the body is taken once");
    ResponseOutparam::set(out, Ok(response));
    outgoing
}

fn write(outgoing: &OutgoingBody, body: &[u8]) -> Result<(), StreamError> {
    write_all(&outgoing.write().expect("the stream is taken once"), body)
}

fn write_all(stream: &OutputStream, bytes: &[u8]) -> Result<(), StreamError> {
    bytes
        .chunks(WRITE_BYTES_MAX)
        .try_for_each(|bytes| stream.blocking_write_and_flush(bytes))
}
