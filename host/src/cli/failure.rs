//! Command failures: messages for the user and an exit code for scripts.

use bookshop_admin as admin;
use bookshop_call::call_error::CallError;
use bookshop_client::ClientError;
use bookshop_config::ConfigError;
use bookshop_types::error_chain::chain;
use shop_load::LoadError;
use std::error::Error;
use std::io;

/// The outcome of a failed command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Failure {
    code: u8,
    messages: Vec<String>,
}

/// The operation failed.
const OPERATION: u8 = 1;
/// The command line or the configuration is invalid.
const USAGE: u8 = 2;
/// No host responds: start one, or use another address.
const UNREACHABLE: u8 = 3;
/// The operation succeeded, but its follow-up work outlasted the command's wait.
const UNDER_WAY: u8 = 4;

impl Failure {
    /// Creates an operation failure from `error` and its causes.
    #[must_use]
    pub(crate) fn operation(error: &dyn Error) -> Self {
        Self::failed(chain(error))
    }

    /// Creates an operation failure.
    #[must_use]
    pub(crate) fn failed(message: impl Into<String>) -> Self {
        Self {
            code: OPERATION,
            messages: vec![message.into()],
        }
    }

    /// Reports that the operation succeeded but its follow-up work is still in progress.
    #[must_use]
    pub(crate) fn under_way(message: impl Into<String>) -> Self {
        Self {
            code: UNDER_WAY,
            messages: vec![message.into()],
        }
    }

    /// Creates a failure for an invalid command line or configuration.
    #[must_use]
    pub(crate) fn usage(message: impl Into<String>) -> Self {
        Self {
            code: USAGE,
            messages: vec![message.into()],
        }
    }

    /// Creates a failure whose cause is already part of the printed result.
    #[must_use]
    pub(crate) fn reported(is_usage: bool) -> Self {
        Self {
            code: if is_usage { USAGE } else { OPERATION },
            messages: Vec::new(),
        }
    }

    /// Passes on the exit code of a guest program, which printed its own messages.
    #[must_use]
    pub(crate) fn exited(code: u8) -> Self {
        Self {
            code,
            messages: Vec::new(),
        }
    }

    /// Returns the messages to print, one per line.
    #[must_use]
    pub(crate) fn messages(&self) -> &[String] {
        &self.messages
    }

    /// Returns the exit code.
    #[must_use]
    pub(crate) fn code(&self) -> u8 {
        self.code
    }
}

impl From<ConfigError> for Failure {
    fn from(error: ConfigError) -> Self {
        Self {
            code: USAGE,
            messages: error.problems().iter().map(ToString::to_string).collect(),
        }
    }
}

impl From<admin::client::ClientError> for Failure {
    fn from(error: admin::client::ClientError) -> Self {
        Self {
            code: UNREACHABLE,
            messages: vec![chain(&error)],
        }
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        let code = match &error {
            ClientError::Connect { .. }
            | ClientError::Lost { .. }
            | ClientError::Timeout { .. }
            | ClientError::Protocol { .. } => UNREACHABLE,
            ClientError::Rejected { .. }
            | ClientError::Arguments(_)
            | ClientError::Refused(CallError::Incompatible { .. } | CallError::KeyReused { .. }) => {
                USAGE
            }
            ClientError::Refused(_) => OPERATION,
        };
        Self {
            code,
            messages: vec![chain(&error)],
        }
    }
}

impl From<LoadError> for Failure {
    fn from(error: LoadError) -> Self {
        let code = match &error {
            LoadError::Unread { .. } => UNREACHABLE,
            LoadError::NoBooks | LoadError::Entropy(_) => OPERATION,
        };
        Self {
            code,
            messages: vec![chain(&error)],
        }
    }
}

/// Converts an error from writing to standard output.
impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            // The reader closed the pipe early, as `head` does. That is not a failure.
            io::ErrorKind::BrokenPipe => Self {
                code: 0,
                messages: Vec::new(),
            },
            _ => Self::failed(format!("cannot write the output: {error}")),
        }
    }
}
