//! The exactly-once client and the plain client.

use std::time::Duration;

use crate::ffi::{self, Handle};
use crate::request::{outcome, request_methods};
use crate::{sys, Cursor, Error, ErrorKind, EventStatus, Request, Response, Result, ServiceEvent};

/// The options of both kinds of client.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct ClientOptions {
    /// Lines of `name=value`. With `aeron.dir`, the client uses the media driver that runs in that
    /// directory. Otherwise the process's clients share an embedded one.
    pub settings: String,
    /// Sent to the cluster's authenticator with the request to connect.
    pub credentials: Vec<u8>,
    /// How long a call may take, including connecting and failovers. The default is 30 s.
    pub call_timeout: Duration,
    /// The most unfinished calls. The default is 4,096.
    pub max_calls: u32,
}

impl Default for ClientOptions {
    fn default() -> Self {
        Self {
            settings: String::new(),
            credentials: Vec::new(),
            call_timeout: Duration::from_secs(30),
            max_calls: 4096,
        }
    }
}

/// Identifies a call. A client numbers its calls from 1.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct CallId(pub u64);

/// What [`Client::poll`] received. It borrows the client's buffer.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Event<'a> {
    /// A call has finished, with its reply or an error as from [`Client::call`]. Calls finish in the
    /// order in which they began.
    Finished(CallId, Result<&'a [u8]>),
    /// A message from the service that is not a reply. It arrives at most once.
    Message(&'a [u8]),
}

/// A client whose commands are applied exactly once. It connects when it is first used, resends
/// through failovers, and reconnects when it loses its session. Dropping it abandons unfinished calls.
#[derive(Debug)]
pub struct Client(Connection);

impl Client {
    /// Creates a client of the members in a list such as `alpha:9000,beta:9000,gamma:9000`.
    pub fn new(members: &str) -> Result<Self> {
        Self::with_options(members, &ClientOptions::default())
    }

    /// Like [`new`](Self::new), with options.
    pub fn with_options(members: &str, options: &ClientOptions) -> Result<Self> {
        Connection::open(members, options, true).map(Self)
    }

    /// Sends a command and waits for its reply. The [kind](Error::kind) of an error says whether the
    /// command was applied, and the client stays usable.
    pub fn call(&mut self, command: impl AsRef<[u8]>) -> Result<Vec<u8>> {
        self.call_shared(command)
    }

    /// Like [`call`](Self::call), for threads that share the client. Their calls are in flight together.
    pub fn call_shared(&self, command: impl AsRef<[u8]>) -> Result<Vec<u8>> {
        Ok(self.request(Request::command(&command))?.reply)
    }

    /// Makes any call or query, and waits for its response.
    pub fn request(&self, request: Request) -> Result<Response> {
        // SAFETY: The response is valid until this thread uses the client again.
        unsafe { request.run(|raw, out| sys::tern_client_request(self.0.raw(), raw, out)) }
    }

    request_methods!(&Self);

    /// Iterates over the events after the cursor, or from the oldest retained one, and waits for
    /// more. It never skips an event, and ends after its first error. Resume from the last cursor.
    pub fn follow_events(&self, after: Option<Cursor>) -> FollowEvents<'_> {
        FollowEvents { client: Some(self), after, batch: Default::default() }
    }

    /// How often the client has got a new session or a new leader. It may have missed an
    /// [`Event::Message`] each time.
    pub fn reconnects(&self) -> Result<u64> {
        let mut count = 0;
        // SAFETY: The library validates the handle, and the output is writable.
        ffi::check(unsafe { sys::tern_client_reconnects(self.0.raw(), &mut count) })?;
        Ok(count)
    }

    /// Queues a command without waiting. [`poll`](Self::poll) sends it and returns its result.
    /// `None` means that too many calls are unfinished and this one has not begun: poll and repeat it.
    #[must_use = "the call has not begun unless this is Ok(Some(_))"]
    pub fn try_call(&mut self, command: impl AsRef<[u8]>) -> Result<Option<CallId>> {
        self.try_request(Request::command(&command))
    }

    /// Like [`try_call`](Self::try_call), for any call or query. Queries finish in any order.
    #[must_use = "the request has not begun unless this is Ok(Some(_))"]
    pub fn try_request(&mut self, request: Request) -> Result<Option<CallId>> {
        let (client, mut id) = (self.0.raw(), 0);
        // SAFETY: The library copies the request, and the output is writable.
        let begin = |raw: &_| unsafe { sys::tern_client_begin_request(client, raw, 0, &mut id) };
        let status = request.with_raw(begin);
        Ok(ffi::ready(status)?.then_some(CallId(id)))
    }

    /// Sends queued commands and returns the next event, or `None` if there is none within `timeout`.
    /// With `Duration::ZERO` it does not wait.
    pub fn poll(&mut self, timeout: Duration) -> Result<Option<Event<'_>>> {
        let client = self.0.raw();
        let Some((event, bytes)) = self.0.poll(timeout)? else { return Ok(None) };
        let id = CallId(event.id);
        Ok(Some(match event.kind as sys::tern_event_kind {
            sys::TERN_EVENT_MESSAGE => Event::Message(bytes),
            _ if event.status == sys::TERN_CALL_OK as i32 => Event::Finished(id, Ok(bytes)),
            kind => {
                let is_query = kind == sys::TERN_EVENT_QUERY_RESULT;
                Event::Finished(id, outcome(&last_response(client)?, bytes, is_query))
            }
        }))
    }

    /// Returns the whole response, with its cursor and events, after [`poll`](Self::poll) has returned
    /// a success on this thread. After a failure it returns `None`.
    pub fn last_response(&self) -> Option<Response> {
        // SAFETY: The response is valid until this thread uses the client again.
        unsafe { Response::copy(&last_response(self.0.raw()).ok()?, false) }.ok()
    }
}

fn last_response(client: sys::tern_client) -> Result<sys::tern_response> {
    // SAFETY: The output is writable, and the last event's bytes stay valid.
    ffi::get(|out| unsafe { sys::tern_client_last_response(client, out) })
}

/// The iterator of [`Client::follow_events`].
#[derive(Debug)]
#[must_use]
pub struct FollowEvents<'a> {
    /// It is `None` after an error.
    client: Option<&'a Client>,
    after: Option<Cursor>,
    batch: std::vec::IntoIter<ServiceEvent>,
}

impl Iterator for FollowEvents<'_> {
    type Item = Result<ServiceEvent>;

    fn next(&mut self) -> Option<Self::Item> {
        while self.batch.len() == 0 {
            match self.client?.request(Request::events(self.after)) {
                Ok(read) => (self.after, self.batch) = (read.cursor, read.events.into_iter()),
                Err(error) => {
                    self.client = None;
                    return Some(Err(error));
                }
            }
        }
        self.batch.next().map(Ok)
    }
}

/// What [`PlainClient::poll`] received. It borrows the client's buffer.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum PlainEvent<'a> {
    /// A message from the service.
    Message(&'a [u8]),
    /// This member is the new leader. Messages in flight may have been lost.
    NewLeader(i32),
    /// The cluster refused a message for this reason.
    Rejected(String),
}

/// A client of any service, including a Java one. A failover can lose its messages. It loses its
/// session unless it sends or polls every few seconds.
#[derive(Debug)]
pub struct PlainClient(Connection);

impl PlainClient {
    /// Waits for a session with the leader, for at most `aeron.cluster.message.timeout` (5 s).
    pub fn connect(members: &str, options: &ClientOptions) -> Result<Self> {
        let connection = Connection::open(members, options, false)?;
        // SAFETY: The library validates the handle.
        ffi::check(unsafe { sys::tern_client_connect(connection.raw(), -1) })?;
        Ok(Self(connection))
    }

    /// Queues a message for the leader. It fails with [`ErrorKind::Timeout`], and sends nothing, if
    /// that is not possible within `timeout`. Only a response proves that the message was applied.
    pub fn send(&mut self, message: impl AsRef<[u8]>, timeout: Duration) -> Result<()> {
        let (bytes, timeout) = (message.as_ref(), ffi::nanos(timeout));
        // SAFETY: The library copies the bytes.
        let status = unsafe {
            sys::tern_client_send(self.0.raw(), bytes.as_ptr().cast(), bytes.len(), timeout)
        };
        if ffi::ready(status)? {
            return Ok(());
        }
        Err(Error::new(ErrorKind::Timeout, "the leader did not take the message in time"))
    }

    /// Returns the next event, or `None` if there is none within `timeout`.
    pub fn poll(&mut self, timeout: Duration) -> Result<Option<PlainEvent<'_>>> {
        Ok(self.0.poll(timeout)?.map(|(event, bytes)| match event.kind as sys::tern_event_kind {
            sys::TERN_EVENT_NEW_LEADER => PlainEvent::NewLeader(event.id as i32),
            sys::TERN_EVENT_REJECTED => PlainEvent::Rejected(String::from_utf8_lossy(bytes).into()),
            _ => PlainEvent::Message(bytes),
        }))
    }
}

#[derive(Debug)]
pub(crate) struct Connection(Handle);

impl Connection {
    pub(crate) fn open(members: &str, options: &ClientOptions, exactly_once: bool) -> Result<Self> {
        let members = ffi::c_string("the list of members", members)?;
        let settings = ffi::c_string("the settings", options.settings.as_str())?;
        let options = sys::tern_client_options {
            size: size_of::<sys::tern_client_options>(),
            endpoints: members.as_ptr(),
            settings: settings.as_ptr(),
            exactly_once: exactly_once.into(),
            max_calls: ffi::positive("max_calls", options.max_calls)?,
            call_timeout_ns: ffi::positive("call_timeout", ffi::nanos(options.call_timeout))?,
            credentials: sys::tern_bytes {
                data: options.credentials.as_ptr().cast(),
                length: options.credentials.len(),
            },
        };
        // SAFETY: The library copies the options, whose pointers are valid until this returns.
        Handle::open(|out| unsafe { sys::tern_client_open(&options, out) }).map(Self)
    }

    pub(crate) fn raw(&self) -> sys::tern_client {
        self.0.raw()
    }

    fn poll(&mut self, timeout: Duration) -> Result<Option<(sys::tern_event, &[u8])>> {
        let timeout = ffi::nanos(timeout);
        // SAFETY: The library validates the handle, and the output is writable.
        let event = ffi::try_get(|out| unsafe { sys::tern_client_poll(self.raw(), timeout, out) })?;
        // SAFETY: The bytes are valid until the client is used again, which the borrow prevents.
        Ok(event.map(|event| (event, unsafe { event.bytes.as_slice() })))
    }
}
