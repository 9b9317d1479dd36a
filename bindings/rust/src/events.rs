//! The durable events of a service.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use crate::{ffi, sys, Error, Result};

/// Names an event and all events before it. The default is the cursor before the first event.
/// `to_string` and `parse` use the text form of the HTTP API.
#[derive(Clone, Copy, Debug, Default, Eq, Hash, PartialEq)]
pub struct Cursor {
    /// The number of the event, from 1.
    pub sequence: u64,
    /// A checksum of all events up to this one.
    pub checksum: u64,
}

impl Cursor {
    pub(crate) fn from_raw(raw: sys::tern_cursor) -> Self {
        Self { sequence: raw.sequence, checksum: raw.checksum }
    }

    pub(crate) fn to_raw(self) -> sys::tern_cursor {
        sys::tern_cursor { sequence: self.sequence, checksum: self.checksum }
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self == Self::default() {
            return f.write_str("0");
        }
        write!(f, "{}-{:016x}", self.sequence, self.checksum)
    }
}

impl FromStr for Cursor {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        // SAFETY: The library reads only the text, and the output is writable.
        ffi::get(|out| unsafe { sys::tern_cursor_parse(text.as_ptr().cast(), text.len(), out) })
            .map(Self::from_raw)
    }
}

/// An event that a service has emitted.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct ServiceEvent {
    /// The cursor to resume from after this event.
    pub cursor: Cursor,
    /// The position of the log entry that caused it.
    pub log_position: i64,
    /// Its cluster time, as the time since 1970.
    pub time: Duration,
    /// Whether it is the last event of its log entry.
    pub ends_entry: bool,
    /// What the service emitted.
    pub data: Vec<u8>,
}

impl ServiceEvent {
    /// # Safety
    /// The event's bytes must be valid.
    pub(crate) unsafe fn copy(raw: &sys::tern_service_event) -> Self {
        Self {
            cursor: Cursor::from_raw(raw.cursor),
            log_position: raw.log_position,
            time: ffi::duration(raw.time_ns),
            ends_entry: raw.ends_entry != 0,
            // SAFETY: The caller guarantees it.
            data: unsafe { raw.data.as_slice() }.to_vec(),
        }
    }
}

/// Which events a service retains, and for whom.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
#[non_exhaustive]
pub struct EventStatus {
    /// The events after this one are retained.
    pub oldest: Cursor,
    /// The last event.
    pub newest: Cursor,
    /// The size of the events that some consumer has not acknowledged.
    pub bytes: u64,
    /// The limit in force.
    pub max_bytes: u64,
    /// The last event that each consumer has acknowledged.
    pub consumers: BTreeMap<String, Cursor>,
}

impl EventStatus {
    /// # Safety
    /// The consumers and their names must be valid.
    pub(crate) unsafe fn copy(raw: &sys::tern_event_status) -> Self {
        // SAFETY: The caller guarantees it.
        let consumer = |index| unsafe {
            let each = &*raw.consumers.add(index);
            (String::from_utf8_lossy(each.name.as_slice()).into(), Cursor::from_raw(each.cursor))
        };
        Self {
            oldest: Cursor::from_raw(raw.oldest),
            newest: Cursor::from_raw(raw.newest),
            bytes: raw.bytes,
            max_bytes: raw.max_bytes,
            consumers: (0..raw.consumer_count).map(consumer).collect(),
        }
    }
}

/// How a service keeps its events.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct EventOptions {
    /// Beyond this, acknowledged events are dropped. If that frees too little, calls are refused.
    pub max_bytes: u64,
    /// These consumers exist from the start, so they miss nothing.
    pub consumers: &'static [&'static str],
    /// Whether to drop unacknowledged events at the limit, instead of refusing calls.
    pub drops_when_full: bool,
    /// A cluster that has already run needs a new service version to enable or change its events.
    pub since_version: u8,
}

impl EventOptions {
    /// 64 MiB and no consumers, from version 0.
    pub const DEFAULT: Self =
        Self { max_bytes: 64 << 20, consumers: &[], drops_when_full: false, since_version: 0 };
}

/// Links the options in front of `next`. The list is valid while `body` runs.
pub(crate) fn with_options<T>(
    all: &[EventOptions],
    next: *const sys::tern_event_options,
    body: impl FnOnce(*const sys::tern_event_options) -> Result<T>,
) -> Result<T> {
    let [rest @ .., options] = all else { return body(next) };
    let names = options.consumers.iter().map(|name| ffi::c_string("a consumer's name", *name));
    let names = names.collect::<Result<Vec<_>>>()?;
    let pointers: Vec<_> = names.iter().map(|name| name.as_ptr()).collect();
    let raw = sys::tern_event_options {
        size: size_of::<sys::tern_event_options>(),
        max_bytes: ffi::positive("max_bytes", options.max_bytes)?,
        consumers: pointers.as_ptr(),
        consumer_count: pointers.len(),
        drops_when_full: options.drops_when_full.into(),
        since_version: options.since_version.into(),
        next,
    };
    with_options(rest, &raw, body)
}
