//! The requests and responses that the client and the harness share.

use crate::ffi::{self, Zeroed};
use crate::{sys, Cursor, Error, ErrorKind, EventStatus, Refusal, Result, ServiceEvent};

/// Any call or query, for [`Client::try_request`](crate::Client::try_request) and for options that
/// the shorter methods lack.
#[derive(Clone, Copy, Debug)]
#[must_use]
pub struct Request<'a> {
    kind: sys::tern_request_kind,
    bytes: &'a [u8],
    cursor: Option<Cursor>,
    key: Option<&'a [u8]>,
    sequence: u64,
    caller: Option<&'a [u8]>,
    consumer: Option<&'a str>,
    max_bytes: u32,
}

impl<'a> Request<'a> {
    fn new(kind: sys::tern_request_kind, bytes: &'a [u8], cursor: Option<Cursor>) -> Self {
        Self {
            kind,
            bytes,
            cursor,
            key: None,
            sequence: 0,
            caller: None,
            consumer: None,
            max_bytes: 0,
        }
    }

    /// Applies a command.
    pub fn command(command: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        Self::new(sys::TERN_REQUEST_COMMAND, command.as_ref(), None)
    }

    /// Asks the service's `on_query`.
    pub fn query(request: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        Self::new(sys::TERN_REQUEST_QUERY, request.as_ref(), None)
    }

    /// Reads the events after the cursor, or from the oldest retained one.
    pub fn events(after: Option<Cursor>) -> Self {
        Self::new(sys::TERN_REQUEST_EVENTS, &[], after)
    }

    /// Reads the [`EventStatus`].
    pub fn event_status() -> Self {
        Self::new(sys::TERN_REQUEST_EVENT_STATUS, &[], None)
    }

    /// Adds a consumer unless it exists.
    pub fn add_consumer(name: &'a str) -> Self {
        Self::new(sys::TERN_REQUEST_ADD_CONSUMER, name.as_bytes(), None)
    }

    /// Removes a consumer if it exists.
    pub fn remove_consumer(name: &'a str) -> Self {
        Self::new(sys::TERN_REQUEST_REMOVE_CONSUMER, name.as_bytes(), None)
    }

    /// Acknowledges the events up to the cursor.
    pub fn acknowledge(name: &'a str, cursor: Cursor) -> Self {
        Self::new(sys::TERN_REQUEST_ACKNOWLEDGE, name.as_bytes(), Some(cursor))
    }

    /// Gives a command an idempotency key of 1 to 255 bytes.
    pub fn key(self, key: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        Self { key: Some(key.as_ref()), ..self }
    }

    /// Numbers a series of commands that share a key. Only the highest one's result is kept.
    pub fn sequence(self, sequence: u64) -> Self {
        Self { sequence, ..self }
    }

    /// Sets the principal that the service sees. Only members, operators and a harness may do so.
    pub fn caller(self, principal: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        Self { caller: Some(principal.as_ref()), ..self }
    }

    /// Makes a command also acknowledge the events up to the cursor. Both happen or neither does.
    pub fn acknowledging(self, name: &'a str, cursor: Cursor) -> Self {
        Self { consumer: Some(name), cursor: Some(cursor), ..self }
    }

    /// Limits a batch of events, which has at least one if there is one. The default is 256 KiB.
    pub fn max_bytes(self, max_bytes: u32) -> Self {
        Self { max_bytes: max_bytes.max(1), ..self }
    }

    pub(crate) fn with_raw(self, body: impl FnOnce(&sys::tern_request) -> i32) -> i32 {
        let cursor = self.cursor.map(Cursor::to_raw);
        body(&sys::tern_request {
            size: size_of::<sys::tern_request>(),
            kind: self.kind as i32,
            max_bytes: self.max_bytes,
            bytes: sys::tern_bytes::new(self.bytes),
            cursor: cursor.as_ref().map_or(std::ptr::null(), std::ptr::from_ref),
            key: self.key.map_or(Zeroed::zeroed(), sys::tern_bytes::new),
            key_sequence: self.sequence,
            principal: self.caller.map_or(Zeroed::zeroed(), sys::tern_bytes::new),
            consumer: self
                .consumer
                .map_or(Zeroed::zeroed(), |it| sys::tern_bytes::new(it.as_bytes())),
        })
    }

    /// # Safety
    /// Any response that `send` fills in must stay valid until this returns.
    pub(crate) unsafe fn run(
        self,
        send: impl FnOnce(&sys::tern_request, &mut sys::tern_response) -> i32,
    ) -> Result<Response> {
        let mut raw = sys::tern_response::zeroed();
        let status = self.with_raw(|request| send(request, &mut raw));
        if raw.status == sys::TERN_CALL_OK as i32 {
            ffi::check(status)?;
        }
        // SAFETY: The caller guarantees it.
        unsafe { Response::copy(&raw, self.kind >= sys::TERN_REQUEST_QUERY) }
    }
}

/// The result of a [`Request`]. The fields that do not apply to it are empty.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Response {
    /// The service's reply to a command or a query.
    pub reply: Vec<u8>,
    /// The last event that a query reflects or a batch holds, if the service has events.
    pub cursor: Option<Cursor>,
    /// A batch of events.
    pub events: Vec<ServiceEvent>,
    /// The result of [`Request::event_status`].
    pub event_status: Option<EventStatus>,
}

impl Response {
    /// Decodes the result of a handler.
    pub fn json<R: serde::de::DeserializeOwned>(&self) -> Result<R> {
        serde_json::from_slice(&self.reply).map_err(|error| {
            Error::new(ErrorKind::ReplyLost, format!("cannot decode the result: {error}"))
        })
    }

    /// # Safety
    /// Everything that `raw` points to must be valid.
    pub(crate) unsafe fn copy(raw: &sys::tern_response, is_query: bool) -> Result<Self> {
        // SAFETY: The caller guarantees it.
        unsafe {
            Ok(Self {
                reply: outcome(raw, raw.bytes.as_slice(), is_query)?.to_vec(),
                cursor: cursor_of(raw),
                events: (0..raw.event_count)
                    .map(|i| ServiceEvent::copy(&*raw.events.add(i)))
                    .collect(),
                event_status: raw.event_status.as_ref().map(|status| EventStatus::copy(status)),
            })
        }
    }
}

fn cursor_of(raw: &sys::tern_response) -> Option<Cursor> {
    (raw.has_cursor != 0).then_some(Cursor::from_raw(raw.cursor))
}

/// Returns the response's bytes as its reply, or as the text of its error.
pub(crate) fn outcome<'a>(
    raw: &sys::tern_response,
    bytes: &'a [u8],
    is_query: bool,
) -> Result<&'a [u8]> {
    let kind = match raw.status as sys::tern_call_status {
        sys::TERN_CALL_OK => return Ok(bytes),
        sys::TERN_CALL_FAILED if is_query => ErrorKind::QueryFailed,
        _ if is_query => ErrorKind::NotAnswered,
        sys::TERN_CALL_FAILED => ErrorKind::CommandFailed,
        sys::TERN_CALL_REPLY_LOST => ErrorKind::ReplyLost,
        sys::TERN_CALL_NOT_APPLIED => ErrorKind::NotApplied,
        _ => ErrorKind::OutcomeUnknown,
    };
    let mut error = Error::new(kind, String::from_utf8_lossy(bytes));
    error.refusal = refusal_of(raw);
    error.reply = (error.refusal == Some(Refusal::ByService)).then(|| bytes.to_vec());
    error.oldest = cursor_of(raw).filter(|_| error.refusal == Some(Refusal::Trimmed));
    Err(error)
}

fn refusal_of(raw: &sys::tern_response) -> Option<Refusal> {
    Some(match raw.refusal as sys::tern_refusal {
        sys::TERN_REFUSAL_UNSUPPORTED => Refusal::Unsupported,
        sys::TERN_REFUSAL_INVALID => Refusal::Invalid,
        sys::TERN_REFUSAL_FORBIDDEN => Refusal::Forbidden,
        sys::TERN_REFUSAL_KEY_REUSED => Refusal::KeyReused,
        sys::TERN_REFUSAL_STALE_SEQUENCE => Refusal::StaleSequence,
        sys::TERN_REFUSAL_KEYS_FULL => Refusal::KeysFull,
        sys::TERN_REFUSAL_EVENTS_FULL => Refusal::EventsFull,
        sys::TERN_REFUSAL_UNKNOWN_CONSUMER => Refusal::UnknownConsumer,
        sys::TERN_REFUSAL_TOO_MANY_CONSUMERS => Refusal::TooManyConsumers,
        sys::TERN_REFUSAL_TRIMMED => Refusal::Trimmed,
        sys::TERN_REFUSAL_OTHER_HISTORY => Refusal::OtherHistory,
        sys::TERN_REFUSAL_TOO_OLD => Refusal::TooOld,
        sys::TERN_REFUSAL_ALREADY_ACKNOWLEDGED => Refusal::AlreadyAcknowledged,
        sys::TERN_REFUSAL_BY_SERVICE => Refusal::ByService,
        sys::TERN_REFUSAL_BY_SERVICE_REPLY_LOST => Refusal::ByServiceReplyLost,
        _ => return None,
    })
}

/// Defines the short forms of a `request` method with this receiver.
macro_rules! request_methods {
    ($receiver:ty) => {
        /// Applies a command with an idempotency key. Of all the calls that one principal makes with
        /// this key, from any process, only one is applied, and the others get its result.
        pub fn call_with_key(
            self: $receiver,
            command: impl AsRef<[u8]>,
            key: impl AsRef<[u8]>,
        ) -> Result<Vec<u8>> {
            Ok(self.request(Request::command(&command).key(&key))?.reply)
        }

        /// Returns a reply that reflects everything acknowledged or read before. It logs nothing.
        pub fn query(self: $receiver, request: impl AsRef<[u8]>) -> Result<Vec<u8>> {
            Ok(self.read(request)?.reply)
        }

        /// Applies a named command once, and returns its result. For a key or a caller, make a
        /// [`Request`] of [`named`](crate::named).
        pub fn call_handler<R: serde::de::DeserializeOwned>(
            self: $receiver,
            name: &str,
            arguments: impl serde::Serialize,
        ) -> Result<R> {
            self.request(Request::command(&crate::named(name, arguments)?))?.json()
        }

        /// Makes a named query, and returns its result.
        pub fn query_handler<R: serde::de::DeserializeOwned>(
            self: $receiver,
            name: &str,
            arguments: impl serde::Serialize,
        ) -> Result<R> {
            self.read(crate::named(name, arguments)?)?.json()
        }

        /// Like `query`, with the cursor from which events continue the reply without a gap.
        pub fn read(self: $receiver, request: impl AsRef<[u8]>) -> Result<Response> {
            self.request(Request::query(&request))
        }

        /// Returns a batch of the events after the cursor, or from the oldest retained one. If there
        /// are none, a member waits for up to a second.
        pub fn read_events(self: $receiver, after: Option<Cursor>) -> Result<Vec<ServiceEvent>> {
            Ok(self.request(Request::events(after))?.events)
        }

        /// Returns which events the service retains, and for whom.
        pub fn event_status(self: $receiver) -> Result<EventStatus> {
            Ok(self.request(Request::event_status())?.event_status.unwrap_or_default())
        }

        /// Adds a consumer. The service keeps events until every consumer has acknowledged them.
        pub fn add_consumer(self: $receiver, name: &str) -> Result<()> {
            self.request(Request::add_consumer(name)).map(drop)
        }

        /// Removes a consumer if it exists.
        pub fn remove_consumer(self: $receiver, name: &str) -> Result<()> {
            self.request(Request::remove_consumer(name)).map(drop)
        }

        /// Records that the consumer no longer needs the events up to the cursor.
        pub fn acknowledge(self: $receiver, name: &str, cursor: Cursor) -> Result<()> {
            self.request(Request::acknowledge(name, cursor)).map(drop)
        }

        /// Applies a command and acknowledges the cursor, both or neither, even if the events are
        /// full. A repetition is refused, so each event's result arrives once.
        pub fn call_and_acknowledge(
            self: $receiver,
            command: impl AsRef<[u8]>,
            name: &str,
            cursor: Cursor,
        ) -> Result<Vec<u8>> {
            Ok(self.request(Request::command(&command).acknowledging(name, cursor))?.reply)
        }
    };
}
pub(crate) use request_methods;
