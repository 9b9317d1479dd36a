//! Replicated services on a Tern cluster. `docs/rust.md` in the repository is the guide.
//!
//! - Implement [`StateMachine`], and call [`run_service`] from `main` to run a cluster member.
//! - Send it commands with a [`Client`], which applies each one exactly once.
//! - Test its rules with a [`Harness`], and its determinism with [`simulate`].

#![warn(missing_docs, missing_debug_implementations)]

mod async_client;
mod callbacks;
mod client;
mod context;
mod error;
mod events;
mod ffi;
mod handlers;
mod harness;
mod history;
mod member;
mod panics;
mod request;
mod signals;
mod simulation;
mod state_machine;
mod store;
#[allow(dead_code, non_camel_case_types)]
mod sys;

pub use async_client::AsyncClient;
pub use client::{CallId, Client, ClientOptions, Event, FollowEvents, PlainClient, PlainEvent};
pub use context::{Context, Session};
pub use error::{Error, ErrorKind, Refusal, Result};
pub use events::{Cursor, EventOptions, EventStatus, ServiceEvent};
pub use handlers::{named, Handler, HandlerResult, Handlers, Problem};
pub use harness::{Harness, Snapshot};
pub use history::{AnsweredQuery, ClientEvent, Entry, EntryKind, Output, Run};
pub use member::{run_service, Member};
pub use request::{Request, Response};
pub use simulation::{simulate, simulate_with_queries, CommandRequest, SimulationOptions};
pub use state_machine::{
    CloseReason, ExactlyOnceLimits, KeyLimits, LoadResult, QueryResult, Role, StateMachine,
};
pub use store::{Rows, SqlError, Value};
