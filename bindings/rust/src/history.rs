//! What happened in the runs of a simulation.

use std::time::Duration;

use crate::callbacks::{Hosted, Instance};
use crate::{ffi, sys, Error, ErrorKind, Result, ServiceEvent, Session};

/// The run of one seed.
#[derive(Debug)]
#[non_exhaustive]
pub struct Run<S> {
    /// The seed that repeats this run.
    pub seed: u64,
    /// An instance that has applied the whole log.
    pub service: S,
    /// The commands that clients sent and the replies that they received, in order of time. Clients
    /// do not retry, and a failover can lose a command or its reply.
    pub client_events: Vec<ClientEvent>,
    /// The committed log.
    pub log: Vec<Entry>,
    /// How often a member started from a snapshot.
    pub restarts_from_snapshot: u32,
    /// What the service emitted.
    pub events: Vec<ServiceEvent>,
    /// The queries of [`simulate_with_queries`](crate::simulate_with_queries).
    pub queries: Vec<AnsweredQuery>,
}

/// A query that the replicas answered after a log entry.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct AnsweredQuery {
    /// The position of that entry.
    pub log_position: i64,
    /// The query.
    pub request: Vec<u8>,
    /// The reply, or the text of the error.
    pub reply: Result<Vec<u8>, String>,
}

impl<S> Run<S> {
    /// Returns the replies that clients received, in order of time.
    pub fn replies(&self) -> impl Iterator<Item = &[u8]> {
        self.client_events.iter().filter(|event| event.is_reply).map(|event| &event.message[..])
    }
}

/// A client sent a command or received a reply.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct ClientEvent {
    /// False for a command.
    pub is_reply: bool,
    /// The client, from 0.
    pub client: u32,
    /// The client's session at the time.
    pub session: Session,
    /// The virtual time since the start of the run.
    pub time: Duration,
    /// The command or the reply.
    pub message: Vec<u8>,
}

/// An entry of the log.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Entry {
    /// Its position in the log.
    pub log_position: i64,
    /// Its cluster time, as the time since 1970.
    pub time: Duration,
    /// What the service was given.
    pub kind: EntryKind,
    /// What the service sent or requested when it applied the entry.
    pub outputs: Vec<Output>,
}

/// The content of an [`Entry`].
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum EntryKind {
    /// A session opened.
    SessionOpen(Session),
    /// A session closed.
    SessionClose(Session),
    /// A client sent this command.
    Command(Session, Vec<u8>),
    /// The service offered this message.
    Offered(Vec<u8>),
    /// This timer fired.
    Timer(i64),
    /// A leadership term began.
    NewTerm,
}

/// A request that the service made on its [`Context`](crate::Context).
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum Output {
    /// It sent this message to a client.
    Answer(Session, Vec<u8>),
    /// It offered this message.
    Offer(Vec<u8>),
    /// It scheduled this timer for this deadline.
    ScheduleTimer(i64, Duration),
    /// It cancelled this timer.
    CancelTimer(i64),
    /// It closed this session.
    CloseSession(Session),
}

/// Copies a run that passed out of its simulation, and moves its final service out.
pub(crate) fn take_run<S>(simulation: &Hosted<S>, run: usize) -> Result<Run<S>> {
    let raw = simulation.raw();
    // SAFETY: The library validates the index, and the output is writable.
    let info = ffi::get(|out| unsafe { sys::tern_simulation_get_run(raw, run, out) })?;
    let service = Some(info.final_instance)
        .filter(|instance| !instance.is_null())
        // SAFETY: The instance is live, and the finished simulation does not use it.
        .and_then(|instance| unsafe { Instance::<S>::from_raw(instance) }.take())
        .ok_or_else(|| Error::new(ErrorKind::Other, "a run passed without a final service"))?;
    Ok(Run {
        seed: info.seed,
        service,
        client_events: (0..info.client_events)
            .map(|i| client_event(raw, run, i))
            .collect::<Result<_>>()?,
        log: (0..info.entries).map(|i| entry(raw, run, i)).collect::<Result<_>>()?,
        restarts_from_snapshot: info.restarts_from_snapshot as u32,
        events: (0..).map_while(|i| event(raw, run, i).transpose()).collect::<Result<_>>()?,
        queries: (0..).map_while(|i| query(raw, run, i).transpose()).collect::<Result<_>>()?,
    })
}

fn event(raw: sys::tern_simulation, run: usize, index: usize) -> Result<Option<ServiceEvent>> {
    // SAFETY: The library validates the indexes, and the output is writable.
    let found = ffi::try_get(|out| unsafe { sys::tern_simulation_get_event(raw, run, index, out) });
    // SAFETY: The bytes are valid until the simulation is closed.
    Ok(found?.map(|event| unsafe { ServiceEvent::copy(&event) }))
}

fn query(raw: sys::tern_simulation, run: usize, index: usize) -> Result<Option<AnsweredQuery>> {
    // SAFETY: The library validates the indexes, and the output is writable.
    let found = ffi::try_get(|out| unsafe { sys::tern_simulation_get_query(raw, run, index, out) });
    let Some(query) = found? else { return Ok(None) };
    // SAFETY: The bytes are valid until the simulation is closed.
    let (request, reply) = unsafe { (query.request.as_slice().to_vec(), query.reply.as_slice()) };
    let reply = match query.has_failed {
        0 => Ok(reply.to_vec()),
        _ => Err(String::from_utf8_lossy(reply).into()),
    };
    Ok(Some(AnsweredQuery { log_position: query.log_position, request, reply }))
}

fn client_event(raw: sys::tern_simulation, run: usize, index: usize) -> Result<ClientEvent> {
    // SAFETY: The library validates the indexes, and the output is writable.
    let event =
        ffi::get(|out| unsafe { sys::tern_simulation_get_client_event(raw, run, index, out) })?;
    Ok(ClientEvent {
        is_reply: event.is_reply != 0,
        client: event.client as u32,
        session: Session(event.session),
        time: ffi::duration(event.time_ns),
        // SAFETY: The bytes are valid until the simulation is closed.
        message: unsafe { event.message.as_slice() }.to_vec(),
    })
}

fn entry(raw: sys::tern_simulation, run: usize, index: usize) -> Result<Entry> {
    // SAFETY: The library validates the indexes, and the output is writable.
    let entry = ffi::get(|out| unsafe { sys::tern_simulation_get_entry(raw, run, index, out) })?;
    // SAFETY: The bytes are valid until the simulation is closed.
    let message = unsafe { entry.message.as_slice() }.to_vec();
    let kind = match entry.kind as sys::tern_entry_kind {
        sys::TERN_ENTRY_SESSION_OPEN => EntryKind::SessionOpen(Session(entry.id)),
        sys::TERN_ENTRY_SESSION_CLOSE => EntryKind::SessionClose(Session(entry.id)),
        sys::TERN_ENTRY_COMMAND => EntryKind::Command(Session(entry.id), message),
        sys::TERN_ENTRY_OFFERED_MESSAGE => EntryKind::Offered(message),
        sys::TERN_ENTRY_TIMER => EntryKind::Timer(entry.id),
        sys::TERN_ENTRY_NEW_TERM => EntryKind::NewTerm,
        other => return Err(unknown("log entry", other)),
    };
    let outputs = (0..entry.outputs).map(|i| output(raw, run, index, i)).collect::<Result<_>>()?;
    Ok(Entry {
        log_position: entry.log_position,
        time: ffi::duration(entry.time_ns),
        kind,
        outputs,
    })
}

fn output(raw: sys::tern_simulation, run: usize, entry: usize, index: usize) -> Result<Output> {
    // SAFETY: The library validates the indexes, and the output is writable.
    let output =
        ffi::get(|out| unsafe { sys::tern_simulation_get_output(raw, run, entry, index, out) })?;
    // SAFETY: The bytes are valid until the simulation is closed.
    let message = unsafe { output.message.as_slice() }.to_vec();
    Ok(match output.kind as sys::tern_output_kind {
        sys::TERN_OUTPUT_REPLY => Output::Answer(Session(output.id), message),
        sys::TERN_OUTPUT_OFFER => Output::Offer(message),
        sys::TERN_OUTPUT_SCHEDULE_TIMER => {
            Output::ScheduleTimer(output.id, ffi::duration(output.deadline_ns))
        }
        sys::TERN_OUTPUT_CANCEL_TIMER => Output::CancelTimer(output.id),
        sys::TERN_OUTPUT_CLOSE_SESSION => Output::CloseSession(Session(output.id)),
        other => return Err(unknown("output", other)),
    })
}

fn unknown(what: &str, kind: u32) -> Error {
    Error::new(
        ErrorKind::Other,
        format!("libtern returned an unknown kind of {what} ({kind}); upgrade the crate"),
    )
}
