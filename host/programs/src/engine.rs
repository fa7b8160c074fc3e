//! An [`Engine`] for users' programs: WASI commands, such as servers in Go.
//!
//! A program that waits has a native stack, so its state cannot be copied. A branch of such a run begins at the start.

mod addresses;
mod arguments;
mod damage;
mod lines;
mod simulated;
mod storage;
mod sync_errors;

use crate::clock::Clock;
use crate::ending::Ending;
use crate::native::NativeBoot;
use crate::process::{self, Execution, Process, run_turn};
use crate::program::Program;
use crate::schedule::Schedule;
use crate::settings::Settings;
use addresses::Addresses;
use raftbox_abi::Boot;
use raftbox_abi::boundary::status;
use raftbox_event::{Endpoint, NodeId};
use raftbox_scenario::ProgramBoot;
use raftbox_scenario::placeholder::FAULTS_LEFT;
use raftbox_sim::engine::wasmtime::Witness;
use raftbox_sim::engine::{Abort, Call, Ended, Engine, Host as _, Node, Stop};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::stacks::{Found, Stacks, Wanted};
use raftbox_sim::world::injector::Injector;
use raftbox_sim::world::turn::Turn;
use simulated::{Exchange, Input, SharedExchange, Simulated};
use std::rc::Rc;
use std::task::Poll;

/// Compiles the loop here, where the optimiser is on. `instances.rs` in `raftbox-sim` explains it.
#[used]
static LOOP: fn(&mut Simulation<Programs>) -> Result<(), Abort> = Simulation::run;

/// A program with everything that its machines have in common.
#[derive(Clone)]
pub struct Kind {
    /// The program.
    pub program: Program,
    /// Its arguments, environment and files. `{node}` in them becomes the number of the node.
    pub settings: Settings,
}

/// One thread's engine for the server and client programs.
pub struct Programs {
    kinds: Rc<Vec<Kind>>,
    /// The recorder of stacks for each kind of program. Empty unless the engine replays a run to explain a failure.
    witnesses: Vec<Option<Witness>>,
}

impl Programs {
    /// Creates an engine.
    #[must_use]
    pub fn new(kinds: Vec<Kind>) -> Self {
        Self { kinds: Rc::new(kinds), witnesses: Vec::new() }
    }

    /// Does the same as [`Stacks::find`], for these programs.
    ///
    /// # Errors
    /// If the engine failed.
    #[doc(hidden)]
    pub fn stacks(&self, wanted: &Wanted<'_>) -> Result<Found, Abort> {
        let stacks = Stacks::default();
        let witness = |kind: &Kind| Some(Witness { stacks: stacks.clone(), unwinder: kind.program.unwinder()? });
        let engine = Self { kinds: Rc::clone(&self.kinds), witnesses: self.kinds.iter().map(witness).collect() };
        stacks.find(Rc::new(engine), wanted)
    }
}

impl Engine<Turn> for Programs {
    type Node = ProgramNode;

    fn node(&self, guest: usize) -> Result<ProgramNode, Abort> {
        Ok(ProgramNode {
            kinds: Rc::clone(&self.kinds),
            witness: self.witnesses.get(guest).cloned().flatten(),
            kind: guest,
            exchange: SharedExchange::default(),
            state: State::Off,
        })
    }

    fn is_as_0_1_3(&self) -> bool {
        self.kinds.iter().any(|kind| kind.settings.quirks().scheduler_of_0_1_3)
    }
}

/// The first address of a machine: servers have 10.0.0.x, and clients 10.0.1.x.
#[must_use]
pub fn address(node: NodeId) -> [u8; 4] {
    let (net, number) = match Endpoint::of_node(node) {
        Endpoint::Node(node) => (0, node),
        Endpoint::Client(client) => (1, client),
    };
    [10, 0, net, u8::try_from(number).unwrap_or(u8::MAX)]
}

/// A program, or the machine on which it has ended.
enum State {
    Off,
    Runs(Execution),
    Ended(Box<Simulated>, Clock),
}

/// A machine with a program. Each turn lasts until the program waits.
pub struct ProgramNode {
    kinds: Rc<Vec<Kind>>,
    kind: usize,
    witness: Option<Witness>,
    exchange: SharedExchange,
    state: State,
}

impl ProgramNode {
    /// Starts the program. It takes the turn out of the exchange, unless it cannot start.
    fn boot(&mut self, argument: &[u8]) -> Result<(), Abort> {
        let Boot { node, voters, settings, .. } = Boot::decode(argument).expect("the world encodes boots");
        let mut boot = ProgramBoot::decode(settings).ok_or_else(|| Abort("the scenario has no [program]".into()))?;
        let Kind { program, settings } =
            self.kinds.get(self.kind).ok_or_else(|| Abort("a node without a program boots".into()))?;
        let mut exchange = self.exchange.lock();
        let turn = exchange.turn.as_mut().expect("the turn has begun");
        let (roster, seed) = (*turn.roster(), turn.random());
        let millis_left = boot.healed.saturating_sub(turn.steady()).div_ceil(1_000);
        boot.placeholders.push((FAULTS_LEFT.into(), format!("{millis_left}ms")));
        let mut settings = arguments::fill(settings, node, turn.boot(), &boot, &roster);
        let command = (boot.operator == Some(node)).then(|| Vec::from_iter(turn.command().map(str::to_owned)));
        settings.args.extend(command.iter().flatten().cloned());
        let addresses = Addresses::new(node, &voters, boot.operated.clone(), roster);
        settings.hosts = addresses.names();
        let hosts = addresses.machines.clone();
        let mut process = Process::new(&settings, seed, Schedule::of_cluster(boot.seed).with(&boot.schedule))
            .map_err(|stop| Abort(format!("cannot provide the files: {stop:?}")))?;
        let turn = exchange.turn.take().expect("the turn has begun");
        let later = boot.date_offset.saturating_mul(1_000_000_000);
        let machine = Simulated::boot(turn, self.exchange.clone(), addresses, boot.disk, later, &mut process.kernel);
        process.kernel.machine = Some(Box::new(machine));
        process.kernel.interrupter.covers = false;
        process.witness.clone_from(&self.witness);
        let native_boot = NativeBoot {
            version: settings.version,
            scenario: boot,
            number: arguments::number(node, &roster),
            nodes: voters,
            hosts,
            roster,
            command,
        };
        self.state = State::Runs(program.start_in_cluster(process, native_boot));
        Ok(())
    }

    /// Runs the program until it waits. The turn is then in the exchange again, unless the engine has failed.
    fn go_on(&mut self) -> Result<Ended, Abort> {
        let ended = match &mut self.state {
            State::Off => return Ok(Ended::Returned),
            State::Ended(machine, clock) => return Ok(end_of(machine.idle(clock), machine)),
            State::Runs(execution) => match run_turn(execution) {
                Poll::Pending => return Ok(Ended::Returned),
                Poll::Ready(ended) => ended,
            },
        };
        self.state = State::Off;
        let process::Ended { ending, kernel, .. } = ended?;
        let mut kernel = kernel.into_inner();
        let mut machine = kernel.take_machine::<Simulated>();
        let stop = match ending {
            Ending::Exit(code) => machine.exit(code, &kernel.console.take(), kernel.clock.now),
            Ending::Crash => Err(Stop::Down),
            Ending::Interrupted => return Err(Abort("the run was interrupted".into())),
            other => Err(Stop::Forbidden(other.describe().unwrap_or_default())),
        };
        let end = end_of(stop, &mut machine);
        if end == Ended::Returned {
            self.state = State::Ended(machine, kernel.clock);
        }
        Ok(end)
    }
}

/// Ends the turn of a machine whose program does not run.
fn end_of(ended: Result<(), Stop>, machine: &mut Simulated) -> Ended {
    machine.return_turn();
    match ended {
        Ok(()) => Ended::Returned,
        Err(Stop::Down) => Ended::Down,
        Err(Stop::Forbidden(what)) => Ended::Trapped(what),
    }
}

impl Node<Turn> for ProgramNode {
    type Image = ();

    fn call(&mut self, turn: Box<Turn>, call: Call<'_>) -> (Box<Turn>, Result<Ended, Abort>) {
        let input = match call {
            Call::Boot(_) => None,
            _ if let Some(signal) = call.signal() => Some(Input::Signal(signal)),
            Call::Deliver(from, datagram) => Some(Input::Datagram(from, datagram.to_vec())),
            Call::Wake => Some(Input::Wake),
            Call::Synced(sync, answer) => Some(Input::Synced(sync, answer == status::OK)),
            Call::Request(..) => {
                return (turn, Err(Abort("programs take no requests of raftbox's own clients".into())));
            }
        };
        *self.exchange.lock() = Exchange { turn: Some(turn), input };
        let booted = if let Call::Boot(argument) = call { self.boot(argument) } else { Ok(()) };
        let ended = booted.and_then(|()| self.go_on());
        let files = self.kinds.get(self.kind).map_or(Ok(()), |kind| kind.settings.disk.check());
        let ended = files.map_err(Abort).and(ended);
        let turn = self.exchange.lock().turn.take();
        assert!(turn.is_some() || ended.is_err(), "a program returns its turn");
        // The turn is never used after the engine has failed.
        (turn.unwrap_or_else(|| Box::new(Turn::new(Injector::default()))), ended)
    }

    fn reset(&mut self) {
        self.state = State::Off;
    }

    fn save(&mut self) {}

    fn restore(&mut self, (): &()) {}

    fn inspect(&mut self) -> Option<String> {
        None
    }

    fn describe(&mut self, datagram: &[u8]) -> Option<String> {
        raftbox_event::datagram::describe(datagram)
    }
}
