//! What several tests share.

use std::net::UdpSocket;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};
use std::{env, fs, process, thread};

use tern::{Context, LoadResult, StateMachine};

/// How long a test waits for something that must happen.
pub const PATIENCE: Duration = Duration::from_secs(60);

const PORTS_PER_MEMBER: u32 = 30;

/// Counts its commands and answers with the count.
#[derive(Debug, Default)]
pub struct Counter(pub u64);

impl StateMachine for Counter {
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
}

impl Site {
    pub fn new(members: usize) -> Self {
        let ports: Vec<_> = (0..members).map(|_| free_ports()).collect();
        let directory = env::temp_dir().join(format!("tern-rust-{}-{}", process::id(), ports[0]));
        fs::create_dir(&directory).unwrap();
        let members: Vec<_> = ports.iter().map(|port| format!("127.0.0.1:{port}")).collect();
        Self { members: members.join(","), directory }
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

/// A member needs consecutive ports, which the system cannot choose. These lie below its own range.
fn free_ports() -> u16 {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    const BLOCKS: u32 = 700;
    let is_free = |port: u32| UdpSocket::bind(("127.0.0.1", port as u16)).is_ok();
    (0..BLOCKS)
        .map(|_| (process::id() * 37 + NEXT.fetch_add(1, Ordering::Relaxed)) % BLOCKS)
        .map(|block| 10_000 + block * PORTS_PER_MEMBER)
        .find(|&first| (first..first + PORTS_PER_MEMBER).all(is_free))
        .expect("no free ports") as u16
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
