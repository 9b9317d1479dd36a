//! What several tests share.

use std::net::TcpListener;
use std::path::PathBuf;
use std::time::{Duration, Instant};
use std::{env, fs, process, thread};

use tern::{Context, LoadResult, StateMachine};

/// How long a test waits for something that must happen.
pub const PATIENCE: Duration = Duration::from_secs(60);

const PORTS_PER_MEMBER: usize = 30;

/// Counts its commands and answers with the count.
#[derive(Debug, Default)]
pub struct Counter(pub u64);

impl StateMachine for Counter {
    const EXACTLY_ONCE: bool = true;
    fn on_message(&mut self, cx: &mut Context, _message: &[u8]) {
        self.0 += 1;
        cx.answer(self.0.to_string());
    }
    fn save(&self, _version: u8) -> impl IntoIterator<Item = Vec<u8>> {
        [self.0.to_string().into()]
    }
    fn load(&mut self, record: &[u8], _version: u8) -> LoadResult {
        self.0 = std::str::from_utf8(record)?.parse()?;
        Ok(())
    }
}

/// The ports and the temporary directory of a cluster on this machine.
pub struct Site {
    pub members: String,
    pub directory: PathBuf,
    _reservation: TcpListener,
}

impl Site {
    pub fn new(members: usize) -> Self {
        let reservation = reserve_ports();
        let first = usize::from(reservation.local_addr().unwrap().port()) + 1;
        let ports: Vec<_> = (0..members).map(|id| first + id * PORTS_PER_MEMBER).collect();
        let directory = env::temp_dir().join(format!("tern-rust-{}-{}", process::id(), ports[0]));
        fs::create_dir(&directory).unwrap();
        let members: Vec<_> = ports.iter().map(|port| format!("127.0.0.1:{port}")).collect();
        Self { members: members.join(","), directory, _reservation: reservation }
    }

    pub fn data(&self, id: usize) -> String {
        format!("{}/data{id}", self.directory.display())
    }

    /// The driver's directory is here too, so that a killed member leaves nothing behind.
    pub fn flags(&self, id: usize) -> Vec<String> {
        let driver = format!("-Daeron.dir={}/driver{id}", self.directory.display());
        let (data, id) = (self.data(id), id.to_string());
        let flags = ["--data", &data, "--members", &self.members, "--id", &id, &driver];
        let small = [
            "-Daeron.archive.file.sync.level=0",
            "-Daeron.term.buffer.length=1m",
            "-Daeron.ipc.term.buffer.length=1m",
        ];
        flags.into_iter().chain(small).map(String::from).collect()
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.directory);
    }
}

/// A member needs consecutive ports, which the system cannot choose. This reserves a block below the
/// system's own range as tests/support/free_endpoint.hpp does, by holding its first port.
fn reserve_ports() -> TcpListener {
    let hold = |first: u16| TcpListener::bind(("127.0.0.1", first)).ok();
    wait_for("a free block of ports", || (10_000..30_000).step_by(1_000).find_map(hold))
}

pub fn wait_for<T>(what: &str, mut attempt: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + PATIENCE;
    loop {
        if let Some(value) = attempt() {
            return value;
        }
        assert!(Instant::now() < deadline, "timed out waiting for {what}");
        thread::sleep(Duration::from_millis(5));
    }
}

#[track_caller]
pub fn assert_error<T>(result: tern::Result<T>, kind: tern::ErrorKind, parts: &[&str]) {
    let Err(error) = result else { panic!("expected an error with {parts:?}") };
    assert_eq!(error.kind(), kind, "{error}");
    for part in parts {
        assert!(error.to_string().contains(part), "{part:?} is not in: {error}");
    }
}
