//! Named commands and queries, and their types.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{json, Value};
use tern::{named, Context, HandlerResult, Handlers, Harness, Problem, Request, StateMachine};

#[derive(Debug, Deserialize, JsonSchema, PartialEq, Serialize)]
struct Booking {
    seat: u32,
    guest: Option<String>,
}

struct Theatre;

impl StateMachine for Theatre {
    const SCHEMA: &'static [&'static str] = &["CREATE TABLE seats(seat PRIMARY KEY, guest)"];

    fn handlers(handlers: &mut Handlers<Self>) {
        handlers.command("book", Self::book).refuses::<Booking>(409, "taken");
        handlers.command("release", Self::release).internal();
        handlers.query("seats", Self::seats);
    }
}

impl Theatre {
    fn book(&mut self, cx: &mut Context, it: Booking) -> HandlerResult<i64> {
        let id = cx.schedule(Duration::from_secs(60), "release", &it)?;
        let guest = it.guest.clone().unwrap_or_else(|| cx.caller());
        let insert = "INSERT OR IGNORE INTO seats VALUES (?, ?)";
        if cx.execute(insert, &[it.seat.into(), guest.into()])?.changes == 0 {
            return Err(Problem::new(409, "taken").with(it).into());
        }
        Ok(id)
    }

    fn release(&mut self, cx: &mut Context, it: Booking) -> HandlerResult<()> {
        cx.execute("DELETE FROM seats WHERE seat = ?", &[it.seat.into()])?;
        Ok(())
    }

    fn seats(&self, cx: &Context, (): ()) -> HandlerResult<Vec<Booking>> {
        Ok(cx.execute("SELECT * FROM seats", &[])?.parse()?)
    }
}

#[test]
fn handlers_have_types_callers_and_delays() -> tern::Result<()> {
    let mut theatre = Harness::new(|| Theatre)?;
    theatre.request(Request::command(&named("book", json!({"seat": 7}))?).caller("ada"))?;
    let seats: Vec<Booking> = theatre.query_handler("seats", ())?;
    assert_eq!(seats, [Booking { seat: 7, guest: Some("ada".into()) }]);

    let mut refuse = |name, arguments| {
        theatre.call_handler::<Value>(name, arguments).unwrap_err().problem().unwrap()
    };
    assert_eq!(refuse("book", json!({"seat": 7})).detail, json!({"seat": 7, "guest": null}));
    assert_eq!(
        refuse("book", json!({"seat": 1_u64 << 32})).message,
        "seat must be at most 4294967295"
    );
    assert_eq!(refuse("book", json!({"seat": 1, "gest": ""})).detail, json!({"field": "gest"}));
    assert_eq!(refuse("release", json!({"seat": 7})).http_status, 404);
    assert_eq!(theatre.call("book").unwrap_err().problem().unwrap().code, "invalid");

    theatre.restart()?;
    theatre.advance(Duration::from_secs(60))?;
    assert_eq!(theatre.query_handler::<Vec<Booking>>("seats", ())?, []);
    Ok(())
}

#[test]
fn a_simulation_calls_as_any_caller() -> tern::Result<()> {
    let options = tern::SimulationOptions { seeds: 1, seconds: 1, ..Default::default() };
    let book = |request: &mut tern::CommandRequest| {
        request.call_as("grace");
        named("book", json!({"seat": request.random(0..=200)})).unwrap()
    };
    let runs =
        tern::simulate_with_queries(|| Theatre, &options, book, |_| named("seats", ()).unwrap())?;
    let seats = runs[0].queries.last().unwrap().reply.clone().unwrap();
    assert!(String::from_utf8_lossy(&seats).contains("grace"));
    Ok(())
}
