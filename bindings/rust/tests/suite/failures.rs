//! Panics and errors in every callback, in the harness and in a real member.

use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::Arc;
use std::time::Duration;

use tern::{Client, ClientOptions, CloseReason, Context, ErrorKind, Harness, LoadResult, Member};
use tern::{PlainClient, Result, Role, Session, SimulationOptions, StateMachine};

use crate::support::{assert_error, wait_for, Counter, Site, PATIENCE};

/// Fails at the place that it names.
struct Tripwire(&'static str);

impl Tripwire {
    fn new(place: &'static str) -> Self {
        let service = Self(place);
        service.trip("factory");
        service
    }

    fn trip(&self, place: &str) {
        assert!(self.0 != place, "tripped in {place}");
    }
}

/// Panics when it is printed or dropped.
#[derive(Debug)]
struct Bomb;

impl Drop for Bomb {
    fn drop(&mut self) {
        assert!(std::thread::panicking(), "dropped a bomb");
    }
}

impl std::fmt::Display for Bomb {
    fn fmt(&self, _f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        panic!("printed a bomb");
    }
}

impl std::error::Error for Bomb {}

impl StateMachine for Tripwire {
    const EXACTLY_ONCE: bool = true;
    const VERSIONS: RangeInclusive<u8> = 0..=1;

    fn on_message(&mut self, cx: &mut Context, _message: &[u8]) {
        cx.answer("done");
        self.trip("on_message");
        match self.0 {
            "payload" => std::panic::panic_any(Bomb),
            "zero byte" => panic!("before\0after"),
            "request" => cx.schedule_timer(i64::MAX, cx.time()),
            _ => cx.schedule_timer(1, cx.time()),
        }
    }
    fn save(&self, _version: u8) -> impl IntoIterator<Item = Vec<u8>> {
        self.trip("save");
        // The second record is in a later part of the snapshot.
        let later = std::iter::once_with(|| {
            self.trip("iterator");
            vec![]
        });
        std::iter::once(vec![0; 100_000]).chain(later)
    }
    fn load(&mut self, _record: &[u8], _version: u8) -> LoadResult {
        self.trip("load");
        match self.0 {
            "error" => Err("a bad record".into()),
            "error text" => Err(Bomb.into()),
            _ => Ok(()),
        }
    }
    fn on_timer(&mut self, cx: &mut Context, _timer: i64) {
        self.trip("on_timer");
        cx.sessions().into_iter().for_each(|session| cx.close_session(session));
    }
    fn on_session_open(&mut self, _cx: &mut Context, _session: Session) {
        self.trip("on_session_open");
    }
    fn on_session_close(&mut self, _cx: &mut Context, _session: Session, _reason: CloseReason) {
        self.trip("on_session_close");
    }
    fn on_new_term(&mut self, _cx: &mut Context, _term: i64, _leader: i32) {
        self.trip("on_new_term");
    }
    fn on_version_change(&mut self, _cx: &mut Context, _previous: u8) {
        self.trip("on_version_change");
    }
    fn on_role_change(&self, role: Role) {
        if role == Role::Leader {
            self.trip("on_role_change");
        }
    }
}

impl Drop for Tripwire {
    fn drop(&mut self) {
        self.trip("drop");
    }
}

/// Each place, and what its error must say.
const PLACES: [(&str, &str); 16] = [
    ("factory", "Tripwire panicked: tripped in factory"),
    ("on_role_change", "Tripwire::on_role_change panicked: tripped in on_role_change"),
    ("on_new_term", "Tripwire::on_new_term panicked: tripped in on_new_term"),
    ("on_session_open", "Tripwire::on_session_open panicked: tripped in on_session_open"),
    ("on_message", "Tripwire::on_message panicked: tripped in on_message"),
    ("on_timer", "Tripwire::on_timer panicked: tripped in on_timer"),
    ("on_session_close", "Tripwire::on_session_close panicked: tripped in on_session_close"),
    ("save", "Tripwire::save panicked: tripped in save"),
    ("iterator", "Tripwire::save panicked: tripped in iterator"),
    ("load", "Tripwire::load panicked: tripped in load"),
    ("error", "Tripwire::load failed: a bad record"),
    ("on_version_change", "Tripwire::on_version_change panicked: tripped in on_version_change"),
    ("error text", "Tripwire::load panicked: printed a bomb"),
    ("payload", "Tripwire::on_message panicked: (the payload is not a string)"),
    ("zero byte", "x00after"),
    ("request", "Tripwire::on_message failed: "),
];

fn reach_every_callback(place: &'static str) -> Result<()> {
    let mut harness = Harness::at_version(move || Tripwire::new(place), 0)?;
    let client = harness.connect()?;
    harness.send(client, "go")?;
    harness.advance(Duration::from_millis(1))?;
    harness.raise_version(1)?;
    harness.restart()
}

#[test]
fn the_harness_reports_a_failure_in_any_callback() {
    reach_every_callback("nowhere").unwrap();
    reach_every_callback("drop").unwrap();
    for (place, text) in PLACES {
        assert_error(reach_every_callback(place), ErrorKind::Service, &[text]);
    }
}

#[test]
fn a_failed_instance_sends_nothing_and_is_not_used_again() -> Result<()> {
    let mut harness = Harness::new(|| Tripwire::new("on_message"))?;
    let client = harness.connect()?;
    let before = harness.take_snapshot()?;
    assert_error(harness.send(client, "go"), ErrorKind::Service, &[]);
    assert_error(harness.service(), ErrorKind::Service, &[]);
    assert_error(harness.restart(), ErrorKind::Service, &[]);
    assert!(harness.take_replies(client).unwrap_or_default().is_empty());
    harness.restart_from(&before)?;
    harness.service().map(drop)
}

#[test]
fn a_simulation_reports_panics_with_their_seed() {
    let options = SimulationOptions { first_seed: 5, seeds: 1, seconds: 1, ..Default::default() };
    let result = tern::simulate(|| Tripwire::new("on_message"), &options, |_| "go");
    assert_error(result, ErrorKind::Service, &["Seed 5", "\"go\"", "tripped in on_message"]);
    let result = tern::simulate(Counter::default, &options, |next| next.choose::<&str>(&[]));
    assert_error(result, ErrorKind::Test, &["the command generator panicked"]);
}

/// Leads a member to the place, and returns how it ended.
fn run_member(place: &'static str) -> Result<bool> {
    let site = Site::new(1);
    let mut flags = site.flags(0);
    if ["save", "iterator", "load", "error"].contains(&place) {
        flags.push("-Dtern.cluster.snapshot.interval=100ms".into());
    }
    let start = || Member::start(move || Tripwire::new(place), &flags);
    let member = start()?;
    if place.starts_with("on_") && !["on_role_change", "on_new_term"].contains(&place) {
        // A call would be undone. With plain messages alone, every failure stops the member.
        let connect = || PlainClient::connect(&site.members, &ClientOptions::default()).ok();
        let mut client = wait_for("a session", || match member.wait(Duration::ZERO) {
            Ok(false) => connect().map(Some),
            _ => Some(None),
        });
        if let Some(client) = &mut client {
            let _ = client.send("go", PATIENCE);
        }
        return wait_for("the member to end", || {
            Some(member.wait(Duration::ZERO)).filter(|ended| ended != &Ok(false))
        });
    }
    if ["load", "error"].contains(&place) {
        // Restart it after ever longer runs, until one of them has left a snapshot.
        drop(member);
        let mut runs = (0..8).map(|n| start()?.wait(Duration::from_millis(300 << n)));
        return runs.find(|ended| ended != &Ok(false)).expect("no snapshot was loaded");
    }
    member.wait(PATIENCE)
}

#[test]
fn a_member_ends_after_a_failure_in_any_callback() {
    // Only `tern cluster-tool` raises the version, and the places after that add no callback.
    std::thread::scope(|scope| {
        for places in PLACES[..11].chunks(4) {
            scope.spawn(move || {
                for (place, text) in places {
                    assert_error(run_member(place), ErrorKind::Service, &[text]);
                }
            });
        }
    });
}

#[test]
fn a_restart_applies_the_message_that_panicked() -> Result<()> {
    struct Fragile(Option<Arc<AtomicU64>>);
    impl StateMachine for Fragile {
        const EXACTLY_ONCE: bool = true;
        fn on_message(&mut self, _cx: &mut Context, _message: &[u8]) {
            self.0.as_ref().expect("a bug").fetch_add(1, Ordering::Relaxed);
        }
        fn save(&self, _version: u8) -> impl IntoIterator<Item = Vec<u8>> {
            []
        }
        fn load(&mut self, _record: &[u8], _version: u8) -> LoadResult {
            Ok(())
        }
    }
    let site = Site::new(1);
    let member = Member::start(|| Fragile(None), site.flags(0))?;
    let connect = || PlainClient::connect(&site.members, &ClientOptions::default()).ok();
    let mut client = wait_for("a session", connect);
    client.send("go", PATIENCE)?;
    assert_error(member.wait(PATIENCE), ErrorKind::Service, &["a bug"]);
    drop(member);
    let member = Member::start(|| Fragile(None), site.flags(0))?;
    assert_error(member.wait(PATIENCE), ErrorKind::Service, &["a bug"]);
    drop(member);

    let applied = Arc::new(AtomicU64::new(0));
    let shared = applied.clone();
    let _repaired = Member::start(move || Fragile(Some(shared.clone())), site.flags(0))?;
    Client::new(&site.members)?.call("again")?;
    assert_eq!(applied.load(Ordering::Relaxed), 2);
    Ok(())
}

#[test]
fn a_call_that_panics_halfway_is_undone() -> Result<()> {
    #[derive(Default)]
    struct Tally(u8);
    impl StateMachine for Tally {
        const EXACTLY_ONCE: bool = true;
        fn on_message(&mut self, cx: &mut Context, message: &[u8]) {
            self.0 += 1;
            assert!(message != b"bad");
            cx.answer(self.0.to_string());
        }
        fn save(&self, _version: u8) -> impl IntoIterator<Item = Vec<u8>> {
            [vec![self.0]]
        }
        fn load(&mut self, record: &[u8], _version: u8) -> LoadResult {
            self.0 = record[0];
            Ok(())
        }
    }
    let site = Site::new(1);
    let _member = Member::start(Tally::default, site.flags(0))?;
    let options = ClientOptions { call_timeout: PATIENCE, ..Default::default() };
    let mut client = Client::with_options(&site.members, &options)?;
    assert_eq!(client.call("good")?, b"1");
    assert_error(client.call("bad"), ErrorKind::CommandFailed, &[]);
    assert_eq!(client.call("good")?, b"2");
    Ok(())
}

/// The test runs itself in a child process, whose standard error it can read.
#[test]
fn a_panic_cannot_begin_a_line_of_the_log() {
    const NAME: &str = "failures::a_panic_cannot_begin_a_line_of_the_log";
    if std::env::var_os("RUN_PANICKING_MEMBER").is_some() {
        let site = Site::new(1);
        let factory = || -> Counter { panic!("unknown command a\nFORGED") };
        assert!(Member::start(factory, site.flags(0)).unwrap().wait(PATIENCE).is_err());
        return;
    }
    let mut child = std::process::Command::new(std::env::current_exe().unwrap());
    child.args([NAME, "--exact", "--nocapture"]).env("RUN_PANICKING_MEMBER", "1");
    let log = String::from_utf8(child.output().unwrap().stderr).unwrap();
    assert!(log.contains("FORGED") && !log.contains("\nFORGED"), "{log}");
}
