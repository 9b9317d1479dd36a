//! The error type of the crate.

use std::fmt;

/// The result of an operation that can fail.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// What went wrong, for callers that handle some errors and not others.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
#[non_exhaustive]
pub enum ErrorKind {
    /// An argument, option, flag or setting cannot be used.
    InvalidInput,
    /// No member answered a plain client in time.
    Timeout,
    /// A plain client's session has ended. Create a new client.
    Disconnected,
    /// The command was not applied and never will be, so it is safe to call again.
    NotApplied,
    /// The command was applied once or not at all.
    OutcomeUnknown,
    /// The command was applied once, but its reply is not available.
    ReplyLost,
    /// The command was applied once, and the service threw an exception or panicked.
    CommandFailed,
    /// A callback panicked or failed, or a simulation found a fault in the service.
    Service,
    /// A simulation's command generator panicked, or the run exceeded a limit of the test kit.
    Test,
    /// Any other failure, including a fault that a simulation found in Tern itself.
    Other,
}

/// A failure, with a message for people.
#[derive(Clone, Eq, PartialEq)]
pub struct Error {
    kind: ErrorKind,
    message: String,
}

impl Error {
    pub(crate) fn new(kind: ErrorKind, message: impl Into<String>) -> Self {
        Self { kind, message: message.into() }
    }

    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        Self::new(ErrorKind::InvalidInput, message)
    }

    /// Returns the category of the error.
    pub fn kind(&self) -> ErrorKind {
        self.kind
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

/// `main`, tests and `unwrap` print this form, so it keeps the line breaks of a report.
impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {}", self.kind, self.message)
    }
}

impl std::error::Error for Error {}
