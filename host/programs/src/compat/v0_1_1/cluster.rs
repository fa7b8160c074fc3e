//! The simulator of release 0.1.1.
//!
//! Only one program runs at a time, until it waits. The seed determines when each packet arrives, and so the whole run.

use super::START;
use super::context::DiskFault;
use super::context::Input;
use super::log::Event;
use super::log::EventLog;
use super::machine::{Machine, TurnResult};
use super::network::Latencies;
use super::network::Network;
use super::sockets::{MachineId, Packet};
use crate::schedule::Schedule;
use crate::{Ending, Program, ProgramError, Settings};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A program of a cluster.
#[derive(Clone)]
pub(super) struct Member {
    /// Its name in the report, such as `S1`.
    pub(super) name: String,
    /// Its address.
    pub(super) ip: [u8; 4],
    /// The program.
    pub(super) program: Program,
    /// Its arguments, environment and files.
    pub(super) settings: Settings,
    /// Whether it is a client. The run ends when all clients have ended.
    pub(super) is_client: bool,
}

/// A single fault, or the end of one. Machines are numbered from 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Fault {
    /// The machine crashes: now, or right before the program's next effect with this number, from 0.
    Crash(usize, Option<u32>),
    /// A machine that is down starts again.
    Restart(usize),
    /// The program pauses.
    Pause(usize),
    /// The program resumes.
    Resume(usize),
    /// The date jumps by this number of nanoseconds, and the clocks drift by this number of parts per million.
    Clock(usize, i64, i32),
    /// The disk has a fault.
    Disk(usize, DiskFault),
    /// The link from the first machine to the second is cut.
    Cut(usize, usize),
    /// That link heals.
    Heal(usize, usize),
    /// Packets on that link wait.
    Hold(usize, usize),
    /// Packets on that link arrive again, without additional delay.
    Release(usize, usize),
    /// Each packet on that link takes this number of nanoseconds longer.
    Delay(usize, usize, u64),
}

/// Faults with the same time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Step {
    /// The time since the start, in nanoseconds.
    pub(super) at: u64,
    /// A description.
    pub(super) text: String,
    /// The faults.
    pub(super) faults: Vec<Fault>,
}

/// A cluster.
#[derive(Clone)]
pub(super) struct Cluster {
    /// The programs.
    pub(super) members: Vec<Member>,
    /// The latencies of the network.
    pub(super) latencies: Latencies,
    /// The shortest and the longest time of an `fsync`, in nanoseconds.
    pub(super) sync: (u64, u64),
    /// The time after which all faults are healed, in nanoseconds. Without clients, the run ends then.
    pub(super) duration: u64,
    /// The additional time limit of the clients.
    pub(super) settle: u64,
}

/// The result of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Report {
    /// The failures: the name of a program, and a description.
    pub(super) failures: Vec<(String, String)>,
    /// The events, sorted by time.
    pub(super) events: Vec<Event>,
    /// The virtual time of the run, in nanoseconds.
    pub(super) time: u64,
    /// The number of packets.
    pub(super) packets: u64,
    /// A hash of the memories of all programs, or 0 if none was requested.
    pub(super) memory: u64,
    /// The total memory of the programs that ran until the end.
    pub(super) memory_bytes: u64,
}

/// An item of the queue.
pub(super) enum Item {
    Packet(Packet),
    Step(Step),
    /// All faults are healed.
    Heal,
}

/// The state of a run, without the machines.
pub(super) struct Run<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) seed: u64,
    pub(super) schedule: Schedule,
    /// Whether the memories are hashed.
    pub(super) hashes: bool,
    /// The addresses of all machines, as numbers.
    pub(super) hosts: Arc<[u32]>,
    pub(super) network: Network<'a>,
    /// The next items, by time and number.
    pub(super) queue: BTreeMap<(u64, u64), Item>,
    /// The number of items so far.
    pub(super) items: u64,
    pub(super) packets: u64,
    pub(super) log: EventLog,
    /// A hash of the memories of all programs that have ended.
    pub(super) memory: u64,
}

impl Cluster {
    /// Runs the cluster with a seed and these steps. `hashes` requests a hash of the memories.
    ///
    /// # Errors
    /// If there is not enough memory, or a file of the settings does not exist.
    pub(super) fn run(
        &self,
        seed: u64,
        schedule: Schedule,
        steps: &[Step],
        hashes: bool,
    ) -> Result<Report, ProgramError> {
        let mut run = Run {
            cluster: self,
            seed,
            schedule,
            hashes,
            hosts: self.members.iter().map(|member| u32::from_be_bytes(member.ip)).collect(),
            network: Network::new(&self.latencies, self.members.len(), seed),
            queue: BTreeMap::new(),
            items: 0,
            packets: 0,
            log: EventLog::new(self.members.iter().map(|member| member.name.clone()).collect()),
            memory: 0,
        };
        for step in steps {
            run.push(START + step.at, Item::Step(step.clone()));
        }
        let mut machines: Vec<Machine> = (0..self.members.len()).map(Machine::new).collect();
        for (id, machine) in machines.iter_mut().enumerate() {
            run.start(machine, id, START)?;
        }
        let now = run.run_to_end(&mut machines)?;
        // A program must end before its memory can be read.
        let mut memory_bytes = 0;
        for (id, machine) in machines.iter_mut().enumerate() {
            let result = machine.turn(now, vec![Input::Crash(None)])?;
            run.add_memory(result.ended.as_ref());
            memory_bytes += result.ended.map_or(0, |(_, _, bytes)| bytes);
            run.log.output(id, result.now, &result.printed);
        }
        let (failures, events) = run.log.finish(now);
        Ok(Report { failures, events, time: now - START, packets: run.packets, memory: run.memory, memory_bytes })
    }
}

impl Run<'_> {
    fn push(&mut self, at: u64, item: Item) {
        self.queue.insert((at, self.items), item);
        self.items += 1;
    }

    /// Whether a client still runs.
    fn has_clients(&self, machines: &[Machine]) -> bool {
        self.cluster.members.iter().zip(machines).any(|(member, machine)| member.is_client && machine.is_running())
    }

    /// Processes all items and alarms, and returns the time of the end.
    fn run_to_end(&mut self, machines: &mut [Machine]) -> Result<u64, ProgramError> {
        let Cluster { duration, settle, .. } = self.cluster;
        let has_clients = self.has_clients(machines);
        let end = START + duration + if has_clients { *settle } else { 0 };
        if has_clients {
            self.push(START + duration, Item::Heal);
        }
        let mut now = START;
        while !has_clients || self.has_clients(machines) {
            let due = self.queue.first_key_value().map(|((at, _), _)| *at);
            let alarms = machines.iter().enumerate().filter_map(|(id, machine)| Some((machine.wakes_at()?, id)));
            let alarm = alarms.min().filter(|(at, _)| *at != u64::MAX);
            let next = [due, alarm.map(|(at, _)| at)].into_iter().flatten().min();
            let Some(at) = next.filter(|at| *at <= end) else {
                now = end;
                break;
            };
            now = now.max(at);
            if due == next {
                let (_, item) = self.queue.pop_first().expect("it has a first item");
                self.process(machines, now, item)?;
            } else if let Some((_, id)) = alarm {
                let result = machines[id].turn(now, Vec::new())?;
                self.take(id, &machines[id], result);
            }
        }
        for (id, member) in self.cluster.members.iter().enumerate() {
            if member.is_client && machines[id].is_running() {
                self.log.failure(id, now, "has not ended in time");
            }
        }
        Ok(now)
    }

    fn process(&mut self, machines: &mut [Machine], now: u64, item: Item) -> Result<(), ProgramError> {
        match item {
            Item::Packet(packet) => {
                let Some(packet) = self.network.pass(packet) else { return Ok(()) };
                let id = packet.to;
                if machines[id].is_down() {
                    self.network.keep(packet);
                    return Ok(());
                }
                self.log.packet_arrived(now, &packet);
                self.send_input(machines, id, now, Input::Packet(packet))
            }
            Item::Step(step) => {
                self.log.step(now, step.text);
                step.faults.into_iter().try_for_each(|fault| self.apply(machines, now, fault))?;
                self.resend(now, machines);
                Ok(())
            }
            Item::Heal => {
                self.log.step(now, "everything is healed".into());
                for from in 0..machines.len() {
                    for to in 0..machines.len() {
                        self.network.cut(from, to, false);
                        self.network.release(from, to);
                    }
                    self.apply(machines, now, Fault::Disk(from, DiskFault::Room))?;
                    self.apply(machines, now, Fault::Resume(from))?;
                    self.apply(machines, now, Fault::Restart(from))?;
                }
                self.resend(now, machines);
                Ok(())
            }
        }
    }

    fn apply(&mut self, machines: &mut [Machine], now: u64, fault: Fault) -> Result<(), ProgramError> {
        match fault {
            Fault::Crash(id, effect) => {
                machines[id].has_pending_crash = effect.is_some();
                self.send_input(machines, id, now, Input::Crash(effect))?;
            }
            Fault::Restart(id) => {
                if machines[id].has_pending_crash {
                    // The program had too few effects, so the machine crashes only now.
                    self.send_input(machines, id, now, Input::Crash(None))?;
                }
                // A program that ended by itself stays down, unless a disk fault was the reason.
                let can_restart = machines[id].is_down() || machines[id].had_disk_fault;
                if !machines[id].is_running() && can_restart {
                    self.start(&mut machines[id], id, now)?;
                }
            }
            Fault::Pause(id) => machines[id].pause(),
            Fault::Resume(id) => {
                let missed = machines[id].resume();
                let result = machines[id].turn(now, missed)?;
                self.take(id, &machines[id], result);
            }
            Fault::Clock(id, jump, drift) => self.send_input(machines, id, now, Input::Clock { jump, drift })?,
            Fault::Disk(id, fault) => {
                machines[id].had_disk_fault |= fault != DiskFault::Room;
                self.send_input(machines, id, now, Input::Disk(fault))?;
            }
            Fault::Cut(from, to) => self.network.cut(from, to, true),
            Fault::Heal(from, to) => self.network.cut(from, to, false),
            Fault::Hold(from, to) => self.network.hold(from, to),
            Fault::Release(from, to) => self.network.release(from, to),
            Fault::Delay(from, to, by) => self.network.delay(from, to, by),
        }
        Ok(())
    }

    /// Sends the packets again that waited for a link or a machine that now works.
    fn resend(&mut self, now: u64, machines: &[Machine]) {
        for packet in self.network.waiting() {
            if machines[packet.to].is_down() {
                self.network.keep(packet);
            } else {
                let arrival = self.network.arrival(now, &packet);
                self.push(arrival, Item::Packet(packet));
            }
        }
    }

    fn start(&mut self, machine: &mut Machine, id: MachineId, now: u64) -> Result<(), ProgramError> {
        self.log.program_started(id, now, machine.boots);
        machine.start(&self.cluster.members[id], self, now)
    }

    fn send_input(
        &mut self,
        machines: &mut [Machine],
        id: MachineId,
        now: u64,
        input: Input,
    ) -> Result<(), ProgramError> {
        let result = machines[id].receive(now, input)?;
        self.take(id, &machines[id], result);
        Ok(())
    }

    /// Processes the result of a turn.
    fn take(&mut self, id: MachineId, machine: &Machine, result: TurnResult) {
        self.log.output(id, result.now, &result.printed);
        for (at, packet) in result.sent {
            self.packets += 1;
            self.log.packet_sent(&packet);
            let arrival = self.network.arrival(at, &packet);
            self.push(arrival, Item::Packet(packet));
        }
        self.add_memory(result.ended.as_ref());
        if let Some((ending, ..)) = result.ended {
            self.log.program_ended(id, result.now, &ending, machine.had_disk_fault);
        }
    }

    fn add_memory(&mut self, ended: Option<&(Ending, u64, u64)>) {
        if let Some((_, hash, _)) = ended {
            self.memory = self.memory.rotate_left(1) ^ hash;
        }
    }
}
