// The Rust caller of lab/bench/scripts/bench_interfaces.py. Usage: caller MEMBERS KIND THREADS SECONDS REQUEST
use std::time::{Duration, Instant};

use tern::{Client, Request};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [members, kind, threads, seconds, request] = &arguments[..] else {
        return Err("expected five arguments".into());
    };
    let client = Client::new(members)?;
    let request = if kind == "call" { Request::command(request) } else { Request::query(request) };
    client.request(request)?;
    let end = Instant::now() + Duration::from_secs_f64(seconds.parse()?);
    let repeat = || -> tern::Result<String> {
        let mut output = String::new();
        while let Some(begin) = Some(Instant::now()).filter(|now| *now < end) {
            client.request(request)?;
            output += &format!("{}\n", begin.elapsed().as_nanos());
        }
        Ok(output)
    };
    std::thread::scope(|scope| {
        for thread in (0..threads.parse()?).map(|_| scope.spawn(repeat)).collect::<Vec<_>>() {
            print!("{}", thread.join().map_err(|_| "a thread has panicked")??);
        }
        Ok(())
    })
}
