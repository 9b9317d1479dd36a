//! Presents a [`StateMachine`] to the library as a table of C callbacks.
//!
//! The callbacks rely on these guarantees of the ABI: `instance` is a pointer that `create` returned,
//! callbacks of one instance never overlap, and none follows `destroy` or the closing of the handle.

use std::any::{type_name, Any};
use std::ffi::{c_char, c_void, CString};
use std::mem::{self, ManuallyDrop};
use std::panic::{self, AssertUnwindSafe};
use std::ptr::NonNull;
use std::thread::{self, ThreadId};

use crate::ffi::{self, Handle, Zeroed};
use crate::{
    events, store, sys, CloseReason, Context, Handlers, Result, Role, Session, StateMachine,
};

/// `save` hands over about this much of a snapshot at a time.
const SAVE_PART_BYTES: usize = 64 * 1024;

type Outcome = Result<i32, Box<dyn std::error::Error>>;
type Factory<S> = Box<dyn Fn() -> S>;

/// An open handle, together with the factory that the library calls until the handle is closed.
pub struct Hosted<S> {
    handle: ManuallyDrop<Handle>,
    factory: NonNull<Factory<S>>,
}

impl<S: StateMachine> Hosted<S> {
    /// # Safety
    /// If the handle calls back on other threads, `S` must be `Send`, and `factory` `Send + Sync`.
    pub unsafe fn open(
        factory: impl Fn() -> S + 'static,
        open: impl FnOnce(&sys::tern_service, &mut sys::tern_handle) -> i32,
    ) -> Result<Self> {
        let mut table = table::<S>()?;
        let handlers = Handlers::of(S::handlers).describe();
        let handlers = handlers.map(|text| ffi::c_string("a handler", text)).transpose()?;
        table.handlers = handlers.as_ref().map_or(std::ptr::null(), |text| text.as_ptr());
        let factory = NonNull::from(Box::leak(Box::new(Box::new(factory) as Factory<S>)));
        table.user = factory.as_ptr().cast();
        let open = |events| {
            store::with_schema(S::SCHEMA, |steps| {
                (table.schema, table.schema_count) = (steps.as_ptr(), steps.len());
                Handle::open(|raw| open(&sys::tern_service { events, ..table }, raw))
            })
        };
        match events::with_options(S::EVENTS, std::ptr::null(), open) {
            Ok(handle) => Ok(Self { handle: ManuallyDrop::new(handle), factory }),
            Err(error) => {
                // SAFETY: It came from a Box, and without a handle the library does not keep it.
                drop(unsafe { Box::from_raw(factory.as_ptr()) });
                Err(error)
            }
        }
    }
}

impl<S> Hosted<S> {
    pub fn raw(&self) -> sys::tern_handle {
        self.handle.raw()
    }
}

impl<S> Drop for Hosted<S> {
    fn drop(&mut self) {
        // SAFETY: The field is not used again.
        if unsafe { ManuallyDrop::take(&mut self.handle) }.close() {
            // SAFETY: It came from a Box, and the library has stopped calling it.
            drop(unsafe { Box::from_raw(self.factory.as_ptr()) });
        }
    }
}

/// What the library knows as an instance.
pub struct Instance<S> {
    /// A raw pointer from a Box, because `saving` borrows from it. It is `None` after `take`.
    service: Option<NonNull<S>>,
    saving: Option<Saving>,
    handlers: Handlers<S>,
}

/// The rest of a snapshot. The iterator need not be `Send`, so only its own thread may touch it.
struct Saving {
    records: ManuallyDrop<Box<dyn Iterator<Item = Vec<u8>>>>,
    thread: ThreadId,
}

impl Drop for Saving {
    fn drop(&mut self) {
        if self.thread == thread::current().id() {
            // SAFETY: The field is not used again.
            unsafe { ManuallyDrop::drop(&mut self.records) };
        }
    }
}

impl<S> Instance<S> {
    /// # Safety
    /// `raw` must be a live instance of `S` that nothing else uses for `'a`.
    pub unsafe fn from_raw<'a>(raw: *mut c_void) -> &'a mut Self {
        // SAFETY: The caller guarantees it.
        unsafe { &mut *raw.cast() }
    }

    /// # Safety
    /// `raw` must be null, or a live instance of `S` that gets no callback for `'a`.
    pub unsafe fn peek<'a>(raw: *mut c_void) -> Option<&'a S> {
        // SAFETY: The caller guarantees that there are only shared borrows.
        unsafe { raw.cast::<Self>().as_ref()?.service.map(|service| service.as_ref()) }
    }

    /// Moves the service out. Any later callback except `destroy` fails.
    pub fn take(&mut self) -> Option<S> {
        self.saving = None;
        // SAFETY: It came from a Box, and its only borrower is gone.
        self.service.take().map(|service| *unsafe { Box::from_raw(service.as_ptr()) })
    }

    /// Ends any borrow by an unfinished snapshot first.
    fn service(&mut self) -> Result<NonNull<S>, &'static str> {
        self.saving = None;
        self.service.ok_or("the service has been moved out of its instance")
    }
}

impl<S> Drop for Instance<S> {
    fn drop(&mut self) {
        self.take();
    }
}

thread_local! {
    /// Rust cannot ask whether a trait's default method has been replaced, so that method says so.
    pub static USED_DEFAULT_SAVE: std::cell::Cell<bool> = const { std::cell::Cell::new(false) };
}

/// Removes `save` from the table of a service that has none, so that only its leader runs it.
unsafe extern "C" fn configure<S: StateMachine>(
    instance: *mut c_void,
    table: *mut sys::tern_service,
) -> i32 {
    guard(
        || "save".into(),
        || {
            // SAFETY: The library passes the instance from `create`, and its own copy of the table.
            let (instance, table) = unsafe { (&mut *instance.cast::<Instance<S>>(), &mut *table) };
            USED_DEFAULT_SAVE.set(false);
            // SAFETY: Nothing else borrows the service.
            drop(unsafe { instance.service()?.as_ref() }.save(*S::VERSIONS.start()));
            if USED_DEFAULT_SAVE.get() {
                table.save = None;
            }
            Ok(sys::TERN_OK)
        },
    )
}

fn table<S: StateMachine>() -> Result<sys::tern_service> {
    let mut table = sys::tern_service {
        size: size_of::<sys::tern_service>(),
        create: Some(create::<S>),
        destroy: Some(destroy::<S>),
        on_message: Some(on_message::<S>),
        save: Some(save::<S>),
        load: Some(load::<S>),
        on_timer: Some(on_timer::<S>),
        on_session_open: Some(on_session_open::<S>),
        on_session_close: Some(on_session_close::<S>),
        on_new_term: Some(on_new_term::<S>),
        on_version_change: Some(on_version_change::<S>),
        on_role_change: Some(on_role_change::<S>),
        on_query: S::ANSWERS_QUERIES.then_some(on_query::<S>),
        on_handler: Some(on_handler::<S>),
        oldest_version: (*S::VERSIONS.start()).into(),
        newest_version: (*S::VERSIONS.end()).into(),
        canonical_snapshots: S::CANONICAL_SNAPSHOTS.into(),
        reads_only_store: S::READS_ONLY_STORE.into(),
        replies_depend_on_member: S::REPLIES_DEPEND_ON_MEMBER.into(),
        fails_before_changes: S::PANICS_BEFORE_CHANGES.into(),
        configure: (!S::SCHEMA.is_empty()).then_some(configure::<S>),
        continues_after_failure: (!S::STOPS_ON_PANIC).into(),
        ..Zeroed::zeroed()
    };
    if S::EXACTLY_ONCE || !S::EVENTS.is_empty() || !S::SCHEMA.is_empty() {
        let limits = S::EXACTLY_ONCE_LIMITS;
        table.exactly_once = 1;
        table.client_timeout_ns =
            ffi::positive("client_timeout", ffi::nanos(limits.client_timeout))?;
        table.max_clients = ffi::positive("max_clients", limits.max_clients)?;
        table.max_bytes_per_client =
            ffi::positive("max_bytes_per_client", limits.max_bytes_per_client)?;
        table.max_bytes = ffi::positive("max_bytes", limits.max_bytes)?;
        table.key_timeout_ns = ffi::positive("timeout", ffi::nanos(S::KEY_LIMITS.timeout))?;
        table.max_key_bytes = ffi::positive("max_bytes", S::KEY_LIMITS.max_bytes)?;
    }
    Ok(table)
}

/// Runs the user's code, and turns a panic or an error into a status with a text. `name` describes
/// that code, and is called only after a failure.
pub fn guard(name: impl Fn() -> String, body: impl FnOnce() -> Outcome) -> i32 {
    // An error's Display and Drop are the user's code too. The library calls an instance again
    // after a failure only if its service has asked for that.
    let outcome = panic::catch_unwind(AssertUnwindSafe(|| body().map_err(|e| e.to_string())));
    match outcome {
        Ok(Ok(status)) => status,
        Ok(Err(error)) => fail(&format!("{} failed: {error}", name())),
        Err(payload) => fail(&format!("{} panicked: {}", name(), panic_message(payload))),
    }
}

#[cold]
fn fail(text: &str) -> i32 {
    let text = CString::new(text.replace('\0', "\\x00")).unwrap_or_default();
    // SAFETY: The library copies the terminated text.
    unsafe { sys::tern_fail(text.as_ptr()) }
}

#[cold]
fn panic_message(payload: Box<dyn Any + Send>) -> String {
    match payload.downcast::<String>().map_err(|other| other.downcast::<&str>()) {
        Ok(text) => *text,
        Err(Ok(text)) => text.to_string(),
        Err(Err(other)) => {
            mem::forget(other); // Its Drop could panic again.
            "(the payload is not a string)".into()
        }
    }
}

/// # Safety
/// `instance` must be the argument of the current callback.
unsafe fn with_service<S>(
    name: &str,
    instance: *mut c_void,
    body: impl FnOnce(&mut S) -> Result<(), Box<dyn std::error::Error>>,
) -> i32 {
    guard(
        || format!("{}::{name}", type_name::<S>()),
        || {
            // SAFETY: Callbacks do not overlap, and `service` has ended the only other borrow.
            body(unsafe { Instance::<S>::from_raw(instance).service()?.as_mut() })?;
            Ok(sys::TERN_OK)
        },
    )
}

/// Defines the callback for one kind of log entry. `$sender` becomes the sender of its `Context`.
macro_rules! entry_callback {
    ($name:ident($($argument:ident: $type:ty),*) from $sender:expr => ($($value:expr),*)) => {
        unsafe extern "C" fn $name<S: StateMachine>(
            instance: *mut c_void,
            context: sys::tern_context,
            $($argument: $type),*
        ) -> i32 {
            // SAFETY: The instance and any bytes are this callback's, and outlive the method.
            unsafe {
                with_service(stringify!($name), instance, |service: &mut S| {
                    let mut cx = Context::new(context, $sender);
                    service.$name(&mut cx, $($value),*);
                    Ok(cx.finish()?)
                })
            }
        }
    };
}

const NOBODY: i64 = sys::TERN_NO_SESSION as i64;

entry_callback!(on_message(session: i64, data: *const c_char, length: usize) from session
    => (ffi::slice(data, length)));
entry_callback!(on_timer(timer: i64) from NOBODY => (timer));
entry_callback!(on_session_open(session: i64) from session => (Session(session)));
entry_callback!(on_session_close(session: i64, reason: i32) from session
    => (Session(session), close_reason(reason)));
entry_callback!(on_new_term(term: i64, leader: i32) from NOBODY => (term, leader));
entry_callback!(on_version_change(previous: i32) from NOBODY => (previous as u8));

fn close_reason(reason: i32) -> CloseReason {
    match reason as sys::tern_close_reason {
        sys::TERN_CLOSED_BY_CLIENT => CloseReason::Client,
        sys::TERN_CLOSED_BY_SERVICE => CloseReason::Service,
        _ => CloseReason::Timeout,
    }
}

unsafe extern "C" fn on_role_change<S: StateMachine>(
    instance: *mut c_void,
    _context: sys::tern_context,
    role: i32,
) -> i32 {
    let role = match role as sys::tern_role {
        sys::TERN_LEADER => Role::Leader,
        sys::TERN_CANDIDATE => Role::Candidate,
        _ => Role::Follower,
    };
    let body = |service: &mut S| {
        service.on_role_change(role);
        Ok(())
    };
    // SAFETY: The instance is this callback's.
    unsafe { with_service("on_role_change", instance, body) }
}

unsafe extern "C" fn on_query<S: StateMachine>(
    instance: *mut c_void,
    context: sys::tern_context,
    caller: *const c_char,
    caller_length: usize,
    request: *const c_char,
    length: usize,
) -> i32 {
    // SAFETY: The instance and the bytes are this callback's, and the library copies the reply.
    unsafe {
        let (caller, request) = (ffi::slice(caller, caller_length), ffi::slice(request, length));
        with_service("on_query", instance, |service: &mut S| {
            let reply = service.on_query(&Context::new(context, NOBODY), caller, request)?;
            Ok(ffi::check(sys::tern_reply(context, reply.as_ptr().cast(), reply.len()))?)
        })
    }
}

unsafe extern "C" fn on_handler<S: StateMachine>(
    instance: *mut c_void,
    context: sys::tern_context,
    index: i32,
    arguments: *const c_char,
    length: usize,
) -> i32 {
    guard(
        || format!("a handler of {}", type_name::<S>()),
        || {
            // SAFETY: The instance and the bytes are this callback's. Callbacks do not overlap, and
            // `service` has ended the only other borrow.
            unsafe {
                let instance = Instance::<S>::from_raw(instance);
                let service = instance.service()?.as_mut();
                instance.handlers.run(
                    index as usize,
                    service,
                    context,
                    ffi::slice(arguments, length),
                )?;
            }
            Ok(sys::TERN_OK)
        },
    )
}

unsafe extern "C" fn create<S: StateMachine>(user: *mut c_void, instance: *mut *mut c_void) -> i32 {
    guard(
        || format!("the factory of {}", type_name::<S>()),
        || {
            // SAFETY: `Hosted` keeps the factory until the handle is closed.
            let service = Box::new(unsafe { &*user.cast::<Factory<S>>() }());
            let new = Instance {
                service: Some(Box::leak(service).into()),
                saving: None,
                handlers: Handlers::of(S::handlers),
            };
            // SAFETY: The library passes a writable pointer.
            unsafe { instance.write(Box::into_raw(Box::new(new)).cast()) };
            Ok(sys::TERN_OK)
        },
    )
}

unsafe extern "C" fn destroy<S>(instance: *mut c_void) {
    // SAFETY: `create` made it from a Box, and this is its last callback.
    let instance = unsafe { Box::from_raw(instance.cast::<Instance<S>>()) };
    contain(|| drop(instance));
}

/// Runs code whose failure the ABI cannot report. The panic hook still prints it.
pub fn contain(body: impl FnOnce()) {
    if let Err(payload) = panic::catch_unwind(AssertUnwindSafe(body)) {
        panic_message(payload);
    }
}

unsafe extern "C" fn load<S: StateMachine>(
    instance: *mut c_void,
    context: sys::tern_context,
    data: *const c_char,
    length: usize,
) -> i32 {
    // SAFETY: The instance and the bytes are this callback's, and outlive the method.
    unsafe {
        with_service("load", instance, |service: &mut S| {
            service.load(ffi::slice(data, length), Context::new(context, NOBODY).version())
        })
    }
}

unsafe extern "C" fn save<S: StateMachine>(
    instance: *mut c_void,
    context: sys::tern_context,
    step: i32,
) -> i32 {
    // SAFETY: The instance is this callback's.
    let instance = unsafe { Instance::<S>::from_raw(instance) };
    guard(|| format!("{}::save", type_name::<S>()), || save_part(instance, context, step))
}

fn save_part<S: StateMachine>(
    instance: &mut Instance<S>,
    context: sys::tern_context,
    step: i32,
) -> Outcome {
    let thread = thread::current().id();
    let mut saving = match step as sys::tern_save_step {
        sys::TERN_SAVE_FIRST => {
            // SAFETY: `Instance` gives up the iterator before it changes or frees the service.
            let service: &'static S = unsafe { instance.service()?.as_ref() };
            let records = service.save(Context::new(context, NOBODY).version()).into_iter();
            Saving { records: ManuallyDrop::new(Box::new(records)), thread }
        }
        sys::TERN_SAVE_NEXT => (instance.saving.take())
            .filter(|saving| saving.thread == thread)
            .ok_or("the snapshot did not begin on this thread")?,
        _ => {
            instance.saving = None;
            return Ok(sys::TERN_OK);
        }
    };
    let mut written = 0;
    while written < SAVE_PART_BYTES {
        let Some(record) = saving.records.next() else { return Ok(sys::TERN_OK) };
        // SAFETY: The library validates the context and copies the bytes.
        ffi::check(unsafe {
            sys::tern_write_record(context, record.as_ptr().cast(), record.len())
        })?;
        written += record.len().max(1);
    }
    instance.saving = Some(saving);
    Ok(sys::TERN_AGAIN)
}
