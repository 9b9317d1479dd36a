//! Queries, events and idempotency keys.

use std::cell::Cell;
use std::time::Duration;

use tern::{
    Client, Context, Cursor, ErrorKind, Event, EventOptions, Harness, KeyLimits, Refusal, Request,
    Result,
};

use crate::processes::Process;
use crate::support::{assert_error, Site, PATIENCE};

#[derive(Debug, Default)]
struct Diary {
    count: Cell<u64>,
    unsaved: Cell<u8>,
}

impl tern::StateMachine for Diary {
    const VERSIONS: std::ops::RangeInclusive<u8> = 0..=1;
    const ANSWERS_QUERIES: bool = true;
    const KEY_LIMITS: KeyLimits = KeyLimits { timeout: Duration::from_secs(5), max_bytes: 9999 };
    const EVENTS: &[EventOptions] = &[
        EventOptions { max_bytes: 50, consumers: &["audit"], ..EventOptions::DEFAULT },
        EventOptions { max_bytes: 500, since_version: 1, ..EventOptions::DEFAULT },
    ];
    fn on_message(&mut self, cx: &mut Context, message: &[u8]) {
        if message == b"refuse" {
            cx.emit("undone");
            return cx.refuse(b"no\xff");
        }
        *self.count.get_mut() += 1;
        cx.emit([self.unsaved.get()]);
        cx.answer(self.count.get().to_string());
    }
    fn on_query(&self, cx: &Context, caller: &[u8], request: &[u8]) -> tern::QueryResult {
        match request {
            b"panic" => panic!("no such page"),
            b"refuse" => cx.refuse(b"no\xff"),
            b"change" => self.count.set(99),
            b"hide" => self.unsaved.set(1),
            _ => {}
        }
        Ok([caller, cx.events_full().to_string().as_bytes()].concat())
    }
    fn save(&self, _version: u8) -> impl IntoIterator<Item = Vec<u8>> {
        [self.count.get().to_le_bytes().into()]
    }
    fn load(&mut self, record: &[u8], _version: u8) -> tern::LoadResult {
        self.count.set(u64::from_le_bytes(record.try_into()?));
        Ok(())
    }
}

fn refusal<T>(result: Result<T>) -> Option<Refusal> {
    result.err()?.refusal()
}

#[test]
fn a_refusal_undoes_events_and_carries_its_reply() -> Result<()> {
    let mut harness = Harness::at_version(Diary::default, 0)?;
    for error in [harness.call("refuse").unwrap_err(), harness.query("refuse").unwrap_err()] {
        assert_eq!(error.refusal(), Some(Refusal::ByService));
        assert_eq!(error.reply(), Some(&b"no\xff"[..]));
    }
    assert!(harness.request(Request::events(None))?.events.is_empty());
    assert_eq!(harness.call("a")?, b"1");
    Ok(())
}

#[test]
fn the_limits_of_keys_and_events_apply() -> Result<()> {
    let mut harness = Harness::at_version(Diary::default, 0)?;
    assert_eq!(harness.request(Request::command("a").key("k").sequence(2))?.reply, b"1");
    assert_eq!(refusal(harness.call_with_key("a", "k")), Some(Refusal::StaleSequence));
    harness.advance(Duration::from_secs(5))?;
    assert_eq!(harness.call_with_key("a", "k")?, b"2");
    assert_eq!(refusal(harness.call("a")), Some(Refusal::EventsFull));
    assert_eq!(harness.request(Request::query("").caller("ada "))?.reply, b"ada true");
    let [first] = &harness.request(Request::events(None).max_bytes(0))?.events[..] else {
        panic!("not one event")
    };
    harness.acknowledge("audit", first.cursor)?;
    let error = harness.read_events(Some(Cursor::default())).unwrap_err();
    assert_eq!((error.kind(), error.oldest_cursor()), (ErrorKind::NotAnswered, Some(first.cursor)));
    harness.raise_version(1)?;
    assert_eq!(harness.event_status()?.max_bytes, 500);
    harness.verify_events()
}

#[test]
fn the_harness_survives_a_panic_in_a_query_and_finds_changes() -> Result<()> {
    let mut harness = Harness::new(Diary::default)?;
    assert_error(harness.query("panic"), ErrorKind::QueryFailed, &["no such page"]);
    assert_error(harness.query("change"), ErrorKind::Service, &["changes the state"]);
    harness.query("hide")?;
    harness.call("a")?;
    assert_error(harness.verify_events(), ErrorKind::Service, &["emits other events"]);
    Ok(())
}

#[test]
fn the_harness_compares_two_builds() -> Result<()> {
    let mut harness = Harness::new(Diary::default)?;
    harness.call("a")?;
    harness.verify_outcomes(Diary::default)?;
    let other = || Diary { count: 7.into(), ..Default::default() };
    assert_error(harness.verify_outcomes(other), ErrorKind::Service, &["changes the outcome"]);
    Ok(())
}

#[test]
fn a_simulation_checks_queries_and_returns_events() -> Result<()> {
    let options = tern::SimulationOptions { seeds: 1, seconds: 1, ..Default::default() };
    let simulate = |query| tern::simulate_with_queries(Diary::default, &options, |_| "", |_| query);
    let run = simulate("")?.remove(0);
    assert_eq!(run.events.len() as u64, run.service.count.get());
    assert_eq!(run.queries[run.log.len() - 1].reply, Ok(b"true".into()));
    assert_error(simulate("hide"), ErrorKind::Service, &["on_query changes the state"]);
    Ok(())
}

#[test]
fn a_client_reads_from_a_real_member() -> Result<()> {
    let site = Site::new(1);
    let _member = Process::start("journal", &site, 0);
    let mut client = Client::new(&site.members)?;
    client.add_consumer("audit")?;
    assert_eq!(client.call_with_key("a", "k")?, b"1");
    assert_eq!(Client::new(&site.members)?.call_with_key("a", "k")?, b"1");
    assert_error(client.call_with_key("a", ""), ErrorKind::InvalidInput, &["is empty"]);
    assert_error(client.query("?"), ErrorKind::QueryFailed, &["`tern errors`"]);

    let state = client.read("count")?;
    assert_eq!(state.reply, b":1");
    let mut events = client.follow_events(state.cursor);
    for note in ["b", "c"] {
        client.call_shared(note)?;
        let event = events.next().unwrap()?;
        assert_eq!(event.data, format!(":{note}").as_bytes());
        client.acknowledge("audit", event.cursor.to_string().parse()?)?;
    }
    assert_eq!(client.event_status()?.consumers["audit"].sequence, 3);
    let repeated = client.call_and_acknowledge("d", "audit", state.cursor.unwrap());
    assert_eq!(refusal(repeated), Some(Refusal::AlreadyAcknowledged));
    client.remove_consumer("audit")?;
    assert!(client.event_status()?.consumers.is_empty());
    let foreign = client.follow_events(Some(Cursor { sequence: 1, checksum: 1 }));
    assert_eq!(foreign.take(2).map(refusal).collect::<Vec<_>>(), [Some(Refusal::OtherHistory)]);

    let id = client.try_request(Request::events(None))?.unwrap();
    assert_eq!(client.poll(PATIENCE)?, Some(Event::Finished(id, Ok(b""))));
    assert_eq!(client.last_response().unwrap().events.len(), 3);
    client.try_request(Request::command("other").key("k"))?.unwrap();
    let Some(Event::Finished(_, result)) = client.poll(PATIENCE)? else { panic!("no result") };
    assert_eq!(refusal(result), Some(Refusal::KeyReused));
    Ok(())
}
