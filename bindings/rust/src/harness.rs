//! Drives one service from a unit test.

use std::cell::Cell;
use std::fmt;
use std::marker::PhantomData;
use std::time::Duration;

use crate::callbacks::{Hosted, Instance};
use crate::ffi::{self, Handle};
use crate::request::request_methods;
use crate::{
    sys, CloseReason, Cursor, Error, ErrorKind, EventStatus, Request, Response, Result,
    ServiceEvent, Session, StateMachine,
};

/// Runs one service on this thread, with no cluster, threads or files.
///
/// Before a method returns, the harness delivers the messages that the service offered and fires the
/// timers that are due. A panic in the service becomes an error of the kind
/// [`Service`](ErrorKind::Service), and so does every later use of that instance.
pub struct Harness<S>(Hosted<S>);

// Callbacks run only in methods that take `&mut self`, so they cannot overlap with `service`.
impl<S: StateMachine> Harness<S> {
    /// Starts the service at its newest version. Cluster time starts at 2024-01-01 00:00 UTC.
    pub fn new(factory: impl Fn() -> S + 'static) -> Result<Self> {
        Self::at_version(factory, *S::VERSIONS.end())
    }

    /// Starts the service at an earlier version, to test an upgrade.
    pub fn at_version(factory: impl Fn() -> S + 'static, version: u8) -> Result<Self> {
        // SAFETY: A harness calls back on the thread that uses it, and this type is not Send.
        unsafe {
            Hosted::open(factory, |table, out| sys::tern_harness_open(table, version.into(), out))
        }
        .map(Self)
    }

    /// Opens a session.
    pub fn connect(&mut self) -> Result<Session> {
        self.connect_as([])
    }

    /// Opens a session that has authenticated as `principal`.
    pub fn connect_as(&mut self, principal: impl AsRef<[u8]>) -> Result<Session> {
        let (name, mut id) = (principal.as_ref(), 0);
        // SAFETY: The library copies the bytes, and the output is writable.
        ffi::check(unsafe {
            sys::tern_harness_connect(self.0.raw(), name.as_ptr().cast(), name.len(), &mut id)
        })?;
        Ok(Session(id))
    }

    /// Closes a session.
    pub fn disconnect(&mut self, session: Session, reason: CloseReason) -> Result<()> {
        let reason = match reason {
            CloseReason::Client => sys::TERN_CLOSED_BY_CLIENT,
            CloseReason::Service => sys::TERN_CLOSED_BY_SERVICE,
            CloseReason::Timeout => sys::TERN_CLOSED_BY_TIMEOUT,
        };
        // SAFETY: The library validates its arguments.
        ffi::check(unsafe { sys::tern_harness_disconnect(self.0.raw(), session.0, reason as i32) })
    }

    /// Returns whether the session is open.
    pub fn is_connected(&self, session: Session) -> Result<bool> {
        let mut is_open = 0;
        // SAFETY: The output is writable.
        ffi::check(unsafe {
            sys::tern_harness_is_connected(self.0.raw(), session.0, &mut is_open)
        })?;
        Ok(is_open != 0)
    }

    /// Delivers a message, and returns the session's unread replies.
    pub fn send(&mut self, session: Session, message: impl AsRef<[u8]>) -> Result<Vec<Vec<u8>>> {
        let bytes = message.as_ref();
        // SAFETY: The library copies the bytes.
        ffi::check(unsafe {
            sys::tern_harness_send(self.0.raw(), session.0, bytes.as_ptr().cast(), bytes.len())
        })?;
        self.take_replies(session)
    }

    /// Makes an exactly-once call in a session of its own, and returns the reply.
    pub fn call(&mut self, command: impl AsRef<[u8]>) -> Result<Vec<u8>> {
        Ok(self.request(Request::command(&command))?.reply)
    }

    /// Makes any call or query, without waiting. A query that changes what the service saves gives
    /// an error of the kind [`Service`](ErrorKind::Service).
    pub fn request(&mut self, request: Request) -> Result<Response> {
        let (harness, session) = (self.0.raw(), sys::TERN_NO_SESSION.into());
        // SAFETY: The response is valid until the harness is used again.
        unsafe { request.run(|raw, out| sys::tern_harness_request(harness, session, raw, out)) }
    }

    request_methods!(&mut Self);

    /// Replays the entries since the last restart on a new instance, which must emit the same events.
    pub fn verify_events(&mut self) -> Result<()> {
        // SAFETY: The library validates the handle.
        ffi::check(unsafe { sys::tern_harness_verify_events(self.0.raw()) })
    }

    /// Replays the entries since the last restart on this service and on another build of it. Each
    /// entry must have the same outcome in both.
    pub fn verify_outcomes<T: StateMachine>(
        &mut self,
        other: impl Fn() -> T + 'static,
    ) -> Result<()> {
        let other = Harness::new(other)?;
        // SAFETY: The library validates the handles, and both outlive the call.
        ffi::check(unsafe { sys::tern_harness_verify_outcomes(self.0.raw(), other.0.raw()) })
    }

    /// Returns the session's unread replies, such as those that a timer caused.
    pub fn take_replies(&mut self, session: Session) -> Result<Vec<Vec<u8>>> {
        // SAFETY: The output is writable.
        copy_all(|_, out| unsafe { sys::tern_harness_take_reply(self.0.raw(), session.0, out) })
    }

    /// Moves cluster time forward by a whole number of milliseconds. Each timer fires at its deadline.
    pub fn advance(&mut self, duration: Duration) -> Result<()> {
        // SAFETY: The library validates its arguments.
        ffi::check(unsafe { sys::tern_harness_advance(self.0.raw(), ffi::nanos(duration)) })
    }

    /// Returns the cluster time, as the time since 1970.
    pub fn time(&self) -> Result<Duration> {
        let mut nanos = 0;
        // SAFETY: The output is writable.
        ffi::check(unsafe { sys::tern_harness_time(self.0.raw(), &mut nanos) })?;
        Ok(ffi::duration(nanos))
    }

    /// Puts a newer service version in force.
    pub fn raise_version(&mut self, version: u8) -> Result<()> {
        // SAFETY: The library validates its arguments.
        ffi::check(unsafe { sys::tern_harness_raise_version(self.0.raw(), version.into()) })
    }

    /// Returns the current instance of the service.
    pub fn service(&self) -> Result<&S> {
        let mut instance = std::ptr::null_mut();
        // SAFETY: The output is writable.
        ffi::check(unsafe { sys::tern_harness_instance(self.0.raw(), &mut instance) })?;
        // SAFETY: The instance lives, and gets no callback, until the next use of `&mut self`.
        let service = unsafe { Instance::peek(instance) };
        service.ok_or_else(|| Error::new(ErrorKind::Other, "the service did not start"))
    }

    /// Saves the service, its sessions, its timers and the cluster time.
    pub fn take_snapshot(&mut self) -> Result<Snapshot> {
        // SAFETY: The output is writable.
        let handle =
            Handle::open(|out| unsafe { sys::tern_harness_take_snapshot(self.0.raw(), out) })?;
        Ok(Snapshot(handle, PhantomData))
    }

    /// Takes a snapshot and loads it into a new instance.
    pub fn restart(&mut self) -> Result<()> {
        let snapshot = self.take_snapshot()?;
        self.restart_from(&snapshot)
    }

    /// Returns to a snapshot with a new instance. It also recovers from a panic.
    pub fn restart_from(&mut self, snapshot: &Snapshot) -> Result<()> {
        // SAFETY: The library validates both handles.
        ffi::check(unsafe { sys::tern_harness_restart(self.0.raw(), snapshot.0.raw()) })
    }
}

impl<S> fmt::Debug for Harness<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Harness").finish_non_exhaustive()
    }
}

/// A snapshot that any [`Harness`] can load. One thread at a time may use it.
#[derive(Debug)]
pub struct Snapshot(Handle, PhantomData<Cell<()>>);

impl Snapshot {
    /// Returns the records that `save` wrote, after any tables of keys and events.
    pub fn records(&self) -> Result<Vec<Vec<u8>>> {
        // SAFETY: The output is writable.
        copy_all(|index, out| unsafe { sys::tern_snapshot_record(self.0.raw(), index, out) })
    }
}

/// Copies what a function of the library returns, until it gives `TERN_AGAIN`.
fn copy_all(mut next: impl FnMut(usize, &mut sys::tern_bytes) -> i32) -> Result<Vec<Vec<u8>>> {
    let mut all = Vec::new();
    while let Some(bytes) = ffi::try_get(|out| next(all.len(), out))? {
        // SAFETY: The bytes are valid at least until the next call into the library.
        all.push(unsafe { bytes.as_slice() }.to_vec());
    }
    Ok(all)
}
