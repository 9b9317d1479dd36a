//! Keeps a panic that quotes a caller's text from forging lines of a member's log.

use std::cell::Cell;
use std::io::Write;
use std::panic;
use std::sync::Once;

thread_local! {
    static IS_SERVICE_THREAD: Cell<bool> = const { Cell::new(false) };
}

fn is_unsafe(character: char) -> bool {
    character.is_control() || matches!(character, '\u{2028}' | '\u{2029}')
}

/// From now on, this thread's panics are printed on one line if their message has control
/// characters. All other panics still go to the hook that was there before.
pub fn escape_on_this_thread() {
    static HOOK: Once = Once::new();
    IS_SERVICE_THREAD.set(true);
    HOOK.call_once(|| {
        let previous = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            let payload = info.payload();
            let owned = payload.downcast_ref::<String>().map(String::as_str);
            match (owned.or(payload.downcast_ref::<&str>().copied()), info.location()) {
                (Some(text), Some(place))
                    if IS_SERVICE_THREAD.get() && text.contains(is_unsafe) =>
                {
                    let line = format!("the service panicked at {place}: {text:?}\n");
                    let _ = std::io::stderr().write_all(line.as_bytes());
                }
                _ => previous(info),
            }
        }));
    });
}
