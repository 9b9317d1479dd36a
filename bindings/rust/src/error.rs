//! The error type of the crate.

use std::fmt;

use crate::{Cursor, Problem};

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
    /// A callback panicked or failed, or the test kit found a fault in the service.
    Service,
    /// A simulation's command generator panicked, or the run exceeded a limit of the test kit.
    Test,
    /// Any other failure, including a fault that a simulation found in Tern itself.
    Other,
    /// The service returned an error or panicked in this query.
    QueryFailed,
    /// A query was refused, or no member answered it in time.
    NotAnswered,
}

/// Why a call or a query was refused.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
#[non_exhaustive]
pub enum Refusal {
    /// The service has not enabled this, or a member's release lacks it.
    Unsupported,
    /// The request is malformed, or the reply to a query is too long.
    Invalid,
    /// The client's role does not allow this.
    Forbidden,
    /// The idempotency key was used for another command.
    KeyReused,
    /// The key has a higher sequence by now, so the outcome is unknown.
    StaleSequence,
    /// The service holds as many keys as it allows.
    KeysFull,
    /// The service holds as many unacknowledged events as it allows.
    EventsFull,
    /// No consumer has this name.
    UnknownConsumer,
    /// The service has 64 consumers already.
    TooManyConsumers,
    /// Events after the cursor have been dropped. See [`Error::oldest_cursor`].
    Trimmed,
    /// The cursor does not belong to this stream of events.
    OtherHistory,
    /// The call has waited for so long that its key may have been forgotten.
    TooOld,
    /// The command's consumer has acknowledged its cursor before, so it was not applied again.
    AlreadyAcknowledged,
    /// The service has called [`Context::refuse`](crate::Context::refuse). See [`Error::reply`].
    ByService,
    /// The same, but its reply was too long to send or to store.
    ByServiceReplyLost,
}

/// A failure, with a message for people.
#[derive(Clone, Eq, PartialEq)]
pub struct Error {
    kind: ErrorKind,
    message: String,
    pub(crate) refusal: Option<Refusal>,
    pub(crate) oldest: Option<Cursor>,
    pub(crate) reply: Option<Vec<u8>>,
}

impl Error {
    pub(crate) fn new(kind: ErrorKind, message: impl Into<String>) -> Self {
        Self { kind, message: message.into(), refusal: None, oldest: None, reply: None }
    }

    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        Self::new(ErrorKind::InvalidInput, message)
    }

    /// Returns the category of the error.
    pub fn kind(&self) -> ErrorKind {
        self.kind
    }

    /// Returns why the request was refused, if it was.
    pub fn refusal(&self) -> Option<Refusal> {
        self.refusal
    }

    /// Returns the service's reply, after [`Refusal::ByService`].
    pub fn reply(&self) -> Option<&[u8]> {
        self.reply.as_deref()
    }

    /// Returns the refusal, if a handler has refused the request.
    pub fn problem(&self) -> Option<Problem> {
        Problem::parse(self.reply()?)
    }

    /// Returns the oldest cursor that works, after a read has failed with [`Refusal::Trimmed`].
    pub fn oldest_cursor(&self) -> Option<Cursor> {
        self.oldest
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
