//! Runs a service on a simulated cluster.

use std::ffi::{c_char, c_void};
use std::marker::PhantomData;
use std::ops::RangeInclusive;

use crate::callbacks::{contain, guard, Hosted};
use crate::{ffi, history, sys, Error, ErrorKind, Result, Run, StateMachine};

/// The options of [`simulate`].
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct SimulationOptions {
    /// 3 (the default) or 5.
    pub members: u32,
    /// From 1 to 20. The default is 3.
    pub clients: u32,
    /// From 1, which is the default.
    pub first_seed: u64,
    /// The number of runs. The default is 20.
    pub seeds: u32,
    /// The virtual time with random faults in each run. The default is 8.
    pub seconds: u32,
    /// Switch this off if equal states may be saved as different bytes. Then only the messages and
    /// timer requests are compared.
    pub compare_snapshots: bool,
    /// Prints a line for each fault, start, election and log entry.
    pub trace: bool,
}

impl Default for SimulationOptions {
    fn default() -> Self {
        Self {
            members: 3,
            clients: 3,
            first_seed: 1,
            seeds: 20,
            seconds: 8,
            compare_snapshots: true,
            trace: false,
        }
    }
}

/// A simulated client asks for its next command.
#[derive(Debug)]
pub struct CommandRequest {
    /// The client, from 0.
    pub client: u32,
    /// Counts this client's commands in this run, from 0.
    pub number: u64,
    context: sys::tern_context,
    on_one_thread: PhantomData<*const ()>,
}

impl CommandRequest {
    /// Returns a number that depends only on the seed. It panics if the range is empty.
    pub fn random(&mut self, range: RangeInclusive<i64>) -> i64 {
        let mut number = 0;
        // SAFETY: The library validates the context, and the output is writable.
        let status =
            unsafe { sys::tern_random(self.context, *range.start(), *range.end(), &mut number) };
        ffi::check(status).expect("cannot choose a random number");
        number
    }

    /// Sends this command or query as that principal, of up to 255 bytes.
    pub fn call_as(&mut self, caller: impl AsRef<[u8]>) {
        let name = caller.as_ref();
        // SAFETY: The library validates the context and copies the bytes.
        let status =
            unsafe { sys::tern_set_caller(self.context, name.as_ptr().cast(), name.len()) };
        ffi::check(status).expect("cannot set the caller");
    }

    /// Returns one of the choices, which depends only on the seed. It panics if there are none.
    pub fn choose<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.random(0..=choices.len() as i64 - 1) as usize].clone()
    }
}

/// Runs the service on real members in Tern's simulator, on this thread and in virtual time, with
/// crashes, partitions and snapshots. `command` returns a client's next command, of up to 8,160 bytes.
///
/// It checks that all replicas send the same messages and save the same state after every entry, and
/// that the state survives a snapshot. It returns one [`Run`] for each seed, for checks of your own.
/// At the first seed that fails, it returns an error whose text names the seed, the log position, the
/// entry and the likely cause.
pub fn simulate<S: StateMachine, C: AsRef<[u8]>>(
    factory: impl Fn() -> S + 'static,
    options: &SimulationOptions,
    command: impl FnMut(&mut CommandRequest) -> C,
) -> Result<Vec<Run<S>>> {
    run(factory, options, &mut [&mut generator(command)])
}

/// Like [`simulate`]. After each log entry, replicas also answer what `query` returns. Their replies
/// must be equal, and the query must change nothing.
pub fn simulate_with_queries<S: StateMachine, C: AsRef<[u8]>, Q: AsRef<[u8]>>(
    factory: impl Fn() -> S + 'static,
    options: &SimulationOptions,
    command: impl FnMut(&mut CommandRequest) -> C,
    query: impl FnMut(&mut CommandRequest) -> Q,
) -> Result<Vec<Run<S>>> {
    run(factory, options, &mut [&mut generator(command), &mut generator(query)])
}

fn generator<C: AsRef<[u8]>>(
    mut command: impl FnMut(&mut CommandRequest) -> C,
) -> impl FnMut(CommandRequest) -> Result<()> {
    move |mut request| {
        let context = request.context;
        let command = command(&mut request);
        let bytes = command.as_ref();
        // SAFETY: The library validates the context and copies the bytes.
        ffi::check(unsafe { sys::tern_set_command(context, bytes.as_ptr().cast(), bytes.len()) })
    }
}

/// The first generator makes commands, and the second, if there is one, queries.
fn run<S: StateMachine>(
    factory: impl Fn() -> S + 'static,
    options: &SimulationOptions,
    generators: &mut [Generator],
) -> Result<Vec<Run<S>>> {
    let options = sys::tern_simulation_options {
        size: size_of::<sys::tern_simulation_options>(),
        query: (generators.len() > 1).then_some(generate::<1>),
        user: generators.as_mut_ptr().cast(),
        command: Some(generate::<0>),
        trace: options.trace.then_some(on_trace),
        members: ffi::positive("members", options.members)?,
        clients: ffi::positive("clients", options.clients)?,
        first_seed: ffi::positive("first_seed", options.first_seed)?,
        seeds: ffi::positive("seeds", options.seeds)?,
        seconds: ffi::positive("seconds", options.seconds)?,
        ignore_snapshot_bytes: (!options.compare_snapshots).into(),
    };
    // SAFETY: A simulation calls back on this thread, and uses the generator only during this call.
    let simulation =
        unsafe { Hosted::open(factory, |table, out| sys::tern_simulate(table, &options, out)) }?;

    // SAFETY: The output is writable.
    let result = ffi::get(|out| unsafe { sys::tern_simulation_get_result(simulation.raw(), out) })?;
    let kind = match result.culprit as sys::tern_culprit {
        sys::TERN_CULPRIT_NONE => {
            return (0..result.runs).map(|run| history::take_run(&simulation, run)).collect();
        }
        sys::TERN_CULPRIT_SERVICE => ErrorKind::Service,
        sys::TERN_CULPRIT_TEST => ErrorKind::Test,
        _ => ErrorKind::Other,
    };
    // SAFETY: The bytes are valid until the simulation is closed.
    Err(Error::new(kind, String::from_utf8_lossy(unsafe { result.report.as_slice() })))
}

type Generator<'a> = &'a mut dyn FnMut(CommandRequest) -> Result<()>;

unsafe extern "C" fn generate<const INDEX: usize>(
    user: *mut c_void,
    context: sys::tern_context,
    client: i32,
    number: i64,
) -> i32 {
    // SAFETY: `user` points to the generators of `run`, and calls of them do not overlap.
    let generator = unsafe { &mut *user.cast::<Generator>().add(INDEX) };
    let (client, number) = (client as u32, number as u64);
    guard(
        || format!("the {} generator", ["command", "query"][INDEX]),
        || {
            generator(CommandRequest { client, number, context, on_one_thread: PhantomData })?;
            Ok(sys::TERN_OK)
        },
    )
}

unsafe extern "C" fn on_trace(_user: *mut c_void, line: *const c_char, length: usize) {
    // SAFETY: The bytes are valid during the callback.
    let line = unsafe { ffi::slice(line, length) };
    contain(|| println!("{}", String::from_utf8_lossy(line)));
}
