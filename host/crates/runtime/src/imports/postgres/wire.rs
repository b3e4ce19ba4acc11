//! Messages to and from a server, and the state of the session as the server reports it.
//!
//! A request is a simple query, or extended-protocol messages up to a `Sync`. The server ends the
//! reply to each request with `ReadyForQuery`.

use super::{Error, Outage, Refusal};
use bytes::BytesMut;
use fallible_iterator::FallibleIterator;
use postgres_protocol::message::backend::{ErrorResponseBody, Header, Message};
use postgres_protocol::message::frontend;
use std::{fmt, io, mem};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// Maximum size of one statement's rows, as specified by the interface. Also limits each message.
pub(crate) const ROWS_BYTES_MAX: usize = 16 << 20;
const READ_BYTES: usize = 8 << 10;

/// SQLSTATE prefixes of errors that end the session or leave the outcome unknown.
const ENDED: [&str; 3] = ["08", "57P", "40003"];

/// A connection, with or without TLS.
pub(super) trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Stream for S {}

/// Why a request failed.
pub(super) enum Fault {
    /// The parameters do not match the statement, which was not executed.
    Invalid(String),
    /// The server rejected the request. The session remains usable.
    Refused(Refusal),
    /// The server ended the session with this error.
    Ended(Refusal),
    /// The connection broke, or the server cannot be used.
    Lost(String),
    /// The reply exceeds [`ROWS_BYTES_MAX`].
    TooLarge,
}

impl Fault {
    /// Converts to the error for a component. `maybe_executed` is whether the server may have
    /// received something to execute.
    pub(super) fn into_error(self, maybe_executed: bool) -> Error {
        match self {
            Self::Invalid(message) => Error::Invalid(message),
            Self::Refused(refusal) => Error::Refused(refusal),
            Self::TooLarge => Error::TooLarge(self.to_string()),
            Self::Ended(Refusal { message, .. }) | Self::Lost(message) => {
                Error::Unavailable(Outage {
                    message,
                    maybe_executed,
                })
            }
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Invalid(message) | Self::Lost(message) => f.write_str(message),
            Self::Refused(refusal) | Self::Ended(refusal) => f.write_str(&refusal.message),
            Self::TooLarge => {
                let most = ROWS_BYTES_MAX >> 20;
                write!(f, "the rows exceed {most} MiB; use LIMIT to request fewer")
            }
        }
    }
}

impl From<io::Error> for Fault {
    fn from(error: io::Error) -> Self {
        Self::Lost(error.to_string())
    }
}

/// The transaction status in the latest `ReadyForQuery`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Status {
    /// No transaction is open.
    Idle,
    /// A transaction is open.
    Open,
    /// A transaction is open, and a statement in it has failed.
    Failed,
}

/// One connection.
pub(super) struct Wire {
    stream: Box<dyn Stream>,
    input: BytesMut,
    /// Messages that the next [`flush`](Self::flush) sends.
    pub output: BytesMut,
    /// Requests whose reply has not been read to its end.
    unanswered: usize,
    status: Status,
    is_closed: bool,
}

impl Wire {
    /// Wraps a new connection. The login counts as its first request.
    pub(super) fn new(stream: Box<dyn Stream>) -> Self {
        Self {
            stream,
            input: BytesMut::new(),
            output: BytesMut::new(),
            unanswered: 1,
            status: Status::Idle,
            is_closed: false,
        }
    }

    /// Returns the transaction status, or `None` if the connection is closed or a reply is
    /// outstanding.
    pub(super) fn status(&self) -> Option<Status> {
        (!self.is_closed && self.unanswered == 0).then_some(self.status)
    }

    /// Returns whether the server may still be working on a request.
    pub(super) fn is_busy(&self) -> bool {
        !self.is_closed && self.unanswered > 0
    }

    /// Queues a simple query.
    pub(super) fn query(&mut self, text: &str) -> io::Result<()> {
        self.unanswered += 1;
        frontend::query(text, &mut self.output)
    }

    /// Ends the queued extended-protocol messages as one request.
    pub(super) fn sync(&mut self) {
        self.unanswered += 1;
        frontend::sync(&mut self.output);
    }

    /// Sends everything that is queued, in one write.
    pub(super) async fn flush(&mut self) -> io::Result<()> {
        let output = mem::take(&mut self.output);
        let mut sent = self.stream.write_all(&output).await;
        if sent.is_ok() {
            sent = self.stream.flush().await;
        }
        self.is_closed |= sent.is_err();
        sent
    }

    /// Returns the next message of the current reply, or `None` at its end. After
    /// [`Fault::Refused`], the reply has also been read completely.
    pub(super) async fn next(&mut self) -> Result<Option<Message>, Fault> {
        let mut refused = None;
        loop {
            let message = match self.receive().await {
                Ok(message) => message,
                Err(fault) => return Err(refused.map_or(fault, Fault::Ended)),
            };
            match message {
                Message::ReadyForQuery(ready) => {
                    self.answered(ready.status());
                    return refused.map_or(Ok(None), |refusal| Err(Fault::Refused(refusal)));
                }
                Message::ErrorResponse(body) => match error_of(&body)? {
                    Fault::Refused(refusal) => refused = Some(refusal),
                    ended => {
                        self.is_closed = true;
                        return Err(ended);
                    }
                },
                Message::NoticeResponse(_)
                | Message::NotificationResponse(_)
                | Message::ParameterStatus(_) => {}
                message if refused.is_none() => return Ok(Some(message)),
                _ => {}
            }
        }
    }

    /// Reads the current reply to its end. Returns the first column of its last row, which is empty
    /// without rows.
    pub(super) async fn finish(&mut self) -> Result<Vec<u8>, Fault> {
        let mut value = Vec::new();
        while let Some(message) = self.next().await? {
            if let Message::DataRow(row) = message
                && let Some(Some(range)) = row.ranges().next()?
            {
                value = row.buffer()[range].to_vec();
            }
        }
        Ok(value)
    }

    /// Discards replies until none is outstanding or no more can be read.
    pub(super) async fn drain(&mut self) {
        while self.is_busy() && matches!(self.finish().await, Ok(_) | Err(Fault::Refused(_))) {}
    }

    fn answered(&mut self, status: u8) {
        self.unanswered = self.unanswered.saturating_sub(1);
        self.status = match status {
            b'I' => Status::Idle,
            b'T' => Status::Open,
            _ => Status::Failed,
        };
        // Release the buffer, so that an idle connection does not retain memory for its largest
        // row.
        if self.input.is_empty() {
            self.input = BytesMut::new();
        }
    }

    async fn receive(&mut self) -> Result<Message, Fault> {
        while !self.is_closed {
            let header = Header::parse(&self.input)?;
            if header.is_some_and(|header| header.len().unsigned_abs() as usize > ROWS_BYTES_MAX) {
                return Err(Fault::TooLarge);
            }
            if let Some(message) = Message::parse(&mut self.input)? {
                return Ok(message);
            }
            self.input.reserve(READ_BYTES);
            let read = self.stream.read_buf(&mut self.input).await;
            self.is_closed = !matches!(read, Ok(1..));
            read?;
        }
        Err(Fault::Lost("the server closed the connection".into()))
    }
}

/// Parses an error response into [`Fault::Refused`] or [`Fault::Ended`].
fn error_of(body: &ErrorResponseBody) -> io::Result<Fault> {
    let fields: Vec<_> = body.fields().collect()?;
    let field = |tag: u8| {
        let found = fields.iter().find(|field| field.type_() == tag)?;
        Some(String::from_utf8_lossy(found.value_bytes()).into_owned())
    };
    // The message, its detail and its hint.
    let message: Vec<String> = b"MDH".iter().filter_map(|tag| field(*tag)).collect();
    let refusal = Refusal {
        code: field(b'C').unwrap_or_default(),
        message: message.join("; "),
        constraint: field(b'n'),
    };
    let severity = field(b'V').or_else(|| field(b'S'));
    let has_ended = matches!(severity.as_deref(), Some("FATAL" | "PANIC"))
        || ENDED.iter().any(|prefix| refusal.code.starts_with(prefix));
    Ok(match has_ended {
        true => Fault::Ended(refusal),
        false => Fault::Refused(refusal),
    })
}
