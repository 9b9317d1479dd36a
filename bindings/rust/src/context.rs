//! What a service can ask of the cluster while it applies an entry.

use std::fmt::Display;
use std::marker::PhantomData;
use std::time::Duration;

use serde::Serialize;

use crate::{ffi, handlers, store, sys, Error, ErrorKind, Problem, Result, Rows, SqlError, Value};

/// The id of a client's session. It is the same on every member, so a service may save it.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct Session(pub i64);

/// The cluster, as a callback of a [`StateMachine`](crate::StateMachine) sees it.
///
/// Requests never wait: they are queued, and carried out when the callback returns. A request that
/// the cluster cannot take, such as a message that is too long for the log, ends the member, because
/// dropping it could make this member differ from the others.
#[derive(Debug)]
pub struct Context {
    raw: sys::tern_context,
    sender: Option<Session>,
    refused: Option<Error>,
    on_one_thread: PhantomData<*const ()>,
}

// No method returns a borrow of the library's memory, so nothing can outlive the callback.
impl Context {
    #[inline]
    pub(crate) fn new(raw: sys::tern_context, session: i64) -> Self {
        let sender = (session != i64::from(sys::TERN_NO_SESSION)).then_some(Session(session));
        Self { raw, sender, refused: None, on_one_thread: PhantomData }
    }

    /// Returns the first request that the library refused.
    #[inline]
    pub(crate) fn finish(self) -> Result<()> {
        self.refused.map_or(Ok(()), Err)
    }

    #[inline]
    fn note(&mut self, status: i32) {
        if status != sys::TERN_OK && self.refused.is_none() {
            self.refused = ffi::check(status).err();
        }
    }

    /// Returns the session that sent the message, or that opens or closes. Offered messages, timers
    /// and other entries have none.
    pub fn sender(&self) -> Option<Session> {
        self.sender
    }

    /// Sends a message to the [sender](Self::sender), if there is one. The last answer to a call is
    /// its reply. Call it on every member; only the leader sends.
    pub fn answer(&mut self, message: impl AsRef<[u8]>) {
        if let Some(sender) = self.sender {
            self.answer_to(sender, message);
        }
    }

    /// Sends a message to any client. It does nothing if the session is not open.
    pub fn answer_to(&mut self, session: Session, message: impl AsRef<[u8]>) {
        let bytes = message.as_ref();
        // SAFETY: The library validates the context and copies the bytes.
        self.note(unsafe {
            sys::tern_answer(self.raw, session.0, bytes.as_ptr().cast(), bytes.len())
        });
    }

    /// Appends a message to the log, which `on_message` later receives without a sender.
    pub fn offer(&mut self, message: impl AsRef<[u8]>) {
        let bytes = message.as_ref();
        // SAFETY: The library validates the context and copies the bytes.
        self.note(unsafe { sys::tern_offer(self.raw, bytes.as_ptr().cast(), bytes.len()) });
    }

    /// Appends an event to the service's stream. It needs [`EVENTS`](crate::StateMachine::EVENTS).
    /// An event above 64 KiB panics, so check the length of what a client has sent.
    #[track_caller]
    pub fn emit(&mut self, event: impl AsRef<[u8]>) {
        let bytes = event.as_ref();
        // SAFETY: The library validates the context and copies the bytes.
        let status = unsafe { sys::tern_emit(self.raw, bytes.as_ptr().cast(), bytes.len()) };
        ffi::check(status).expect("cannot emit the event");
    }

    /// Runs one statement in the service's store, with an argument for each `?`. It needs a
    /// [`SCHEMA`](crate::StateMachine::SCHEMA), and may write only in the callbacks of log entries.
    pub fn execute(&self, sql: &str, arguments: &[Value]) -> Result<Rows, SqlError> {
        store::execute(self.raw, sql, arguments)
    }

    /// Refuses the command or the query when the callback returns, and gives its caller this reply.
    /// That undoes the command's rows, events and requests, but not changes to the service's
    /// fields. It panics outside `on_message` and `on_query`.
    #[track_caller]
    pub fn refuse(&self, reply: impl AsRef<[u8]>) {
        let bytes = reply.as_ref();
        // SAFETY: The library validates the context and copies the bytes.
        let status = unsafe { sys::tern_refuse(self.raw, bytes.as_ptr().cast(), bytes.len()) };
        ffi::check(status).expect("cannot refuse");
    }

    pub(crate) fn refuse_unnamed(&self) {
        let message = "the service takes only requests that name a handler".into();
        Problem { message, ..Problem::new(400, "invalid") }.refuse(self.raw).expect(CURRENT);
    }

    /// Returns the principal for whom the running handler works, which is empty without security.
    /// It panics outside a handler.
    #[track_caller]
    pub fn caller(&self) -> String {
        // SAFETY: The library validates the context, and the output is writable.
        let name = ffi::get(|out| unsafe { sys::tern_get_caller(self.raw, out) });
        // SAFETY: The bytes are valid during the callback.
        String::from_utf8_lossy(unsafe { name.expect("cannot name the caller").as_slice() }).into()
    }

    /// Runs a named command once, after this delay and for the same caller, and returns its id.
    /// Only the handler of a command may call this and [`cancel`](Self::cancel).
    pub fn schedule(
        &mut self,
        delay: Duration,
        name: &str,
        arguments: impl Serialize,
    ) -> Result<i64> {
        let (text, mut id) = (handlers::encode_arguments(arguments)?, 0);
        let [name, arguments] = [name.as_bytes(), &text].map(sys::tern_bytes::new);
        // SAFETY: The library validates the context and copies the bytes, and the output is writable.
        ffi::check(unsafe {
            sys::tern_schedule_command(self.raw, ffi::nanos(delay), name, arguments, &mut id)
        })?;
        Ok(id)
    }

    /// Returns false if that command has already run, or was cancelled before.
    pub fn cancel(&mut self, id: i64) -> Result<bool> {
        // SAFETY: The library validates the context.
        ffi::ready(unsafe { sys::tern_cancel_command(self.raw, id) })
    }

    /// Makes the current entry fail when its callback returns, as a panic would.
    pub fn fail(&mut self, reason: impl Display) {
        self.refused.get_or_insert_with(|| Error::new(ErrorKind::Service, reason.to_string()));
    }

    /// Returns whether the consumers of events are so far behind that calls are refused.
    pub fn events_full(&self) -> bool {
        let mut is_full = 0;
        // SAFETY: The library validates the context, and the output is writable.
        ffi::check(unsafe { sys::tern_events_full(self.raw, &mut is_full) }).expect(CURRENT);
        is_full != 0
    }

    /// Exports a number as a metric, which is not part of the state. It panics unless the name has
    /// 1 to 64 letters, digits, `_`, `-` and `.`.
    #[track_caller]
    pub fn set_metric(&self, name: &str, value: i64) {
        // SAFETY: The library validates the context and copies the name.
        let status =
            unsafe { sys::tern_set_metric(self.raw, name.as_ptr().cast(), name.len(), value) };
        ffi::check(status).expect("cannot set the metric");
    }

    /// Calls `on_timer` once, at or after `deadline`, which is a value of [`time`](Self::time). It
    /// moves an existing timer with that id. The id must not be `i64::MAX`.
    pub fn schedule_timer(&mut self, timer: i64, deadline: Duration) {
        // SAFETY: The library validates the context.
        self.note(unsafe { sys::tern_schedule_timer(self.raw, timer, ffi::nanos(deadline)) });
    }

    /// Cancels a timer. It still fires if its event is already in the log.
    pub fn cancel_timer(&mut self, timer: i64) {
        // SAFETY: The library validates the context.
        self.note(unsafe { sys::tern_cancel_timer(self.raw, timer) });
    }

    /// Closes a client's session.
    pub fn close_session(&mut self, session: Session) {
        // SAFETY: The library validates the context.
        self.note(unsafe { sys::tern_close_session(self.raw, session.0) });
    }

    /// Returns the timestamp of this entry, as the time since 1970. It is the only clock that a
    /// service may read.
    pub fn time(&self) -> Duration {
        ffi::duration(self.info().time_ns)
    }

    /// Returns the position of this entry in the log.
    pub fn log_position(&self) -> i64 {
        self.info().log_position
    }

    /// Returns the service version in force at this entry.
    pub fn version(&self) -> u8 {
        self.info().service_version as u8
    }

    /// Returns the open sessions in ascending order.
    pub fn sessions(&self) -> Vec<Session> {
        let (mut ids, mut count) = (std::ptr::null(), 0);
        // SAFETY: The library validates the context, and both outputs are writable.
        ffi::check(unsafe { sys::tern_get_sessions(self.raw, &mut ids, &mut count) })
            .expect(CURRENT);
        // SAFETY: The library has returned `count` ids, which are valid during the callback.
        (0..count).map(|index| Session(unsafe { *ids.add(index) })).collect()
    }

    /// Returns who the session authenticated as, or `None` if it is not open. For a gateway's
    /// session, that is the caller behind the gateway.
    pub fn principal(&self, session: Session) -> Option<Vec<u8>> {
        // SAFETY: The library validates the context, and the output is writable.
        let name = ffi::try_get(|out| unsafe { sys::tern_get_principal(self.raw, session.0, out) });
        // SAFETY: The bytes are valid during the callback.
        name.expect(CURRENT).map(|name| unsafe { name.as_slice() }.to_vec())
    }

    fn info(&self) -> sys::tern_cluster_info {
        // SAFETY: The library validates the context, and the output is writable.
        ffi::get(|out| unsafe { sys::tern_get_cluster_info(self.raw, out) }).expect(CURRENT)
    }
}

const CURRENT: &str = "a Context works only in the callback that received it";
