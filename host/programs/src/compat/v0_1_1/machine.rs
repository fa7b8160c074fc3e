//! A machine of a cluster. It keeps its files, clock and sockets when the program ends.

use super::cluster::{Member, Run};
use super::context::{Input, Released, SharedExchange};
use super::sockets::{MachineId, Packet, Sockets};
use crate::clock::{Clock, Skew};
use crate::files::Files;
use crate::nanos::Nanos;
use crate::process::{Ended, Execution, Process, run_turn};
use crate::random::{Purpose, RandomStream};
use crate::{Ending, ProgramError};
use std::task::Poll;

/// A machine.
pub(super) struct Machine {
    id: MachineId,
    /// The seed of the program. Each start has a new one.
    seed: u64,
    /// The running program.
    execution: Option<Execution>,
    exchange: SharedExchange,
    /// The time of the program. While the program works, it is ahead of the cluster.
    now: u64,
    /// The time of the next turn, unless an input comes earlier.
    wakes_at: u64,
    /// The number of starts of the program.
    pub(super) boots: u32,
    skew: Skew,
    /// The files, while no program runs.
    files: Option<Files>,
    /// The sockets after the program has ended by itself. They refuse all connections. A crashed machine has none.
    sockets: Option<Sockets>,
    /// The inputs of a paused program.
    missed: Option<Vec<Input>>,
    /// Whether the machine crashes at a later effect of the program.
    pub(super) has_pending_crash: bool,
    /// Whether the disk had a fault since the program started.
    pub(super) had_disk_fault: bool,
}

/// The result of a turn.
#[derive(Default)]
pub(super) struct TurnResult {
    /// The packets of the program, with their times.
    pub(super) sent: Vec<(u64, Packet)>,
    pub(super) printed: Vec<u8>,
    /// If the program ended: the ending, and the hash and the size of the memory.
    pub(super) ended: Option<(Ending, u64, u64)>,
    /// The time at the end of the turn.
    pub(super) now: u64,
}

impl Machine {
    pub(super) fn new(id: MachineId) -> Self {
        Self {
            id,
            seed: 0,
            execution: None,
            exchange: SharedExchange::default(),
            now: 0,
            wakes_at: 0,
            boots: 0,
            skew: Skew::default(),
            files: None,
            sockets: None,
            missed: None,
            has_pending_crash: false,
            had_disk_fault: false,
        }
    }

    pub(super) fn is_running(&self) -> bool {
        self.execution.is_some()
    }

    /// Whether the machine has crashed, and answers no packets.
    pub(super) fn is_down(&self) -> bool {
        self.execution.is_none() && self.sockets.is_none()
    }

    /// Returns the time of the next turn, unless an input comes earlier.
    pub(super) fn wakes_at(&self) -> Option<u64> {
        (self.is_running() && self.missed.is_none()).then_some(self.wakes_at)
    }

    /// Starts the program. It finds the files of the previous run of the program.
    pub(super) fn start(&mut self, member: &Member, run: &Run<'_>, now: u64) -> Result<(), ProgramError> {
        let key = [self.id as u64, u64::from(self.boots), 0];
        self.seed = RandomStream::keyed(run.seed, Purpose::Member, key).number();
        let mut process = Process::new(&member.settings, self.seed, run.schedule)
            .map_err(|stop| ProgramError(format!("cannot provide the files of {}: {stop:?}", member.name)))?;
        process.kernel.clock = Clock::new(Nanos::new(now), self.skew, self.seed);
        if let Some(files) = self.files.take() {
            process.kernel.files = files;
        }
        process.kernel.files.can_crash();
        let sockets = Sockets::new(self.id, self.boots);
        self.exchange = SharedExchange::default();
        let (exchange, hosts) = (self.exchange.clone(), run.hosts.clone());
        process.kernel.machine = Some(Box::new(Released::new(exchange, sockets, hosts, run.cluster.sync, self.seed)));
        self.execution = Some(member.program.start(process, run.hashes));
        self.boots += 1;
        (self.now, self.wakes_at) = (now, now);
        (self.sockets, self.missed) = (None, None);
        (self.has_pending_crash, self.had_disk_fault) = (false, false);
        Ok(())
    }

    pub(super) fn pause(&mut self) {
        self.missed.get_or_insert_default();
    }

    /// Ends a pause, and returns the inputs since its start.
    pub(super) fn resume(&mut self) -> Vec<Input> {
        self.missed.take().unwrap_or_default()
    }

    /// Receives an input. The program takes a turn, unless it is paused.
    pub(super) fn receive(&mut self, now: u64, input: Input) -> Result<TurnResult, ProgramError> {
        let is_crash = matches!(input, Input::Crash(None));
        if let (Some(missed), true, false) = (&mut self.missed, self.execution.is_some(), is_crash) {
            missed.push(input);
            return Ok(TurnResult::default());
        }
        match (input, &mut self.sockets) {
            (input, _) if self.execution.is_some() => self.turn(now, vec![input]),
            (Input::Packet(packet), Some(sockets)) => {
                sockets.receive(packet, now);
                Ok(TurnResult { sent: std::mem::take(&mut sockets.outbox), now, ..TurnResult::default() })
            }
            (Input::Clock { jump, drift }, _) => {
                self.skew.set(Nanos::new(now), jump, drift);
                Ok(TurnResult::default())
            }
            _ => Ok(TurnResult::default()),
        }
    }

    /// Runs the program until it waits.
    pub(super) fn turn(&mut self, now: u64, inputs: Vec<Input>) -> Result<TurnResult, ProgramError> {
        let Some(execution) = &mut self.execution else { return Ok(TurnResult::default()) };
        let now = now.max(self.now);
        {
            let mut exchange = self.exchange.lock();
            (exchange.now, exchange.inputs) = (now, inputs);
        }
        match run_turn(execution) {
            Poll::Pending => {
                let exchange = std::mem::take(&mut *self.exchange.lock());
                (self.now, self.wakes_at) = (exchange.now, exchange.wakes_at);
                Ok(TurnResult { sent: exchange.sent, printed: exchange.printed, ended: None, now: exchange.now })
            }
            Poll::Ready(ended) => Ok(self.end(ended?, now)),
        }
    }

    /// Keeps the state of the machine after the program has ended.
    fn end(&mut self, ended: Ended, now: u64) -> TurnResult {
        let Ended { ending, kernel, memory_hash: memory, memory_bytes } = ended;
        let mut kernel = kernel.into_inner();
        self.execution = None;
        self.missed = None;
        let now = kernel.clock.now.as_nanos().max(now);
        self.skew = kernel.clock.skew;
        let mut sockets = kernel.take_machine::<Released>().sockets;
        if ending == Ending::Crash {
            kernel.files.crash(&mut RandomStream::new(self.seed, Purpose::Disk));
        } else {
            kernel.files.close_all();
            sockets.close_all(now);
            if let Some(text) = ending.describe() {
                kernel.console.say(&text);
            }
        }
        let sent = std::mem::take(&mut sockets.outbox);
        self.sockets = (ending != Ending::Crash).then_some(sockets);
        self.files = Some(kernel.files);
        TurnResult { sent, printed: kernel.console.take(), ended: Some((ending, memory, memory_bytes)), now }
    }
}
