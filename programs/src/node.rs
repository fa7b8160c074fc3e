//! A program as a node of a simulated cluster. It takes turns: each lasts until the program waits.

use crate::clock::Clock;
use crate::process::Process;
use crate::program::{Ended, Execution, run_turn};
use crate::simulated::{Exchange, Input, Machines, SharedExchange, Simulated};
use crate::simulator::{Simulator, Stop};
use crate::{Ending, Failure, Program, Schedule, Settings, client};
use std::task::Poll;

/// The reason for a turn.
#[derive(Clone, Copy, Debug)]
pub enum Call<'a> {
    /// The machine boots for the time with this number, from 1, and starts the program.
    Boot(u32),
    /// A datagram arrives from the machine with this number.
    Deliver(u32, &'a [u8]),
    /// The alarm rings.
    Wake,
    /// The disk answers the sync with this number, with success or not.
    Synced(u64, bool),
    /// The program gets SIGTERM.
    Terminate,
}

/// The end of a turn.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TurnEnd {
    /// The program waits, or has ended by itself.
    Waits,
    /// The machine crashed during the turn.
    Crashed,
    /// The host ended the program. The text says why.
    Stopped(String),
}

/// Everything that a program finds when its machine boots.
#[derive(Clone)]
pub struct Launch {
    /// The program.
    pub program: Program,
    /// Its arguments, environment and files.
    pub settings: Settings,
    /// Its schedule.
    pub schedule: Schedule,
    /// The number of its machine.
    pub machine: u32,
    /// The address of each machine, with its number.
    pub machines: Machines,
    /// The plan of the run, for a built-in client.
    pub plan: client::Plan,
}

/// A program, or the machine on which it has ended.
enum State {
    Off,
    Runs(Execution),
    Ended(Box<Simulated>, Clock),
}

/// A node.
pub struct Node {
    exchange: SharedExchange,
    state: State,
}

impl Default for Node {
    fn default() -> Self {
        Self { exchange: SharedExchange::default(), state: State::Off }
    }
}

impl Node {
    /// Takes a turn. `launch` is needed for a boot.
    ///
    /// # Errors
    /// If a file of the program does not exist, or the host has not enough memory.
    pub fn turn(
        &mut self,
        simulator: Box<dyn Simulator>,
        call: Call<'_>,
        launch: impl FnOnce() -> Option<Launch>,
    ) -> (Option<Box<dyn Simulator>>, Result<TurnEnd, Failure>) {
        let input = match call {
            Call::Boot(boot) => match launch() {
                Some(launch) => return self.boot(simulator, &launch, boot),
                None => return (Some(simulator), Err(Failure("a node without a program boots".into()))),
            },
            Call::Deliver(from, datagram) => Input::Datagram(from, datagram.to_vec()),
            Call::Terminate => Input::Terminate,
            Call::Wake => Input::Wake,
            Call::Synced(number, is_done) => Input::Synced(number, is_done),
        };
        *self.exchange.lock() = Exchange { simulator: Some(simulator), input: Some(input) };
        self.go_on()
    }

    fn boot(
        &mut self,
        mut simulator: Box<dyn Simulator>,
        launch: &Launch,
        boot: u32,
    ) -> (Option<Box<dyn Simulator>>, Result<TurnEnd, Failure>) {
        self.exchange = SharedExchange::default();
        let seed = simulator.random();
        let mut process = match Process::new(&launch.settings, seed, launch.schedule) {
            Ok(process) => process,
            Err(stop) => return (Some(simulator), Err(Failure(format!("cannot provide the files: {stop:?}")))),
        };
        let own = launch.machines.iter().find(|(machine, _)| *machine == launch.machine).map_or(0, |(_, ip)| *ip);
        let (exchange, machines) = (self.exchange.clone(), launch.machines.clone());
        let Process { files, clock, .. } = &mut process;
        let machine = Simulated::boot(simulator, exchange, machines, (own, boot), files, clock);
        process.machine = Some(Box::new(machine));
        self.state = State::Runs(launch.program.start_in_cluster(process, &launch.plan));
        self.go_on()
    }

    /// Runs the program until it waits.
    fn go_on(&mut self) -> (Option<Box<dyn Simulator>>, Result<TurnEnd, Failure>) {
        let ended = match &mut self.state {
            State::Off => return (self.exchange.lock().simulator.take(), Ok(TurnEnd::Waits)),
            State::Ended(machine, clock) => {
                let ended = machine.idle(clock);
                return (machine.take_simulator(), Ok(end_of(ended)));
            }
            State::Runs(execution) => match run_turn(execution) {
                Poll::Pending => return (self.exchange.lock().simulator.take(), Ok(TurnEnd::Waits)),
                Poll::Ready(ended) => ended,
            },
        };
        self.state = State::Off;
        match ended {
            Ok(ended) => self.end(ended),
            Err(failure) => (None, Err(failure)),
        }
    }

    /// The program has ended.
    fn end(&mut self, ended: Ended) -> (Option<Box<dyn Simulator>>, Result<TurnEnd, Failure>) {
        let Ended { ending, mut process, .. } = ended;
        let machine = process.machine.take().and_then(crate::machine::Machine::into_simulated);
        let Some(mut machine) = machine else {
            return (None, Err(Failure("a program has ended without its machine".into())));
        };
        let end = match ending {
            Ending::Exit(code) => {
                let exited = machine.exit(code, &process.output, process.clock.now);
                let end = end_of(exited);
                let simulator = machine.take_simulator();
                if end == TurnEnd::Waits {
                    self.state = State::Ended(machine, process.clock);
                }
                return (simulator, Ok(end));
            }
            Ending::Crash => Ok(TurnEnd::Crashed),
            Ending::Interrupted => Err(Failure("the run was interrupted".into())),
            other => Ok(TurnEnd::Stopped(other.describe().unwrap_or_default())),
        };
        (machine.take_simulator(), end)
    }
}

fn end_of(ended: Result<(), Stop>) -> TurnEnd {
    match ended {
        Ok(()) => TurnEnd::Waits,
        Err(Stop::Crash) => TurnEnd::Crashed,
        Err(Stop::Forbidden(what)) => TurnEnd::Stopped(what),
    }
}
