//! Limits the unread response bytes on one connection.
//!
//! HTTP/2 buffers a single-chunk body whole, however slowly the client reads. Given slices, it
//! takes only what flow control allows, and the rest is counted here. A client that sends requests
//! without reading is then refused, and cannot exhaust this host's memory. Used for peer and
//! external connections.

use bookshop_call::call_error::CallError;
use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

/// The size of the slices passed to HTTP/2: a few frames.
const SLICE_BYTES: usize = 64 << 10;
/// Maximum unread response bytes per connection. Reading this much takes seconds, so responses
/// queued behind it would be useless.
const UNREAD_BYTES_MAX: usize = 64 << 20;
/// The suggested retry delay, by which time the client will have read some data.
const RETRY_AFTER: Duration = Duration::from_millis(100);

/// The unread response bytes of one connection. Clones share the count.
#[derive(Debug, Clone, Default)]
pub struct UnreadBytes(Arc<AtomicUsize>);

/// The unsent part of one response.
pub struct SlicedBody {
    rest: Bytes,
    unread: UnreadBytes,
}

impl UnreadBytes {
    /// Checks whether a call to `service` may start. The check is repeated at the end, because many
    /// calls may start before the first finishes.
    ///
    /// # Errors
    /// [`CallError::Overloaded`]: too many response bytes are unread.
    pub fn check(&self, service: &str) -> Result<(), CallError> {
        if self.is_full() {
            return Err(CallError::Overloaded {
                service: service.to_owned(),
                retry_after: RETRY_AFTER,
            });
        }
        Ok(())
    }

    /// Wraps the results of `service` as a response body.
    ///
    /// # Errors
    /// Returns [`CallError::Unavailable`] and discards this response if too many response bytes are
    /// unread.
    pub fn answer(&self, bytes: Bytes, service: &str) -> Result<SlicedBody, CallError> {
        if self.is_full() {
            return Err(CallError::Unavailable {
                service: service.to_owned(),
                message: format!(
                    "the call was executed, but its response was discarded because more than {} MiB of earlier responses are unread on this connection",
                    UNREAD_BYTES_MAX >> 20
                ),
                maybe_executed: true,
            });
        }
        Ok(self.refusal(bytes))
    }

    /// Wraps a small response, such as an error, that is sent regardless of the limit.
    #[must_use]
    pub fn refusal(&self, bytes: Bytes) -> SlicedBody {
        self.0.fetch_add(bytes.len(), Ordering::Relaxed);
        SlicedBody {
            rest: bytes,
            unread: self.clone(),
        }
    }

    fn is_full(&self) -> bool {
        self.0.load(Ordering::Relaxed) > UNREAD_BYTES_MAX
    }

    fn taken(&self, bytes: usize) {
        self.0.fetch_sub(bytes, Ordering::Relaxed);
    }
}

impl Body for SlicedBody {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        if self.rest.is_empty() {
            return Poll::Ready(None);
        }
        let length = self.rest.len().min(SLICE_BYTES);
        let slice = self.rest.split_to(length);
        self.unread.taken(slice.len());
        Poll::Ready(Some(Ok(Frame::data(slice))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.rest.len() as u64)
    }
}

impl Drop for SlicedBody {
    fn drop(&mut self) {
        self.unread.taken(self.rest.len());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use http_body_util::BodyExt;

    #[tokio::test]
    async fn an_answer_comes_whole_in_slices_and_is_then_forgotten() {
        let (unread, bytes) = (UnreadBytes::default(), Bytes::from(vec![7; 150_000]));
        let answer = unread
            .answer(bytes.clone(), "orders")
            .expect("nothing is unread");
        assert_eq!(unread.0.load(Ordering::Relaxed), bytes.len());
        assert_eq!(answer.size_hint().exact(), Some(150_000));
        let collected = answer
            .collect()
            .await
            .expect("the body is infallible")
            .to_bytes();
        assert_eq!((collected, unread.0.load(Ordering::Relaxed)), (bytes, 0));
    }

    #[test]
    fn who_does_not_read_gets_no_more_until_what_waits_is_dropped() {
        let unread = UnreadBytes::default();
        let bytes = Bytes::from(vec![7; UNREAD_BYTES_MAX]);
        let first = unread.answer(bytes, "orders").expect("nothing is unread");
        assert_eq!(unread.check("orders"), Ok(()));
        let second = unread.answer(Bytes::from_static(b"a"), "orders");
        let second = second.expect("the limit is not exceeded yet");
        let refused = unread.check("orders").expect_err("the limit is exceeded");
        assert_eq!(refused.code(), "overloaded");
        let thrown = unread.answer(Bytes::new(), "orders").err();
        assert_eq!(thrown.map(|error| error.code()), Some("unavailable"));
        drop((first, second));
        assert_eq!(unread.check("orders"), Ok(()));
    }
}
