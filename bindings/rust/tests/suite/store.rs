//! A service with a store.

use tern::{Context, Harness, Result, SqlError, Value};

#[derive(Debug, Default)]
struct Notes;

fn add_twice(cx: &mut Context, note: &[u8]) -> Result<(), SqlError> {
    cx.execute("INSERT INTO notes VALUES ('first')", &[])?;
    assert_eq!(cx.execute("INSERT INTO notes VALUES (?)", &[note.into()])?.changes, 1);
    let given = [Value::Null, 1.into(), 0.5.into(), "é".into(), Vec::new().into()];
    assert_eq!(cx.execute("SELECT ?, ?, ?, ?, ?", &given)?.rows, [given]);
    Ok(())
}

impl tern::StateMachine for Notes {
    const SCHEMA: &[&str] = &["CREATE TABLE notes(note CHECK (length(note) < 9))"];
    const ANSWERS_QUERIES: bool = true;

    fn on_message(&mut self, cx: &mut Context, message: &[u8]) {
        if let Err(error) = add_twice(cx, message) {
            assert!(error.is_constraint());
            cx.fail(error);
        }
        assert_ne!(message, b"panic");
    }
    fn on_query(&self, cx: &Context, _caller: &[u8], _request: &[u8]) -> tern::QueryResult {
        let rows = cx.execute("SELECT count(*) FROM notes", &[])?;
        Ok(rows.value().and_then(Value::integer).ok_or("no count")?.to_string().into())
    }
}

#[test]
fn a_failed_entry_is_undone_and_the_rest_survives_a_restart() -> Result<()> {
    let mut harness = Harness::new(Notes::default)?;
    harness.call("short")?;
    assert!(harness.call("much too long").unwrap_err().to_string().contains("CHECK constraint"));
    assert!(harness.call("panic").is_err());
    harness.restart()?;
    assert_eq!(harness.query("")?, b"2");
    Ok(())
}
