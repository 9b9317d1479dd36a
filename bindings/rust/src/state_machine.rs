//! The trait that a replicated service implements.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::{Context, EventOptions, Handlers, Session};

/// The result of [`StateMachine::load`], in which `?` works on any error.
pub type LoadResult = Result<(), Box<dyn std::error::Error>>;

/// The result of [`StateMachine::on_query`], in which `?` works on any error.
pub type QueryResult = Result<Vec<u8>, Box<dyn std::error::Error>>;

/// A deterministic state machine. Every member applies the same entries in the same order, so the
/// state must follow from them alone: no clocks, random numbers, I/O or `HashMap` iteration.
///
/// A panic in any method, or an error from `load`, ends the member and discards what that call has
/// queued on its [`Context`]. A restart applies the same entry again, and the other members fail on
/// it too. Therefore call [`Context::refuse`] for an invalid command, and never panic on it.
#[allow(unused_variables)]
pub trait StateMachine: 'static {
    /// The versions of its behaviour that the service implements (`docs/service-versions.md`).
    const VERSIONS: RangeInclusive<u8> = 0..=0;

    /// Asks for the calls of [`Client`](crate::Client), and puts `EXACTLY_ONCE_LIMITS` in force. A
    /// member with `--data` and one service accepts calls anyway. Do not remove it from a service
    /// that has run with it. Plain clients work either way.
    const EXACTLY_ONCE: bool = false;

    /// The limits for exactly-once clients. Every member must have the same value.
    const EXACTLY_ONCE_LIMITS: ExactlyOnceLimits = ExactlyOnceLimits::DEFAULT;

    /// The limits for idempotency keys. Every member must have the same value.
    const KEY_LIMITS: KeyLimits = KeyLimits::DEFAULT;

    /// Whether clients may call [`on_query`](Self::on_query).
    const ANSWERS_QUERIES: bool = false;

    /// The options for [`Context::emit`], once for each version that changes them. They imply
    /// `EXACTLY_ONCE`. Every member must have the same value.
    const EVENTS: &'static [EventOptions] = &[];

    /// An SQL script for each service version from 0 on, which allows [`Context::execute`]. It
    /// implies `EXACTLY_ONCE`. A panic or [`Context::fail`] then undoes the entry's rows, events and
    /// requests, and fails only that entry, whatever `STOPS_ON_PANIC` says.
    const SCHEMA: &'static [&'static str] = &[];

    /// With a `SCHEMA` and without `save`, only the leader runs the callbacks and answers queries.
    /// Set this if the service keeps no cache in memory, and every member answers queries.
    const READS_ONLY_STORE: bool = false;

    /// Whether equal states always give byte-identical snapshots. A member whose snapshot differs
    /// from a quorum's then restarts from theirs. Saving must then not change the state.
    const CANONICAL_SNAPSHOTS: bool = false;

    /// Whether replies, timers or offered messages may differ between members. Only the status of
    /// each call and the events are confirmed then.
    const REPLIES_DEPEND_ON_MEMBER: bool = false;

    /// Whether no command panics or fails after it has changed the state. A failed command then
    /// needs no restart to be undone.
    const PANICS_BEFORE_CHANGES: bool = false;

    /// Whether a panic that is not undone, such as one in a plain message, stops the member.
    /// Otherwise only that entry fails, and what it has changed stays changed.
    const STOPS_ON_PANIC: bool = true;

    /// Adds the named commands and queries. They imply calls and queries.
    fn handlers(handlers: &mut Handlers<Self>)
    where
        Self: Sized,
    {
    }

    /// Applies a command, or a message from [`Context::offer`]. It gets no named requests, and by
    /// default refuses everything else.
    fn on_message(&mut self, cx: &mut Context, message: &[u8]) {
        cx.refuse_unnamed();
    }

    /// Returns the whole state as records in a format of your choice. `version` is the service
    /// version in force. Records are taken as they are written, so a lazy iterator saves a large
    /// state without copying all of it. Only a service with a `SCHEMA` may omit `save` and `load`.
    fn save(&self, version: u8) -> impl IntoIterator<Item = Vec<u8>> {
        const { assert!(!Self::SCHEMA.is_empty(), "a service without a SCHEMA needs `save`") };
        crate::callbacks::USED_DEFAULT_SAVE.set(true);
        []
    }

    /// Takes back one record, in the order of `save`, before the first message. `version` is the
    /// one that `save` was given.
    fn load(&mut self, record: &[u8], version: u8) -> LoadResult {
        const { assert!(!Self::SCHEMA.is_empty(), "a service without a SCHEMA needs `load`") };
        Err("the snapshot has state outside the store, so the service needs `load`".into())
    }

    /// Answers a query on this member alone, between two log entries. `caller` is the client's
    /// principal. An error or a panic fails only this query.
    fn on_query(&self, cx: &Context, caller: &[u8], request: &[u8]) -> QueryResult {
        Err("the service sets ANSWERS_QUERIES, but does not implement on_query".into())
    }

    /// Is called when a timer from [`Context::schedule_timer`] fires.
    fn on_timer(&mut self, cx: &mut Context, timer: i64) {}

    /// Is called when a client's session opens.
    fn on_session_open(&mut self, cx: &mut Context, session: Session) {}

    /// Is called when a client's session has closed.
    fn on_session_close(&mut self, cx: &mut Context, session: Session, reason: CloseReason) {}

    /// Is called when a leadership term begins, which is the first entry of a new cluster.
    fn on_new_term(&mut self, cx: &mut Context, term: i64, leader: i32) {}

    /// Is called when the service version is raised. Convert the state here.
    fn on_version_change(&mut self, cx: &mut Context, previous: u8) {}

    /// Is called when this member's role changes. That is not an entry of the log, so it must not
    /// change the replicated state.
    fn on_role_change(&self, role: Role) {}
}

/// Bounds the table in which a service keeps replies for exactly-once clients.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct ExactlyOnceLimits {
    /// A client that is silent for this much cluster time is evicted.
    pub client_timeout: Duration,
    /// Further clients are refused.
    pub max_clients: u64,
    /// Beyond this, a client's oldest unacknowledged replies are dropped.
    pub max_bytes_per_client: u64,
    /// The same limit for all clients together.
    pub max_bytes: u64,
}

impl ExactlyOnceLimits {
    /// The limits that services in the other languages also have by default.
    pub const DEFAULT: Self = Self {
        client_timeout: Duration::from_secs(600),
        max_clients: 65_536,
        max_bytes_per_client: 8 << 20,
        max_bytes: 256 << 20,
    };
}

/// Bounds the table in which a service keeps idempotency keys and their replies.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct KeyLimits {
    /// A key is kept for this much cluster time after its last use.
    pub timeout: Duration,
    /// While the table is this large, new keys are refused.
    pub max_bytes: u64,
}

impl KeyLimits {
    /// Ten minutes and 256 MiB.
    pub const DEFAULT: Self = Self { timeout: Duration::from_secs(600), max_bytes: 256 << 20 };
}

/// A member's role in the cluster.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub enum Role {
    /// It applies the leader's log.
    Follower,
    /// It asks for votes.
    Candidate,
    /// It appends commands to the log and sends the replies.
    Leader,
}

/// Why a session closed.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub enum CloseReason {
    /// The client closed it.
    Client,
    /// A service closed it.
    Service,
    /// The client was silent for too long.
    Timeout,
}
