//! Conversion to `wasi:http` responses.

use crate::answer::Answer;
use wasip3::http::types::{Fields, Response};
use wasip3::wit_bindgen::spawn_local;
use wasip3::{wit_future, wit_stream};

/// Builds a response whose body is streamed in the background.
pub fn response(answer: Answer) -> Response {
    let headers = Fields::new();
    let json = b"application/json".to_vec();
    headers
        .append("content-type", &json)
        .expect("content-type is a valid response header");
    let (mut body, reader) = wit_stream::new();
    let (_trailers, no_trailers) = wit_future::new(|| Ok(None));
    let (response, _sent) = Response::new(headers, Some(reader), no_trailers);
    response
        .set_status_code(answer.status)
        .expect("the status code is valid");
    spawn_local(async move {
        // If the client has disconnected, the unwritten bytes can be dropped.
        body.write_all(answer.body.into_bytes()).await;
    });
    response
}
