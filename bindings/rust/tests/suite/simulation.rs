//! The simulated cluster finds planted mistakes, and passes a correct service.

use std::cell::Cell;
use std::collections::HashSet;
use std::hash::{BuildHasher, RandomState};
use std::time::{Duration, UNIX_EPOCH};

use tern::{Context, EntryKind, ErrorKind, LoadResult, Output, Result, Role, Run};
use tern::{SimulationOptions, StateMachine};

use crate::support::{assert_error, Counter};

#[derive(Clone, Copy, PartialEq)]
enum Mistake {
    None,
    WallClock,
    Random,
    HashOrder,
    FieldNotSaved,
    ChangeWithRole,
}

struct Tickets {
    mistake: Mistake,
    issued: Cell<u64>,
}

impl StateMachine for Tickets {
    fn on_message(&mut self, cx: &mut Context, _message: &[u8]) {
        self.issued.set(self.issued.get() + 1);
        let detail = match self.mistake {
            Mistake::WallClock => UNIX_EPOCH.elapsed().unwrap().as_micros().to_string(),
            Mistake::Random => RandomState::new().hash_one(0).to_string(),
            Mistake::HashOrder => ('a'..='z').collect::<HashSet<_>>().into_iter().collect(),
            _ => cx.time().as_millis().to_string(),
        };
        cx.answer(format!("ticket {} {detail}", self.issued.get()));
        cx.schedule_timer(1, cx.time() + Duration::from_millis(5));
    }
    fn on_role_change(&self, role: Role) {
        if self.mistake == Mistake::ChangeWithRole && role == Role::Leader {
            self.issued.set(self.issued.get() + 100);
        }
    }
    fn save(&self, _version: u8) -> impl IntoIterator<Item = Vec<u8>> {
        (self.mistake != Mistake::FieldNotSaved).then(|| self.issued.get().to_le_bytes().into())
    }
    fn load(&mut self, record: &[u8], _version: u8) -> LoadResult {
        self.issued.set(u64::from_le_bytes(record.try_into()?));
        Ok(())
    }
}

fn simulate(mistake: Mistake) -> Result<Vec<Run<Tickets>>> {
    let options = SimulationOptions { first_seed: 3, seeds: 1, seconds: 3, ..Default::default() };
    let factory = move || Tickets { mistake, issued: Cell::new(0) };
    tern::simulate(factory, &options, |next| format!("book {}", next.random(1..=9)))
}

#[test]
fn finds_five_planted_mistakes() {
    for (mistake, cause) in [
        (Mistake::WallClock, "reads the wall clock"),
        (Mistake::Random, "random"),
        (Mistake::HashOrder, "by hash"),
        (Mistake::FieldNotSaved, "missing from save"),
        (Mistake::ChangeWithRole, "on_role_change"),
    ] {
        assert_error(simulate(mistake), ErrorKind::Service, &["Seed 3", "log position", cause]);
    }
}

#[test]
fn a_correct_service_passes_and_its_history_repeats() -> Result<()> {
    let run = simulate(Mistake::None)?.remove(0);
    assert_eq!(run.seed, 3);
    assert!(run.restarts_from_snapshot > 0);
    let mut answers = HashSet::new();
    for entry in &run.log {
        let EntryKind::Command(sender, command) = &entry.kind else { continue };
        assert!(command.starts_with(b"book "));
        let [Output::Answer(receiver, answer), timer] = &entry.outputs[..] else {
            panic!("{entry:?}")
        };
        assert_eq!(receiver, sender);
        assert_eq!(timer, &Output::ScheduleTimer(1, entry.time + Duration::from_millis(5)));
        answers.insert(&answer[..]);
    }
    assert_eq!(run.service.issued.get(), answers.len() as u64);
    assert!(run.replies().count() > 0 && run.replies().all(|reply| answers.contains(reply)));
    assert!(run.log.iter().any(|entry| entry.kind == EntryKind::Timer(1)));

    let again = simulate(Mistake::None)?.remove(0);
    assert!(again.log == run.log && again.client_events == run.client_events);
    Ok(())
}

#[test]
fn refuses_options_that_would_test_something_else() {
    let run = |options| tern::simulate(Counter::default, &options, |_| "");
    let default = SimulationOptions::default;
    assert_error(
        run(SimulationOptions { seeds: 0, ..default() }),
        ErrorKind::InvalidInput,
        &["seeds"],
    );
    assert_error(
        run(SimulationOptions { seeds: u32::MAX, ..default() }),
        ErrorKind::InvalidInput,
        &["seeds"],
    );
    assert_error(
        run(SimulationOptions { members: 4, ..default() }),
        ErrorKind::InvalidInput,
        &["members"],
    );
}
