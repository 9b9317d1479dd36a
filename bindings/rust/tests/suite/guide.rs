//! The code of docs/rust.md. `check lint` verifies that the page quotes it and the examples exactly.

use std::time::Duration;

use crate::support::Site;

include!("../../examples/visitors.rs");

#[test]
fn keeps_counting_after_a_restart() -> tern::Result<()> {
    let mut harness = tern::Harness::new(Visitors::default)?;
    let client = harness.connect()?;
    harness.send(client, "Ada")?;
    harness.restart()?;
    assert_eq!(harness.send(client, "Bob")?, [b"Hello Bob, you are visitor 2"]);
    Ok(())
}

#[test]
fn is_deterministic() -> tern::Result<()> {
    let options = tern::SimulationOptions { seeds: 2, ..Default::default() };
    for run in tern::simulate(Visitors::default, &options, |next| next.choose(&["Ada", "Bob"]))? {
        assert!(run.service.0 >= run.replies().count() as u64);
    }
    Ok(())
}

fn greet_many(cluster: &mut tern::Client, count: u64) -> tern::Result<()> {
    let (mut begun, mut finished) = (0, 0);
    while finished < count {
        while begun < count && cluster.try_call("Ada")?.is_some() {
            begun += 1;
        }
        if let Some(tern::Event::Finished(_id, reply)) = cluster.poll(Duration::from_secs(1))? {
            assert!(reply?.starts_with(b"Hello Ada"));
            finished += 1;
        }
    }
    Ok(())
}

#[test]
fn makes_more_calls_than_fit_in_the_window() -> tern::Result<()> {
    let site = Site::new(1);
    let _member = tern::Member::start(Visitors::default, site.flags(0))?;
    let mut cluster = tern::Client::new(&site.members)?;
    greet_many(&mut cluster, 10_000)?;
    assert_eq!(cluster.call(b"\xff\0")?, b"Hello \xff\0, you are visitor 10001");
    Ok(())
}
