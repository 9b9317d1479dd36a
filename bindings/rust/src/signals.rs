//! Notices the signals that ask a program to stop.

use std::ffi::c_int;
use std::sync::atomic::{AtomicBool, Ordering};

// These numbers are the same on all Linux architectures.
const SIGHUP: c_int = 1;
const SIGINT: c_int = 2;
const SIGTERM: c_int = 15;
const SIG_IGN: usize = 1;

extern "C" {
    fn signal(number: c_int, handler: usize) -> usize;
}

static RECEIVED: AtomicBool = AtomicBool::new(false);

extern "C" fn on_signal(_number: c_int) {
    RECEIVED.store(true, Ordering::Relaxed);
}

/// The handlers stay, so that a signal during the shutdown cannot change the exit code.
pub fn install() {
    let handler = on_signal as extern "C" fn(c_int) as usize;
    // SAFETY: The handler only stores to an atomic, which is async-signal-safe.
    unsafe {
        signal(SIGINT, handler);
        signal(SIGTERM, handler);
        // Under nohup, SIGHUP stays ignored.
        if signal(SIGHUP, SIG_IGN) != SIG_IGN {
            signal(SIGHUP, handler);
        }
    }
}

pub fn received() -> bool {
    RECEIVED.load(Ordering::Relaxed)
}
