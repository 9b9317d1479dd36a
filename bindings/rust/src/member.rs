//! A whole cluster member in this process.

use std::ffi::OsStr;
use std::fmt;
use std::io::Write;
use std::os::unix::ffi::OsStrExt;
use std::process::ExitCode;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use crate::callbacks::Hosted;
use crate::{ffi, panics, signals, sys, Error, ErrorKind, Result, StateMachine};

/// How soon `run_service` notices a signal.
const SIGNAL_INTERVAL: Duration = Duration::from_millis(50);

/// Runs the program as a cluster member: media driver, archive, consensus module and service.
///
/// It takes `--data`, `--members`, `--id`, `-Dname=value`, property files, `--replay` and `--help`
/// from the command line. It returns when the cluster is shut down, when the member fails, or after
/// SIGINT, SIGTERM or SIGHUP. The exit code is 0 after a clean stop, 1 after a failure, and 2 for a
/// usage error.
///
/// `factory` returns a service in its initial state. A member that must restart, for example to load
/// a snapshot from its peers, runs the whole program again with the same process id.
#[must_use = "return the exit code from main"]
pub fn run_service<S: StateMachine + Send>(factory: impl Fn() -> S + Send + 'static) -> ExitCode {
    let arguments: Vec<_> = std::env::args_os().skip(1).collect();
    // A replay changes no file, so a signal may simply kill it.
    if !arguments.iter().any(|argument| argument.as_bytes().starts_with(b"--replay")) {
        signals::install();
    }
    let member = match Member::launch(factory, arguments, true) {
        Ok(member) => member,
        Err(error) => {
            let _ = writeln!(std::io::stderr(), "cannot start the member: {error}");
            return ExitCode::FAILURE;
        }
    };
    loop {
        if signals::received() {
            member.stop();
        }
        match member.wait_for_exit(SIGNAL_INTERVAL) {
            (Ok(false), _) => {}
            (Err(error), code) if error.kind() == ErrorKind::Timeout => {
                std::mem::forget(member); // Dropping it would wait for a stuck callback.
                return ExitCode::from(code);
            }
            (_, code) => return ExitCode::from(code), // The member has logged any error.
        }
    }
}

/// A member that runs on threads of its own, for programs that do more than [`run_service`]. It
/// logs to stdout and stderr, and handles no signals. Dropping it stops it and waits for it.
///
/// It restarts inside the process with a new service, so keep no state in statics.
#[must_use = "dropping a member stops it"]
pub struct Member<S>(Hosted<S>);

// SAFETY: The ABI lets any number of threads use a member. `start` requires a factory and a service
// that are Send, and no method gives access to either.
unsafe impl<S: Send> Send for Member<S> {}
// SAFETY: As above.
unsafe impl<S: Send> Sync for Member<S> {}

impl<S: StateMachine + Send> Member<S> {
    /// Starts a member with the flags of [`run_service`], without a program name. Mistakes in them
    /// are reported by [`wait`](Self::wait).
    pub fn start(
        factory: impl Fn() -> S + Send + 'static,
        arguments: impl IntoIterator<Item = impl AsRef<OsStr>>,
    ) -> Result<Self> {
        Self::launch(factory, arguments, false)
    }

    fn launch(
        factory: impl Fn() -> S + Send + 'static,
        arguments: impl IntoIterator<Item = impl AsRef<OsStr>>,
        owns_process: bool,
    ) -> Result<Self> {
        let program = std::env::args_os().next().unwrap_or_default();
        let mut words = vec![ffi::c_string("the program's name", program.as_bytes())?];
        for argument in arguments {
            words.push(ffi::c_string("an argument", argument.as_ref().as_bytes())?);
        }
        let argv: Vec<_> = words.iter().map(|word| word.as_ptr()).collect();
        let argc = argv.len().try_into().map_err(|_| Error::invalid("too many arguments"))?;
        let factory = Mutex::new(factory);
        let factory = move || {
            panics::escape_on_this_thread();
            factory.lock().unwrap_or_else(PoisonError::into_inner)()
        };
        // SAFETY: The service is Send, and the mutex makes the factory Sync. The library copies the
        // table and the arguments.
        let hosted = unsafe {
            Hosted::open(factory, |table, out| {
                if owns_process {
                    sys::tern_member_start_main(table, argc, argv.as_ptr(), std::ptr::null(), out)
                } else {
                    sys::tern_member_start(table, argc, argv.as_ptr(), out)
                }
            })
        };
        hosted.map(Self)
    }

    /// Asks the member to stop, and does not wait.
    pub fn stop(&self) {
        // SAFETY: The library validates the handle.
        unsafe { sys::tern_member_stop(self.0.raw()) };
    }

    /// Returns true once the member has stopped cleanly, false if it still runs after `timeout`, and
    /// otherwise the error that ended it.
    pub fn wait(&self, timeout: Duration) -> Result<bool> {
        self.wait_for_exit(timeout).0
    }

    fn wait_for_exit(&self, timeout: Duration) -> (Result<bool>, u8) {
        let mut code = 1;
        // SAFETY: The library validates the handle, and the output is writable.
        let status = unsafe { sys::tern_member_wait(self.0.raw(), ffi::nanos(timeout), &mut code) };
        (ffi::ready(status), code as u8)
    }
}

impl<S> fmt::Debug for Member<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Member").finish_non_exhaustive()
    }
}
