//! Runs users' programs, such as servers in Go, as the nodes of a simulated cluster.
//!
//! The simulator sees an [`Engine`], and calls a node once for each input: a boot, a datagram, an alarm, a signal, or
//! the disk's answer to a sync. That call is a *turn*. It lends the node a [`Turn`], which gives access to the
//! simulated disk and network, and records the node's effects.
//!
//! A program has its own `main`, and does not return after an input. So it runs as a future, and the `Turn` reaches it
//! through a shared slot:
//!
//! ```text
//! ProgramNode::call                              the program, suspended in a system call
//!   puts the turn and the input into the slot
//!   polls the future ──────────────────────────▶ takes both, and runs until it waits again
//!   takes the turn, and returns it ◀──────────── puts the turn back
//! ```
//!
//! A program that waits has a native stack, so its state cannot be copied. To branch off such a run, the simulator must
//! replay it from the start.
//!
//! | file | contents |
//! |---|---|
//! | `simulated` | the machine below the kernel, which holds the turn |
//! | `storage`, `sync_errors`, `damage` | its disk |
//! | `audit` | checks at each boot that the disk has lost nothing that it had to keep |
//! | `addresses` | the IP addresses and names of the machines |
//! | `arguments` | the placeholders in a program's arguments |
//! | `lines` | cuts the output into lines |

mod addresses;
mod arguments;
mod audit;
mod damage;
mod lines;
mod simulated;
mod storage;
mod sync_errors;

use crate::clock::Clock;
use crate::ending::Ending;
use crate::errno::SyscallResult;
use crate::native::NativeBoot;
use crate::process::census::CensusTaker;
use crate::process::{self, Execution, Process, run_turn};
use crate::program::Program;
use crate::schedule::Schedule;
use crate::settings::Settings;
use addresses::Addresses;
use raftbox_abi::Boot;
use raftbox_abi::boundary::status;
use raftbox_event::{Endpoint, NodeId, is_server};
use raftbox_scenario::ProgramBoot;
use raftbox_scenario::placeholder::FAULTS_LEFT;
use raftbox_sim::engine::wasmtime::Witness;
use raftbox_sim::engine::{Abort, Call, Ended, Engine, Host as _, Node, Stop};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::stacks::{Found, Stacks, Wanted};
use raftbox_sim::world::injector::Injector;
use raftbox_sim::world::turn::Turn;
use simulated::{Input, SharedTurnSlot, SimulatedMachine, TurnSlot};
use std::rc::Rc;
use std::task::Poll;

/// Makes this crate, which is built with optimisation, compile the simulator's main loop for programs. `instances.rs`
/// in `raftbox-sim` has the details.
#[used]
static LOOP: fn(&mut Simulation<Programs>) -> Result<(), Abort> = Simulation::run;

const MICROS_PER_MILLI: u64 = 1_000;
const NANOS_PER_SECOND: i64 = 1_000_000_000;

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

    /// Replays a run, and returns the call stacks of the wanted events, as [`Stacks::find`] does.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn stacks(&self, wanted: &Wanted<'_>) -> Result<Found, Abort> {
        let stacks = Stacks::default();
        let mut witnesses = Vec::new();
        for kind in self.kinds.iter() {
            witnesses.push(kind.program.unwinder().map(|unwinder| Witness { stacks: stacks.clone(), unwinder }));
        }
        let engine = Self { kinds: Rc::clone(&self.kinds), witnesses };
        stacks.find(Rc::new(engine), wanted)
    }
}

impl Engine<Turn> for Programs {
    type Node = ProgramNode;

    fn node(&self, kind_index: usize) -> Result<ProgramNode, Abort> {
        Ok(ProgramNode {
            kinds: Rc::clone(&self.kinds),
            witness: self.witnesses.get(kind_index).cloned().flatten(),
            kind_index,
            slot: SharedTurnSlot::default(),
            state: State::Off,
        })
    }

    fn is_as_0_1_3(&self) -> bool {
        self.kinds.iter().any(|kind| kind.settings.quirks().scheduler_of_0_1_3)
    }

    fn takes_census(&self) -> bool {
        self.kinds.iter().any(|kind| kind.program.takes_census())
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

enum State {
    /// The machine has not booted yet, or it is down.
    Off,
    Running(Execution),
    /// The program has exited, and its machine is still up. Its TCP finishes the old connections, and refuses new ones.
    Exited(Box<SimulatedMachine>, Clock),
}

/// A machine with a program. Each turn lasts until the program waits.
pub struct ProgramNode {
    kinds: Rc<Vec<Kind>>,
    /// The index of its own program in `kinds`.
    kind_index: usize,
    witness: Option<Witness>,
    slot: SharedTurnSlot,
    state: State,
}

impl ProgramNode {
    /// Creates the machine and the process. The machine takes the turn out of the slot, unless this fails.
    fn boot(&mut self, encoded_boot: &[u8]) -> Result<(), Abort> {
        let Boot { node, voters, settings: encoded_scenario, .. } =
            Boot::decode(encoded_boot).expect("the world encodes boots");
        let mut scenario =
            ProgramBoot::decode(encoded_scenario).ok_or_else(|| Abort("the scenario has no [program]".into()))?;
        let kind = self.kinds.get(self.kind_index).ok_or_else(|| Abort("a node without a program boots".into()))?;

        let mut slot = self.slot.lock();
        let turn = slot.turn.as_mut().expect("the turn has begun");
        // The roster lists the current members of the cluster.
        let roster = *turn.roster();
        let seed = turn.random();
        turn.setup_state.record_boot(node);

        // Fill in the placeholders of the arguments. One of them is the time until the faults end.
        let millis_left = scenario.healed.saturating_sub(turn.monotonic_now()).div_ceil(MICROS_PER_MILLI);
        scenario.placeholders.push((FAULTS_LEFT.into(), format!("{millis_left}ms")));
        let mut settings = arguments::fill(&kind.settings, node, turn.boot_number(), &scenario, &roster);

        // The operator is the machine that changes the membership. Its program gets the command as further arguments.
        let mut command = None;
        if scenario.operator == Some(node) {
            let words = Vec::from_iter(turn.operator_args().map(str::to_owned));
            settings.args.extend_from_slice(&words);
            command = Some(words);
        }

        let addresses = Addresses::new(node, &voters, scenario.operated.clone(), roster, scenario.hosts.clone());
        settings.hosts = addresses.hosts_file();
        let hosts = addresses.machines.clone();
        let mut schedule = Schedule::for_cluster(scenario.seed).with_overrides(&scenario.schedule);
        if kind.program.companion().is_some() {
            // A companion is a module that runs beside a native program, such as the built-in client. It is not under
            // test. A delay would also move a reply out of the turn in which it arrives, and only that turn shows which
            // server sent it.
            schedule = schedule.undisturbed();
        }
        let mut process = create_process(&settings, seed, schedule)
            .map_err(|error| Abort(format!("cannot provide the files: {error:?}")))?;

        // Nothing can fail from here on, so the machine gets the turn.
        let turn = slot.turn.take().expect("the turn has begun");
        let date_offset = scenario.date_offset.saturating_mul(NANOS_PER_SECOND);
        let machine =
            SimulatedMachine::boot(turn, self.slot.clone(), addresses, scenario.disk, date_offset, &mut process.kernel);
        process.kernel.machine = Some(Box::new(machine));
        process.kernel.interrupter.records_coverage = false;
        process.witness.clone_from(&self.witness);
        if is_server(node) {
            process.census = kind.program.unwinder().map(|unwinder| Box::new(CensusTaker::new(unwinder)));
        }

        // Only a native program reads this. That is Rust code of the host, such as the built-in client.
        let native_boot = NativeBoot {
            version: settings.version,
            scenario,
            number: arguments::node_number(node, &roster),
            nodes: voters,
            hosts,
            roster,
            command,
        };
        self.state = State::Running(kind.program.start_in_cluster(process, native_boot));
        Ok(())
    }

    /// Runs the program until it waits or ends. The turn is then in the slot again, unless the engine has failed.
    fn run_until_wait(&mut self) -> Result<Ended, Abort> {
        match &mut self.state {
            State::Off => Ok(Ended::Returned),
            State::Exited(machine, clock) => {
                let result = machine.run_idle_turn(clock);
                Ok(finish_turn(machine, result))
            }
            State::Running(execution) => match run_turn(execution) {
                Poll::Pending => Ok(Ended::Returned),
                Poll::Ready(ended) => {
                    self.state = State::Off;
                    self.on_process_end(ended?)
                }
            },
        }
    }

    /// Finishes the turn in which the process has ended.
    fn on_process_end(&mut self, ended: process::Ended) -> Result<Ended, Abort> {
        let mut kernel = ended.kernel.into_inner();
        let mut machine = kernel.take_machine::<SimulatedMachine>();
        let result = match ended.ending {
            Ending::Exit(code) => machine.exit(code, &kernel.console.take(), kernel.clock.now),
            Ending::Crash => Err(Stop::Down),
            Ending::Interrupted => return Err(Abort("the run was interrupted".into())),
            other => {
                // A limit can end the program at once. The checkers need its line, or they would blame the program.
                let printed = if kernel.limits.reached.is_empty() { Vec::new() } else { kernel.console.take() };
                machine.record_output(&printed).and(Err(Stop::Forbidden(other.describe().unwrap_or_default())))
            }
        };

        // The machine stays up only after an exit.
        let turn_end = finish_turn(&mut machine, result);
        if turn_end == Ended::Returned {
            self.state = State::Exited(machine, kernel.clock);
        }
        Ok(turn_end)
    }

    /// Fails if a real file of the user could not be read. The program has seen it as empty, so the run has no result.
    fn check_mounted_files(&self) -> Result<(), Abort> {
        match self.kinds.get(self.kind_index) {
            Some(kind) => kind.settings.disk.check().map_err(Abort),
            None => Ok(()),
        }
    }
}

/// Creates the first process of a boot. It has all files that the machine provides, because the changes on the disk
/// build on them.
fn create_process(settings: &Settings, seed: u64, schedule: Schedule) -> SyscallResult<Process> {
    let mut process = Process::new(settings, seed, schedule)?;
    if !process.kernel.quirks.boot_can_lose_files {
        process.provide_system_files()?;
    }
    Ok(process)
}

/// Puts the turn of a machine without a running program back into the slot. Returns how that turn has ended.
fn finish_turn(machine: &mut SimulatedMachine, result: Result<(), Stop>) -> Ended {
    machine.return_turn();
    match result {
        Ok(()) => Ended::Returned,
        Err(Stop::Down) => Ended::Down,
        Err(Stop::Forbidden(reason)) => Ended::Trapped(reason),
    }
}

impl Node<Turn> for ProgramNode {
    type Image = ();

    fn call(&mut self, turn: Box<Turn>, call: Call<'_>) -> (Box<Turn>, Result<Ended, Abort>) {
        let input = match call {
            Call::Boot(_) => None,
            _ if let Some(signal) = call.signal() => Some(Input::Signal(signal)),
            Call::Deliver(from, datagram) => Some(Input::Datagram { from, bytes: datagram.to_vec() }),
            Call::Wake => Some(Input::Wake),
            Call::Synced(sync_id, answer) => Some(Input::Synced { sync_id, succeeded: answer == status::OK }),
            Call::Request(..) => {
                return (turn, Err(Abort("programs take no requests of raftbox's own clients".into())));
            }
        };

        *self.slot.lock() = TurnSlot { turn: Some(turn), input };
        let booted = if let Call::Boot(argument) = call { self.boot(argument) } else { Ok(()) };
        let ended = booted.and_then(|()| self.run_until_wait());
        let ended = self.check_mounted_files().and(ended);

        // An engine that fails can lose the turn. An empty one replaces it, which the simulator never uses.
        let turn = self.slot.lock().turn.take();
        assert!(turn.is_some() || ended.is_err(), "a program returns its turn");
        (turn.unwrap_or_else(|| Box::new(Turn::new(Injector::default()))), ended)
    }

    fn reset(&mut self) {
        self.state = State::Off;
    }

    /// A program has no snapshots, so there is nothing to save or to restore.
    fn save(&mut self) {}

    fn restore(&mut self, (): &()) {}

    fn inspect(&mut self) -> Option<String> {
        None
    }

    fn describe(&mut self, datagram: &[u8]) -> Option<String> {
        raftbox_event::datagram::describe(datagram)
    }
}
