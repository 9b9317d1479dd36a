//! The example programs as real processes, started directly and with an empty environment.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Child, Command};

use tern::{Client, Event, Result};

use crate::support::{wait_for, Site, PATIENCE};

/// `cargo test` builds the examples beside the directory of the test programs.
fn example(name: &str) -> Command {
    let tests = std::env::current_exe().unwrap();
    let mut command = Command::new(tests.parent().unwrap().with_file_name("examples").join(name));
    command.env_clear();
    command
}

pub struct Process {
    child: Child,
    log: PathBuf,
}

impl Process {
    pub fn start(name: &str, site: &Site, id: usize) -> Self {
        let log = site.directory.join(format!("{id}.log"));
        let file = File::create(&log).unwrap();
        let mut command = example(name);
        command.args(site.flags(id)).stdout(file.try_clone().unwrap()).stderr(file);
        Self { child: command.spawn().expect("build the examples first"), log }
    }

    fn log(&self) -> String {
        fs::read_to_string(&self.log).unwrap()
    }

    fn latest_term_as_leader(&self) -> Option<u64> {
        let log = self.log();
        log.rsplit_once("LEADER in leadership term ")?.1.split_once(':')?.0.parse().ok()
    }

    fn stop_cleanly(mut self, signal: &str) {
        let kill = format!("kill -s {signal} {}", self.child.id());
        assert!(Command::new("sh").args(["-c", &kill]).status().unwrap().success());
        let status = wait_for("the member to exit", || self.child.try_wait().unwrap());
        assert_eq!(status.code(), Some(0), "after SIG{signal}");
        assert!(self.log().contains("node closed"));
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        if std::thread::panicking() {
            eprintln!("{}:\n{}", self.log.display(), self.log());
        }
    }
}

#[test]
fn three_members_apply_each_call_once_through_a_leader_kill() -> Result<()> {
    const CALLS: u64 = 3_000;
    let site = Site::new(3);
    let mut members: Vec<_> = (0..3).map(|id| Process::start("visitors", &site, id)).collect();
    let options =
        tern::ClientOptions { max_calls: 100, call_timeout: PATIENCE, ..Default::default() };
    let mut client = Client::with_options(&site.members, &options)?;
    let mut begun = 0;
    for visitor in 1..=CALLS {
        while begun < CALLS && client.try_call("Ada")?.is_some() {
            begun += 1;
        }
        let Some(Event::Finished(_, reply)) = client.poll(PATIENCE)? else { panic!("no result") };
        assert_eq!(
            String::from_utf8_lossy(reply?),
            format!("Hello Ada, you are visitor {visitor}")
        );
        if visitor == CALLS / 3 {
            let leader = wait_for("a leader", || {
                (0..3).filter_map(|id| Some((members[id].latest_term_as_leader()?, id))).max()
            });
            members.remove(leader.1);
        }
    }
    drop(client);
    assert!(members.iter().any(|member| member.latest_term_as_leader() > Some(0)));

    let output = example("visitors_client").args([&site.members, "Grace"]).output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    assert_eq!(printed, "Hello Grace, you are visitor 3001\n", "{output:?}");
    members.remove(0).stop_cleanly("TERM");
    members.remove(0).stop_cleanly("INT");
    Ok(())
}

#[test]
fn echo_returns_any_bytes_and_replays_its_log() -> Result<()> {
    let site = Site::new(1);
    let member = Process::start("echo", &site, 0);
    let message: Vec<u8> = (0..=255).cycle().take(50_000).collect();
    assert!(Client::new(&site.members)?.call(&message)? == message);
    member.stop_cleanly("TERM");
    let replay = example("echo").args(["--replay", &site.data(0)]).output().unwrap();
    assert!(replay.status.success(), "{replay:?}");
    Ok(())
}

#[test]
fn a_usage_error_has_exit_code_2() {
    let output = example("visitors").output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).contains("--data DIR is required"));
}
