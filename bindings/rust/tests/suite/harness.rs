//! The harness, and through it everything that a `Context` offers.

use std::cell::Cell;
use std::ops::RangeInclusive;
use std::rc::Rc;
use std::time::Duration;

use tern::{CloseReason, Context, ErrorKind, Harness, LoadResult, Result, Session, StateMachine};

use crate::support::{assert_error, Counter};

const SECOND: Duration = Duration::from_secs(1);

/// Keeps a line for each callback. A command names a request.
#[derive(Default)]
struct Diary(Vec<String>);

impl StateMachine for Diary {
    const VERSIONS: RangeInclusive<u8> = 1..=2;

    fn on_message(&mut self, cx: &mut Context, message: &[u8]) {
        match message {
            b"schedule" => cx.schedule_timer(7, cx.time() + SECOND),
            b"never" => cx.schedule_timer(7, Duration::MAX),
            b"cancel" => cx.cancel_timer(7),
            b"offer" => cx.offer("offered"),
            b"offered" => self.0.push(format!("offered by {:?}", cx.sender())),
            b"leave" => cx.close_session(cx.sender().unwrap()),
            b"who" => cx.answer(cx.principal(cx.sender().unwrap()).unwrap()),
            b"who is 99" => cx.answer(format!("{:?}", cx.principal(Session(99)))),
            b"version" => cx.answer([cx.version()]),
            b"position" => cx.answer(cx.log_position().to_be_bytes()),
            other => cx.answer(other),
        }
    }
    fn on_timer(&mut self, cx: &mut Context, timer: i64) {
        for session in cx.sessions() {
            cx.answer_to(session, format!("timer {timer} at {:?}", cx.time()));
        }
    }
    fn on_session_open(&mut self, _cx: &mut Context, session: Session) {
        self.0.push(format!("open {}", session.0));
    }
    fn on_session_close(&mut self, _cx: &mut Context, session: Session, reason: CloseReason) {
        self.0.push(format!("close {} {reason:?}", session.0));
    }
    fn on_version_change(&mut self, cx: &mut Context, previous: u8) {
        self.0.push(format!("version {previous} to {}", cx.version()));
    }
    fn save(&self, version: u8) -> impl IntoIterator<Item = Vec<u8>> {
        self.0.iter().map(move |line| [&[version], line.as_bytes()].concat())
    }
    fn load(&mut self, record: &[u8], version: u8) -> LoadResult {
        assert_eq!(record[0], version);
        self.0.push(String::from_utf8(record[1..].to_vec())?);
        Ok(())
    }
}

#[test]
fn timers_fire_at_their_deadline_and_survive_a_restart() -> Result<()> {
    let mut harness = Harness::new(Diary::default)?;
    let (ada, bob) = (harness.connect()?, harness.connect()?);
    let expected = format!("timer 7 at {:?}", harness.time()? + SECOND);
    harness.send(ada, "schedule")?;
    harness.restart()?;
    harness.advance(SECOND - Duration::from_millis(1))?;
    assert!(harness.take_replies(ada)?.is_empty());
    harness.advance(SECOND)?;
    assert_eq!(harness.take_replies(ada)?, [expected.as_bytes()]);
    assert_eq!(harness.take_replies(bob)?, [expected.as_bytes()]);

    for second_command in ["cancel", "never"] {
        harness.send(ada, "schedule")?;
        harness.send(ada, second_command)?;
        harness.advance(10 * SECOND)?;
        assert!(harness.take_replies(ada)?.is_empty());
    }
    Ok(())
}

#[test]
fn sessions_and_offers_reach_the_service() -> Result<()> {
    let mut harness = Harness::new(Diary::default)?;
    let (ada, bob) = (harness.connect_as("Ada")?, harness.connect()?);
    assert_eq!(harness.send(ada, "who")?, [b"Ada"]);
    assert_eq!(harness.send(ada, "who is 99")?, [b"None"]);
    assert_eq!(harness.send(ada, "")?, [b""]);
    assert!(harness.send(ada, "position")? < harness.send(ada, "position")?);
    harness.send(ada, "offer")?;
    harness.send(ada, "leave")?;
    harness.disconnect(bob, CloseReason::Timeout)?;
    assert!(!harness.is_connected(ada)?);
    assert!(harness.send(ada, "who").is_err());
    let expected = ["open 1", "open 2", "offered by None", "close 1 Service", "close 2 Timeout"];
    assert_eq!(harness.service()?.0, expected);
    let carol = harness.connect()?;
    harness.disconnect(carol, CloseReason::Client)?;
    assert_eq!(harness.service()?.0.last().unwrap(), "close 3 Client");
    Ok(())
}

#[test]
fn the_version_in_force_reaches_every_callback() -> Result<()> {
    assert!(Harness::at_version(Diary::default, 0).is_err());
    let mut harness = Harness::at_version(Diary::default, 1)?;
    let client = harness.connect()?;
    let before = harness.take_snapshot()?;
    assert_eq!(before.records()?, [b"\x01open 1"]);
    harness.raise_version(2)?;
    harness.restart()?;
    assert_eq!(harness.send(client, "version")?, [[2]]);
    assert_eq!(harness.service()?.0, ["open 1", "version 1 to 2"]);
    assert!(harness.raise_version(3).is_err());
    harness.restart_from(&before)?;
    assert_eq!(harness.send(client, "version")?, [[1]]);
    Ok(())
}

#[test]
fn a_snapshot_of_many_parts_keeps_its_order() -> Result<()> {
    let lines: Vec<_> = (0..50_000).map(|number| format!("line {number}")).collect();
    let first = Cell::new(lines.clone());
    let mut harness = Harness::new(move || Diary(first.take()))?;
    harness.restart()?;
    assert!(harness.service()?.0 == lines);
    Ok(())
}

#[test]
fn every_instance_and_the_factory_are_dropped() -> Result<()> {
    struct Holder(#[allow(dead_code)] Rc<()>);
    impl StateMachine for Holder {
        fn on_message(&mut self, _cx: &mut Context, _message: &[u8]) {}
        fn save(&self, _version: u8) -> impl IntoIterator<Item = Vec<u8>> {
            []
        }
        fn load(&mut self, _record: &[u8], _version: u8) -> LoadResult {
            Ok(())
        }
    }
    let shared = Rc::new(());
    let factory = || {
        let shared = shared.clone();
        move || Holder(shared.clone())
    };
    let mut harness = Harness::new(factory())?;
    harness.restart()?;
    drop(harness);
    assert!(Harness::at_version(factory(), 9).is_err());
    let options = tern::SimulationOptions { seeds: 1, seconds: 1, ..Default::default() };
    tern::simulate(factory(), &options, |_| "")?;
    assert_eq!(Rc::strong_count(&shared), 1);
    Ok(())
}

#[test]
fn a_snapshot_outlives_its_harness() -> Result<()> {
    let snapshot = Harness::new(|| Counter(41))?.take_snapshot()?;
    let mut harness = Harness::new(Counter::default)?;
    harness.restart_from(&snapshot)?;
    assert_eq!(harness.service()?.0, 41);
    assert_error(harness.advance(Duration::from_micros(1)), ErrorKind::InvalidInput, &[]);
    Ok(())
}

#[test]
fn a_refused_snapshot_leaves_a_harness_that_is_safe_to_use() -> Result<()> {
    let version_2 = Harness::new(Diary::default)?.take_snapshot()?;
    let mut harness = Harness::new(Counter::default)?;
    let client = harness.connect()?;
    let own = harness.take_snapshot()?;
    assert!(harness.restart_from(&version_2).is_err());
    // Each of these may fail, but none may crash.
    let _ = harness.service().map(|service| service.0);
    let _ = (harness.is_connected(client), harness.send(client, "go"), harness.connect());
    let _ = (harness.advance(SECOND), harness.raise_version(0), harness.restart());
    harness.restart_from(&own)?;
    assert_eq!(harness.send(client, "go")?, [b"1"]);
    Ok(())
}

#[derive(Default)]
struct Tolerant;

impl StateMachine for Tolerant {
    const STOPS_ON_PANIC: bool = false;

    fn on_message(&mut self, _cx: &mut Context, message: &[u8]) {
        assert!(!message.is_empty(), "an empty command");
    }

    fn save(&self, _version: u8) -> impl IntoIterator<Item = Vec<u8>> {
        []
    }

    fn load(&mut self, _record: &[u8], _version: u8) -> LoadResult {
        Ok(())
    }
}

#[test]
fn a_service_can_declare_that_a_panic_fails_only_its_entry() -> Result<()> {
    let mut harness = Harness::new(Tolerant::default)?;
    let session = harness.connect()?;
    assert!(harness.send(session, "").unwrap_err().to_string().contains("an empty command"));
    assert!(harness.send(session, "next")?.is_empty());
    Ok(())
}
