//! The exactly-once client for any executor.

use std::collections::HashMap;
use std::future::poll_fn;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};
use std::thread::JoinHandle;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::Serialize;

use crate::client::Connection;
use crate::{ffi, sys, ClientOptions, Error, ErrorKind, Request, Response, Result};

/// Dropping a client waits for at most this long for its thread.
const SLICE: Duration = Duration::from_millis(50);

/// Like [`Client`](crate::Client), with futures that work on any executor. Tasks may share it, and
/// their calls are in flight together. It has one thread, and discards messages that are not replies.
///
/// A request begins when its future is first polled. If that future is dropped, the command may
/// still be applied, once.
#[derive(Debug)]
pub struct AsyncClient {
    shared: Arc<Shared>,
    thread: Option<JoinHandle<()>>,
}

#[derive(Debug)]
struct Shared {
    connection: Connection,
    is_closing: AtomicBool,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    requests: HashMap<u64, Progress>,
    /// The tasks whose requests have found too many others unfinished.
    blocked: Vec<Waker>,
    /// Why the thread has ended.
    failure: Option<Error>,
}

#[derive(Debug)]
enum Progress {
    Waiting(Waker),
    Finished(Result<Response>),
}

impl AsyncClient {
    /// Creates a client of the members in a list such as `alpha:9000,beta:9000,gamma:9000`.
    pub fn new(members: &str) -> Result<Self> {
        Self::with_options(members, &ClientOptions::default())
    }

    /// Like [`new`](Self::new), with options.
    pub fn with_options(members: &str, options: &ClientOptions) -> Result<Self> {
        let shared = Arc::new(Shared {
            connection: Connection::open(members, options, true)?,
            is_closing: AtomicBool::new(false),
            state: Mutex::default(),
        });
        let own = Arc::clone(&shared);
        let thread =
            std::thread::Builder::new().name("tern-client".into()).spawn(move || own.run());
        let refusal =
            |error| Error::new(ErrorKind::Other, format!("cannot start a thread: {error}"));
        Ok(Self { shared, thread: Some(thread.map_err(refusal)?) })
    }

    /// Applies a command and returns its reply. Errors are those of [`Client::call`](crate::Client::call).
    pub async fn call(&self, command: impl AsRef<[u8]>) -> Result<Vec<u8>> {
        Ok(self.request(Request::command(&command)).await?.reply)
    }

    /// Returns a reply that reflects everything acknowledged or read before. It logs nothing.
    pub async fn query(&self, request: impl AsRef<[u8]>) -> Result<Vec<u8>> {
        Ok(self.request(Request::query(&request)).await?.reply)
    }

    /// Applies a named command once, and returns its result.
    pub async fn call_handler<R: DeserializeOwned>(
        &self,
        name: &str,
        arguments: impl Serialize,
    ) -> Result<R> {
        self.request(Request::command(&crate::named(name, arguments)?)).await?.json()
    }

    /// Makes a named query, and returns its result.
    pub async fn query_handler<R: DeserializeOwned>(
        &self,
        name: &str,
        arguments: impl Serialize,
    ) -> Result<R> {
        self.request(Request::query(&crate::named(name, arguments)?)).await?.json()
    }

    /// Makes any call or query.
    pub async fn request(&self, request: Request<'_>) -> Result<Response> {
        let id = poll_fn(|cx| self.shared.begin(request, cx.waker())).await?;
        let begun = Begun(&self.shared, id);
        poll_fn(|cx| begun.poll(cx.waker())).await
    }
}

impl Drop for AsyncClient {
    fn drop(&mut self) {
        self.shared.is_closing.store(true, Ordering::Relaxed);
        // A waker may own the last reference, and is dropped on the client's thread.
        let own = std::thread::current().id();
        if let Some(thread) = self.thread.take().filter(|it| it.thread().id() != own) {
            let _ = thread.join();
        }
    }
}

/// Forgets its request when the future ends or is dropped.
struct Begun<'a>(&'a Shared, u64);

impl Begun<'_> {
    fn poll(&self, waker: &Waker) -> Poll<Result<Response>> {
        let mut state = self.0.lock();
        match state.requests.insert(self.1, Progress::Waiting(waker.clone())) {
            Some(Progress::Finished(result)) => Poll::Ready(result),
            _ => state.failure.clone().map_or(Poll::Pending, |error| Poll::Ready(Err(error))),
        }
    }
}

impl Drop for Begun<'_> {
    fn drop(&mut self) {
        let _forgotten = self.0.lock().requests.remove(&self.1);
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The lock keeps the thread from meeting a result before its request is known.
    fn begin(&self, request: Request, waker: &Waker) -> Poll<Result<u64>> {
        let (client, mut id, mut state) = (self.connection.raw(), 0, self.lock());
        if let Some(error) = &state.failure {
            return Poll::Ready(Err(error.clone()));
        }
        // SAFETY: The library copies the request, and the output is writable.
        let begin = |raw: &_| unsafe { sys::tern_client_begin_request(client, raw, 0, &mut id) };
        if !ffi::ready(request.with_raw(begin))? {
            state.blocked.push(waker.clone());
            return Poll::Pending;
        }
        state.requests.insert(id, Progress::Waiting(waker.clone()));
        Poll::Ready(Ok(id))
    }

    fn run(&self) {
        while !self.is_closing.load(Ordering::Relaxed) {
            let taken = self.take();
            let mut state = self.lock();
            let mut wakers = std::mem::take(&mut state.blocked);
            match taken {
                Ok(results) => wakers.extend(state.finish(results)),
                Err(error) => {
                    self.is_closing.store(true, Ordering::Relaxed);
                    state.failure = Some(error);
                    wakers.extend(state.requests.values().filter_map(Progress::waker));
                }
            }
            drop(state);
            wakers.into_iter().for_each(Waker::wake);
        }
    }

    fn take(&self) -> Result<Vec<(u64, Result<Response>)>> {
        let (client, mut taken) = (self.connection.raw(), std::ptr::null_mut());
        // SAFETY: The library validates the handle, and the output is writable.
        if !ffi::ready(unsafe { sys::tern_client_take(client, ffi::nanos(SLICE), &mut taken) })? {
            return Ok(Vec::new());
        }
        // SAFETY: The completions and all that they point to are valid until they are freed.
        unsafe {
            let results = std::slice::from_raw_parts((*taken).items, (*taken).count)
                .iter()
                .filter(|item| item.kind != sys::TERN_EVENT_MESSAGE as i32)
                .map(|item| {
                    let is_query = item.kind == sys::TERN_EVENT_QUERY_RESULT as i32;
                    (item.id, Response::copy(&item.response, is_query))
                })
                .collect();
            sys::tern_completions_free(taken);
            Ok(results)
        }
    }
}

impl State {
    /// Returns the wakers of the requests that a future still waits for.
    fn finish(&mut self, results: Vec<(u64, Result<Response>)>) -> Vec<Waker> {
        let finish = |(id, result)| {
            std::mem::replace(self.requests.get_mut(&id)?, Progress::Finished(result)).waker()
        };
        results.into_iter().filter_map(finish).collect()
    }
}

impl Progress {
    fn waker(&self) -> Option<Waker> {
        match self {
            Self::Waiting(waker) => Some(waker.clone()),
            Self::Finished(_) => None,
        }
    }
}
