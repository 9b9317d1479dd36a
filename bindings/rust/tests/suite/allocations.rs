//! The crate allocates nothing on the way from the library to `on_message` and back.

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;

use tern::{Context, Harness, LoadResult, StateMachine};

thread_local!(static ALLOCATIONS: Cell<usize> = const { Cell::new(0) });

struct Counting;

// SAFETY: It forwards to the system's allocator.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        ALLOCATIONS.set(ALLOCATIONS.get() + 1);
        // SAFETY: The caller's guarantees are passed on.
        unsafe { System.alloc(layout) }
    }
    unsafe fn dealloc(&self, memory: *mut u8, layout: Layout) {
        // SAFETY: The caller's guarantees are passed on.
        unsafe { System.dealloc(memory, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

/// Offers itself a message with one byte less, so that one command causes many callbacks.
struct Countdown(usize);

impl StateMachine for Countdown {
    fn on_message(&mut self, cx: &mut Context, message: &[u8]) {
        self.0 += 1;
        cx.answer_to(tern::Session(99), message);
        if let [_, rest @ ..] = message {
            cx.offer(rest);
        }
    }
    fn save(&self, _version: u8) -> impl IntoIterator<Item = Vec<u8>> {
        []
    }
    fn load(&mut self, _record: &[u8], _version: u8) -> LoadResult {
        Ok(())
    }
}

#[test]
fn a_message_costs_no_allocation() -> tern::Result<()> {
    let mut harness = Harness::new(|| Countdown(0))?;
    let client = harness.connect()?;
    let before = ALLOCATIONS.get();
    harness.send(client, [0; 100])?;
    assert_eq!(ALLOCATIONS.get(), before);
    assert_eq!(harness.service()?.0, 101);
    Ok(())
}
