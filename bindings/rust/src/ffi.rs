//! Handles, status codes and value conversions for the C ABI.

use std::ffi::{c_char, CStr, CString};
use std::mem::ManuallyDrop;
use std::time::Duration;

use crate::{sys, Error, ErrorKind, Result};

/// Closes a handle of the library when it is dropped.
#[derive(Debug)]
pub struct Handle(sys::tern_handle);

impl Handle {
    /// Runs a function that opens a handle and returns a status.
    pub fn open(open: impl FnOnce(&mut sys::tern_handle) -> i32) -> Result<Self> {
        let mut raw = 0;
        check(open(&mut raw))?;
        Ok(Self(raw))
    }

    pub fn raw(&self) -> sys::tern_handle {
        self.0
    }

    /// Returns false if the handle is still open, so that its callbacks may still run.
    pub fn close(self) -> bool {
        // SAFETY: The library validates handles.
        unsafe { sys::tern_close(ManuallyDrop::new(self).0) != sys::TERN_ERROR_BUSY }
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        // SAFETY: The library validates handles.
        unsafe { sys::tern_close(self.0) };
    }
}

/// Returns true for `TERN_OK` and false for `TERN_AGAIN`.
pub fn ready(status: i32) -> Result<bool> {
    match status {
        sys::TERN_OK => Ok(true),
        sys::TERN_AGAIN => Ok(false),
        _ => Err(last_error(status)),
    }
}

pub fn check(status: i32) -> Result<()> {
    ready(status).map(drop)
}

#[cold]
fn last_error(status: i32) -> Error {
    let kind = match status {
        sys::TERN_ERROR_ARGUMENT | sys::TERN_ERROR_CONFIGURATION => ErrorKind::InvalidInput,
        sys::TERN_ERROR_TIMEOUT => ErrorKind::Timeout,
        sys::TERN_ERROR_DISCONNECTED => ErrorKind::Disconnected,
        sys::TERN_ERROR_CALLBACK | sys::TERN_ERROR_DIVERGED => ErrorKind::Service,
        _ => ErrorKind::Other,
    };
    // SAFETY: The text is terminated, and valid until this thread's next call into the library.
    Error::new(kind, unsafe { CStr::from_ptr(sys::tern_last_error()) }.to_string_lossy())
}

/// A structure of the ABI that holds only numbers, raw pointers and optional function pointers.
///
/// # Safety
/// All zeros must be a valid value of the type.
pub unsafe trait Zeroed: Sized {
    fn zeroed() -> Self {
        // SAFETY: The implementer guarantees it.
        unsafe { std::mem::zeroed() }
    }
}

macro_rules! zeroed {
    ($($name:ident)*) => {$(
        // SAFETY: These C structures have no references and no enumerations.
        unsafe impl Zeroed for sys::$name {}
    )*};
}
zeroed!(tern_bytes tern_service tern_cluster_info tern_client_options tern_event);
zeroed!(tern_sql_result tern_simulation_result tern_run tern_client_event tern_entry tern_output);
zeroed!(tern_cursor tern_request tern_response tern_service_event tern_answered_query);

/// Runs a function that fills in a structure and returns a status.
pub fn get<T: Zeroed>(fill: impl FnOnce(&mut T) -> i32) -> Result<T> {
    let mut value = T::zeroed();
    check(fill(&mut value))?;
    Ok(value)
}

/// Like [`get`], but `TERN_AGAIN` gives `None`.
pub fn try_get<T: Zeroed>(fill: impl FnOnce(&mut T) -> i32) -> Result<Option<T>> {
    let mut value = T::zeroed();
    Ok(ready(fill(&mut value))?.then_some(value))
}

/// # Safety
/// Unless `length` is 0, the bytes must stay valid and unchanged for `'a`.
#[inline]
pub unsafe fn slice<'a>(data: *const c_char, length: usize) -> &'a [u8] {
    if length == 0 {
        return &[];
    }
    // SAFETY: The caller guarantees it.
    unsafe { std::slice::from_raw_parts(data.cast(), length) }
}

impl sys::tern_bytes {
    pub fn new(bytes: &[u8]) -> Self {
        Self { data: bytes.as_ptr().cast(), length: bytes.len() }
    }

    /// # Safety
    /// As for [`slice`].
    pub unsafe fn as_slice<'a>(self) -> &'a [u8] {
        // SAFETY: The caller guarantees it.
        unsafe { slice(self.data, self.length) }
    }
}

pub fn c_string(what: &str, text: impl Into<Vec<u8>>) -> Result<CString> {
    CString::new(text).map_err(|_| Error::invalid(format!("{what} must not contain a zero byte")))
}

/// Saturates just below `i64::MAX`, which the ABI reserves. That is about 292 years.
pub fn nanos(duration: Duration) -> i64 {
    duration.as_nanos().min(i64::MAX as u128 - 1) as i64
}

pub fn duration(nanos: i64) -> Duration {
    Duration::from_nanos(nanos.max(0).unsigned_abs())
}

/// Converts an option's value. It refuses 0, which the ABI would replace with the default.
pub fn positive<T: TryFrom<u64>>(name: &str, value: impl TryInto<u64>) -> Result<T> {
    match value.try_into().map(|value| (value, T::try_from(value))) {
        Ok((0, _)) => Err(Error::invalid(format!("{name} must not be 0"))),
        Ok((_, Ok(value))) => Ok(value),
        _ => Err(Error::invalid(format!("{name} is too large"))),
    }
}
