//! Draws the mix of faults and the settings of the nodes for one seed (swarm testing: Groce et al., 2012).
//!
//! If every fault happens all the time, a run never reaches the states that need a long time without one of them. So
//! each seed leaves out some kinds of faults, and draws how often the others happen.
//!
//! A run calls [`mix`] before its first event, and then follows the scenario that it returns. For example:
//!
//! ```text
//! in the scenario            the seed draws      in the result
//! crash every 3s             keep, 4 sixths      crash every 2s
//! pause every 3s             leave out           no pauses
//! network.loss = 1/50        keep, 2 quarters    network.loss = 1/100
//! draw.batch = [1, 8, 64]    index 1             node.batch = 8
//! ```
//!
//! Each choice has its own [`Draw`]: a stream of random numbers that depends only on the seed, a [`Concern`] and a key
//! of three numbers. A saved seed must keep its mix, so these keys and the order of the draws must stay.
//!
//! The nodes are either *guests*, Raft nodes written for raftbox, or *programs*, ordinary servers. Programs can have an
//! *operator*, which sends the requests that change their members.
//!
//! A *move* is a prepared sequence of faults for programs. A *dense* seed has several times as many faults as usual.

use crate::faults::LongFault;
use crate::flood::choose_flood;
use crate::moves::{EACH_LEADS, Move};
use crate::{FaultKind, FaultTrait, Network, Scenario, Setting};
use raftbox_abi::hash;
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::units::{Range, Ratio, Span, Spans};

/// The chance that a seed leaves out a kind of fault.
const LEFT_OUT: Ratio = Ratio { times: 1, of: 3 };

/// The chance that a seed leaves out `members`, and likewise `replace`. It is high, because a run whose members may
/// change can have no lasting disk damage, and cannot heal only a majority.
const MEMBER_FAULT_LEFT_OUT: Ratio = Ratio { times: 3, of: 4 };

/// The same chance for programs with an operator. It is low, because their file asks for changes of members.
const MEMBER_FAULT_LEFT_OUT_WITH_OPERATOR: Ratio = Ratio { times: 1, of: 5 };

/// The share of seeds with an operator that are *quiet*: they leave out most other faults. Some bugs need many changes
/// under one leader.
const QUIET: Ratio = Ratio { times: 1, of: 4 };
/// The chance that a quiet seed leaves out one of those other faults.
const LEFT_OUT_IF_QUIET: Ratio = Ratio { times: 15, of: 16 };
/// In a quiet seed, changes of members come this many times as often, because they end sooner.
const MEMBER_FAULT_SPEEDUP_IF_QUIET: u64 = 4;

/// The share of quiet seeds in which the operator gives up a change. Other seeds never do that, because a restart or a
/// snapshot would soon erase the traces of the abandoned change.
const GIVES_UP: Ratio = Ratio { times: 1, of: 2 };

/// The remainders of the seeds that have moves, modulo [`MOVE_SEED_PERIOD`]. Those seeds leave out most other faults,
/// because a move needs a steady cluster. They are fixed instead of drawn, so that even a search of a few seeds has
/// some. One is even and one is odd, because the default of `disk.names` differs between even and odd seeds.
const MOVE_SEEDS: [u64; 2] = [2, 5];
/// The same for moves with `vary`, which have more variations to try. A cluster with an operator does not use this
/// list, because it needs the third seed for changes of members.
const VARIED_MOVE_SEEDS: [u64; 3] = [2, 5, 7];
const MOVE_SEED_PERIOD: u64 = 8;
/// Some faults belong to the seeds with certain remainders modulo this period, so that a short search has them. It has
/// no common factor with [`MOVE_SEED_PERIOD`], so these seeds come evenly from those with and without moves.
pub(crate) const RESERVED_SEED_PERIOD: u64 = 11;
/// The remainder of the seeds with the fault `long`. They leave out the other kinds, which would end its situation.
const LONG_FAULT_SEED: u64 = 6;
/// The remainders of the seeds that can have the fault `lookup_fails`.
const LOOKUP_SEEDS: [u64; 3] = [8, 9, 10];
/// The remainders of the seeds that can keep `write_before_heal`. A further write can also hide a loss.
const HEAL_WRITE_SEEDS: [u64; 5] = [LONG_FAULT_SEED, 7, 8, 9, 10];
/// A *quick* seed takes its latencies and the times of its syncs from the lowest 1/8 of their ranges.
const QUICK_PART: u64 = 8;
/// The share of dense seeds that are quick. Their clusters commit something even between two faults.
const QUICK_IF_DENSE: Ratio = Ratio { times: 1, of: 2 };
/// The fewest servers with which a cluster survives the moves that cut one off.
const MOVE_SERVERS_MIN: u32 = 3;
/// The share of the seeds without other moves that end with the move `each-leads`.
const ENDS_WITH_EACH_LEADING: Ratio = Ratio { times: 1, of: 2 };

/// The setting that says how long a log gets before a node takes a snapshot. Seeds also draw it with `at` of the random
/// fault `compact`.
pub(crate) const SNAPSHOT_BYTES: &str = "snapshot_bytes";

/// The random faults that ask a Raft guest for something. Programs need an operator or a hook in their Raft library for
/// them.
pub const FAULTS_OF_GUESTS: [&str; 4] = ["compact", "members", "replace", "transfer"];

/// With leases, only one of this many seeds has wrong clocks.
const WRONG_CLOCKS_PERIOD: u64 = 9;

/// One millisecond, in the unit of a [`Span`]. Each drawn interval is a multiple of it.
const MILLISECOND: u64 = 1_000;

/// The purpose of a draw of [`Concern::Swarm`]. It is the second number of the draw's key.
#[derive(Clone, Copy)]
enum Purpose {
    Numbered = 0,
    SnapshotBytes = 1,
    ProgramFault = 2,
    Voters = 3,
    Operator = 4,
    Moves = 5,
    Density = 6,
    ClientSlowdown = 7,
    ClientRush = 8,
}

/// Returns the random numbers for one choice. `id` distinguishes the choices with the same purpose.
fn swarm_draw(seed: u64, purpose: Purpose, id: u64) -> Draw {
    Draw::new(seed, Concern::Swarm, [id, purpose as u64, 0])
}

/// Hands out draws with the ids 1, 2, 3 and so on. One more call would shift all later ids, so a new choice needs its
/// own [`Purpose`] instead.
struct NumberedDraws {
    seed: u64,
    count: u64,
}

impl NumberedDraws {
    fn next_draw(&mut self) -> Draw {
        self.count += 1;
        swarm_draw(self.seed, Purpose::Numbered, self.count)
    }
}

/// Picks one of some values at random. Returns `None` if there are none.
fn pick<T>(mut draw: Draw, values: &[T]) -> Option<&T> {
    if values.is_empty() {
        return None;
    }
    let index = draw.below(values.len() as u64);
    Some(&values[usize::try_from(index).expect("there are few values")])
}

/// Returns the scenario that a seed runs: with its own mix of faults if `swarm` is on, and with the settings that it
/// draws.
#[must_use]
pub fn mix(scenario: &Scenario, seed: u64) -> Scenario {
    let mut mixed = scenario.clone();
    keep_clocks_true_for_leases(&mut mixed, seed);
    remove_impossible_moves(&mut mixed);
    mixed.faults.long = choose_long_fault(scenario, seed);
    choose_flood(&mut mixed, seed);
    let densities = std::mem::take(&mut mixed.faults.density);
    if scenario.faults.swarm {
        vary_faults(&mut mixed, &densities, seed);
    } else if densities.len() == 1 {
        draw_density(&mut mixed, &densities, seed);
    }

    // Remove the faults that must not happen. This follows the draws, so that it changes no other kind.
    let switched_off = mixed.faults.without.clone();
    mixed.faults.leave_out_switched_off();
    if mixed.has_programs() {
        // The kinds that consist of others still need the list.
        mixed.faults.without = switched_off;
    }
    for kind in FaultKind::all_with(FaultTrait::Request) {
        if scenario.lacks_request_for(kind) {
            mixed.faults.leave_out(kind);
        }
    }
    if mixed.faults.members.is_some() && !mixed.has_programs() && !mixed.faults.unsafe_replace {
        // Both at once could leave committed entries without a majority that has them.
        mixed.faults.replace = None;
    }

    draw_settings(&mut mixed, seed);
    let slowdown = pick(swarm_draw(seed, Purpose::ClientSlowdown, 0), &mixed.faults.client_slowdown);
    mixed.faults.client_slowdown = Vec::from_iter(slowdown.copied());
    let rush = pick(swarm_draw(seed, Purpose::ClientRush, 0), &mixed.faults.client_rush);
    mixed.faults.client_rush = Vec::from_iter(rush.copied());

    // A walk is a run of random large steps, such as whole elections.
    if scenario.faults.walk {
        draw_voters(&mut mixed, seed);
        reconcile_switches(&mut mixed, scenario);
    }
    mixed
}

/// Returns the long fault of a seed, if it has one.
fn choose_long_fault(scenario: &Scenario, seed: u64) -> Option<LongFault> {
    let long = scenario.faults.long.as_ref()?;
    let draw = Draw::new(seed, Concern::LongFault, [0; 3]);
    if !scenario.faults.swarm {
        return long.choose(scenario, seed, draw);
    }
    let is_reserved = seed % RESERVED_SEED_PERIOD == LONG_FAULT_SEED;
    long.choose(scenario, seed / RESERVED_SEED_PERIOD, draw).filter(|_| is_reserved)
}

/// Removes the moves that the scenario rules out, and the kind `moves` if none remains.
fn remove_impossible_moves(scenario: &mut Scenario) {
    let Some(mut moves) = scenario.faults.moves.take() else { return };
    let has_enough_machines = scenario.main_group().len() >= MOVE_SERVERS_MIN && scenario.client_programs() > 0;
    if !has_enough_machines || scenario.faults.is_off(FaultKind::Moves) {
        return;
    }

    moves.only.retain(|name| Move::named(name).is_ok_and(|known| known.is_allowed_in(scenario)));
    // With stale reads, the client asks each server at the end anyway.
    if scenario.has_stale_reads() {
        moves.only.retain(|name| name != EACH_LEADS.name);
    }
    if !moves.only.is_empty() {
        scenario.faults.moves = Some(moves);
    }
}

/// Leaves most seeds of a swarm without any fault of clocks, if the client tests leases. Only those seeds judge them.
fn keep_clocks_true_for_leases(mixed: &mut Scenario, seed: u64) {
    let has_leases = mixed.client.as_ref().is_some_and(|client| client.lease.is_some());
    if !has_leases || !mixed.faults.swarm || seed % WRONG_CLOCKS_PERIOD == WRONG_CLOCKS_PERIOD - 1 {
        return;
    }
    mixed.clock = mixed.clock.exact();
    if !mixed.faults.is_off(FaultKind::Clock) {
        mixed.faults.without.push(FaultKind::Clock.key().into());
    }
}

/// Picks one value for each setting with a list of values, and puts it into `[node]`.
fn draw_settings(mixed: &mut Scenario, seed: u64) {
    // A log size of the fault `compact` overrides `[node]`.
    if let Some(compact) = &mixed.faults.compact
        && !mixed.has_programs()
        && let Some(size) = pick(swarm_draw(seed, Purpose::SnapshotBytes, 0), &compact.at)
    {
        mixed.node.insert(SNAPSHOT_BYTES.into(), Setting::Text(size.to_string()));
    }

    // A value of `[draw]` does not override `[node]`.
    for (key, values) in std::mem::take(&mut mixed.draw) {
        // The draw depends on the name alone, so other settings do not change it.
        let draw = Draw::new(seed, Concern::Setting, [hash(key.as_bytes()), 0, 0]);
        if let Some(value) = pick(draw, &values) {
            mixed.node.entry(key).or_insert_with(|| value.clone());
        }
    }
}

/// Draws the number of voters, unless the scenario has one. With five nodes, it picks from `[3, 3, 3, 4, 5]`.
fn draw_voters(mixed: &mut Scenario, seed: u64) {
    if mixed.voters.is_none() && mixed.nodes >= 3 {
        let mut counts = vec![3, 3];
        counts.extend(3..=mixed.nodes);
        mixed.voters = pick(swarm_draw(seed, Purpose::Voters, 0), &counts).copied();
    }
}

/// Changes drawn switches, so that none is on while a switch that it relies on is off. The switches that `original`
/// sets in `[node]` stay.
fn reconcile_switches(mixed: &mut Scenario, original: &Scenario) {
    // `lease` needs `sticky_leader`, which needs `check_quorum`. The second pair can switch `sticky_leader` off, so the
    // first repeats.
    let dependencies = [("lease", "sticky_leader"), ("sticky_leader", "check_quorum"), ("lease", "sticky_leader")];
    for (switch, needed) in dependencies {
        let is_on = mixed.node.get(switch) == Some(&Setting::Switch(true));
        let is_needed_off = mixed.node.get(needed) == Some(&Setting::Switch(false));
        if is_on && is_needed_off {
            if !original.node.contains_key(needed) {
                mixed.node.insert(needed.into(), Setting::Switch(true));
            } else if !original.node.contains_key(switch) {
                mixed.node.insert(switch.into(), Setting::Switch(false));
            }
        }
    }
}

/// Leaves out some kinds of faults, and changes how often the others come.
fn vary_faults(mixed: &mut Scenario, densities: &[u32], seed: u64) {
    let mut draws = NumberedDraws { seed, count: 0 };
    let unwanted_kinds = vary_intervals(mixed, &mut draws);

    // A browser runs no programs, so it needs no code for their operator.
    let has_operator = !cfg!(target_family = "wasm") && mixed.operator_changes_members();
    let has_long_fault = mixed.faults.long.is_some();
    let is_quiet = has_operator && !has_long_fault && operator_draw(seed, "quiet").happens(QUIET);
    let has_moves = keep_moves_in_some_seeds(mixed, has_operator, seed);
    let left_out = if is_quiet || has_moves || has_long_fault { LEFT_OUT_IF_QUIET } else { LEFT_OUT };

    let is_among = |remainders: &[u64]| !has_moves && remainders.contains(&(seed % RESERVED_SEED_PERIOD));
    mixed.faults.lookup_fails.take_if(|_| !is_among(&LOOKUP_SEEDS));
    mixed.faults.write_before_heal &= is_among(&HEAL_WRITE_SEEDS);

    // With an operator, the client's administrative requests are left out like faults.
    if has_operator && let Some(client) = &mut mixed.client {
        client.admin.retain(|admin| !operator_draw(seed, &admin.request).happens(left_out));
    }

    // The first three sorts of seeds ignore `unwanted_kinds`, and leave out other kinds.
    if has_moves {
        make_room_for_moves(mixed, seed);
    } else if has_long_fault {
        make_room_for_long_fault(mixed);
    } else if is_quiet {
        make_quiet(mixed, seed);
    } else {
        for kind in unwanted_kinds {
            mixed.faults.leave_out(kind);
        }
        draw_density(mixed, densities, seed);
    }

    // An operator waits for new entries between its changes, so a slow client would cost it many of them.
    let is_dense = !mixed.faults.density.is_empty();
    if has_operator && !has_moves && !has_long_fault {
        let slowdown = mixed.faults.client_slowdown.iter().min();
        mixed.faults.client_slowdown = Vec::from_iter(slowdown.copied());
    } else if is_dense && swarm_draw(seed, Purpose::Density, 1).happens(QUICK_IF_DENSE) {
        make_quick(mixed);
    }

    vary_network(&mut mixed.network, left_out, &mut draws);

    // In a quarter of the seeds, no unsynced write survives a crash. In another quarter, all do.
    match draws.next_draw().below(4) {
        0 => mixed.disk.survive = Ratio::NEVER,
        1 => mixed.disk.survive = Ratio::ALWAYS,
        _ => {}
    }

    if let Some(sites) = &mut mixed.faults.sites
        && draws.next_draw().happens(left_out)
    {
        sites.active = Ratio::NEVER;
    }
}

/// Scales the mean interval of each kind of fault. Returns the kinds to leave out, but does not remove them.
fn vary_intervals(mixed: &mut Scenario, draws: &mut NumberedDraws) -> Vec<FaultKind> {
    let member_fault_left_out =
        if mixed.operator.is_some() { MEMBER_FAULT_LEFT_OUT_WITH_OPERATOR } else { MEMBER_FAULT_LEFT_OUT };

    let mut unwanted_kinds = Vec::new();
    for (kind, interval) in mixed.faults.intervals_mut() {
        // Moves follow each other without a pause, in the seeds that have them. A long fault happens only once.
        if matches!(kind, FaultKind::Moves | FaultKind::Long) {
            continue;
        }

        // Bursts and the kinds of programs do not use `NumberedDraws`, so the other draws are the same with and without
        // them.
        let mut draw = if kind == FaultKind::Burst {
            Draw::new(draws.seed, Concern::Burst, [0; 3])
        } else if kind.has_trait(FaultTrait::ProgramsOnly) {
            swarm_draw(draws.seed, Purpose::ProgramFault, hash(kind.key().as_bytes()))
        } else {
            draws.next_draw()
        };

        let left_out = if is_member_fault(kind) { member_fault_left_out } else { LEFT_OUT };
        // Only a few seeds can have failing lookups, so none of them leaves those out.
        if draw.happens(left_out) && kind != FaultKind::LookupFails {
            unwanted_kinds.push(kind);
        }

        // From twice as often to a third as often.
        let sixths = draw.within(Range { low: 3, high: 18 });
        let milliseconds = interval.0 * sixths / 6 / MILLISECOND;
        *interval = Span(milliseconds.max(1) * MILLISECOND);
    }

    // A restart wipes out the bugs that live in memory, so a seed without `crash` also leaves out `rare`, which crashes
    // nodes too.
    if unwanted_kinds.contains(&FaultKind::Crash) {
        unwanted_kinds.push(FaultKind::Rare);
    }
    unwanted_kinds
}

/// Shortens the gaps of all kinds by one factor. Without that no seed would be dense, because the draws for the single
/// kinds average out.
///
/// Only a dense seed keeps the key `density`, with its own factor.
fn draw_density(mixed: &mut Scenario, densities: &[u32], seed: u64) {
    let Some(&factor @ 2..) = pick(swarm_draw(seed, Purpose::Density, 0), densities) else { return };
    mixed.faults.density = vec![factor];
    for (_, interval) in mixed.faults.intervals_mut() {
        interval.0 = (interval.0 / u64::from(factor)).next_multiple_of(MILLISECOND);
    }
}

/// Lets messages and syncs take little time. They stay within the ranges of the scenario.
pub(crate) fn make_quick(mixed: &mut Scenario) {
    for spans in [&mut mixed.network.latency, &mut mixed.disk.sync] {
        let Range { low, high } = spans.range();
        *spans = Spans::micros(low, low + (high - low) / QUICK_PART);
    }
}

/// Returns whether the seed has moves during its faults. Any other seed keeps at most the move that follows them.
fn keep_moves_in_some_seeds(mixed: &mut Scenario, has_operator: bool, seed: u64) -> bool {
    let Some(moves) = &mut mixed.faults.moves else { return false };
    let remainders: &[u64] = if moves.vary && !has_operator { &VARIED_MOVE_SEEDS } else { &MOVE_SEEDS };
    let is_move_seed = remainders.contains(&(seed % MOVE_SEED_PERIOD)) && mixed.faults.long.is_none();
    if is_move_seed && moves.only.iter().any(|name| name != EACH_LEADS.name) {
        return true;
    }

    let has_flood = !mixed.faults.flood.is_empty();
    let keeps_last_move = has_flood || swarm_draw(seed, Purpose::Moves, 0).happens(ENDS_WITH_EACH_LEADING);
    moves.only.retain(|name| keeps_last_move && name == EACH_LEADS.name);
    if moves.only.is_empty() {
        mixed.faults.moves = None;
    }
    false
}

/// Leaves out most kinds of faults other than moves, and fits as many moves into the seed as possible.
fn make_room_for_moves(mixed: &mut Scenario, seed: u64) {
    let kinds: Vec<FaultKind> = mixed.faults.intervals_mut().into_iter().map(|(kind, _)| kind).collect();
    for kind in kinds {
        let is_left_out = swarm_draw(seed, Purpose::Moves, hash(kind.key().as_bytes())).happens(LEFT_OUT_IF_QUIET);
        if is_left_out && kind != FaultKind::Moves {
            mixed.faults.leave_out(kind);
        }
    }

    // `rare` is a crash too.
    if mixed.faults.crash.is_none() {
        mixed.faults.rare = None;
    }

    // Moves send their own requests, so the client's would mostly cost time.
    use_slowest_client(mixed);
    mixed.faults.client_rush.clear();

    // A move waits for states, so it gets through more of them if each round trip is short.
    if mixed.faults.moves.as_ref().is_some_and(|moves| moves.vary) {
        make_quick(mixed);
    }
}

/// Leaves out the other kinds of faults, except for the move that can follow them.
fn make_room_for_long_fault(mixed: &mut Scenario) {
    // After a flood, a restart loads the server's own snapshot. But it would end a long crash.
    let is_partition = mixed.faults.long.as_ref().and_then(LongFault::kind) == Some(FaultKind::Partition);
    let keeps_crashes = is_partition && !mixed.faults.flood.is_empty();
    let stays =
        |kind| matches!(kind, FaultKind::Long | FaultKind::Moves) || (kind == FaultKind::Crash && keeps_crashes);
    for kind in FaultKind::ALL.iter().filter(|kind| !stays(**kind)) {
        mixed.faults.leave_out(*kind);
    }
    use_slowest_client(mixed);
}

fn use_slowest_client(mixed: &mut Scenario) {
    let slowdown = mixed.faults.client_slowdown.iter().max();
    mixed.faults.client_slowdown = Vec::from_iter(slowdown.copied());
}

/// Whether a kind of fault changes the members.
fn is_member_fault(kind: FaultKind) -> bool {
    matches!(kind, FaultKind::Members | FaultKind::Replace)
}

/// Returns the random numbers for a named choice of a seed with an operator.
fn operator_draw(seed: u64, name: &str) -> Draw {
    swarm_draw(seed, Purpose::Operator, hash(name.as_bytes()))
}

/// Makes a seed with an operator [quiet](QUIET): it gets more changes of members, and few other faults.
fn make_quiet(mixed: &mut Scenario, seed: u64) {
    let Some(operator) = &mut mixed.operator else { return };
    if operator.gives_up.is_none() && operator_draw(seed, "gives_up").happens(GIVES_UP) {
        operator.gives_up = Some(true);
    }

    let kinds: Vec<FaultKind> = mixed.faults.intervals_mut().into_iter().map(|(kind, _)| kind).collect();
    for kind in kinds {
        let stays = match kind {
            FaultKind::Members | FaultKind::Replace | FaultKind::Upgrade | FaultKind::Moves => true,
            // The operator gives up only if the leader refuses a change or does not reply.
            FaultKind::Leader if operator.gives_up == Some(true) => true,
            _ => !operator_draw(seed, kind.key()).happens(LEFT_OUT_IF_QUIET),
        };
        if !stays {
            mixed.faults.leave_out(kind);
        }
    }

    for (kind, interval) in mixed.faults.intervals_mut() {
        if is_member_fault(kind) {
            interval.0 = (interval.0 / MEMBER_FAULT_SPEEDUP_IF_QUIET).next_multiple_of(MILLISECOND);
        }
    }
}

/// Leaves out each fault of messages with the chance `left_out`, and scales the rates of the others.
fn vary_network(network: &mut Network, left_out: Ratio, draws: &mut NumberedDraws) {
    for rate in network.rates_mut() {
        let mut draw = draws.next_draw();
        let is_left_out = draw.happens(left_out);

        // From a quarter as many to twice as many, but at most all messages.
        let quarters = u32::try_from(draw.within(Range { low: 1, high: 8 })).expect("it is small");
        let denominator = rate.of.saturating_mul(4);
        let numerator = rate.times.saturating_mul(quarters).min(denominator);
        *rate = if is_left_out { Ratio::NEVER } else { Ratio { times: numerator, of: denominator }.reduced() };
    }
}

/// Describes the faults and settings that a seed has drawn, such as `loss 1/100, crash every 2s, batch=8`. The text is
/// empty if the scenario draws none.
#[must_use]
pub fn describe_mix(scenario: &Scenario, seed: u64) -> String {
    let mut mixed = mix(scenario, seed);
    let mut phrases = Vec::new();

    if scenario.faults.swarm {
        let network = &mixed.network;
        let ratios = [
            ("loss", network.loss),
            ("duplicate", network.duplicate),
            ("reorder", network.reorder),
            ("late", network.late),
            ("corrupt", network.corrupt),
            ("spike", network.spike),
            ("survive", mixed.disk.survive),
        ];
        for (name, ratio) in ratios {
            if ratio.times > 0 {
                phrases.push(format!("{name} {ratio}"));
            }
        }
        if network.latency != scenario.network.latency {
            phrases.push("quick messages and syncs".to_owned());
        }
        let only_ends_with_move = mixed.faults.moves.take_if(|moves| moves.only == [EACH_LEADS.name]).is_some();
        if let Some(long) = mixed.faults.long.take() {
            phrases.push(format!("a long {} of {}", long.kinds.concat(), long.lasts.high));
        }
        for (kind, interval) in mixed.faults.intervals_mut() {
            phrases.push(format!("{} every {interval}", kind.key()));
        }
        if only_ends_with_move {
            phrases.push(format!("the move {}", EACH_LEADS.name));
        }
    }

    if !cfg!(target_family = "wasm") && scenario.faults.swarm && scenario.operator_changes_members() {
        for admin in mixed.client.iter().flat_map(|client| &client.admin) {
            phrases.push(format!("admin {}", admin.request));
        }
        // A seed changes no key of the operator except `gives_up`.
        if mixed.operator != scenario.operator {
            phrases.push("the operator gives up".to_owned());
        }
    }

    if let Some(factor @ 2..) = mixed.faults.client_slowdown.first()
        && scenario.client_programs() > 0
    {
        phrases.push(format!("client_slowdown {factor}"));
    }
    if let Some(count @ 1..) = mixed.faults.client_rush.first()
        && scenario.client_programs() > 0
    {
        phrases.push(format!("client_rush {count}"));
    }
    if scenario.faults.swarm && mixed.faults.write_before_heal && scenario.registers_of(1).is_some() {
        phrases.push("write_before_heal".to_owned());
    }
    phrases.extend(mixed.faults.flood.iter().map(|count| format!("flood {count}")));
    if scenario.voters.is_none()
        && let Some(voters) = mixed.voters
    {
        phrases.push(format!("{voters} voters"));
    }
    for (key, setting) in &mixed.node {
        if scenario.node.get(key) != Some(setting) {
            phrases.push(format!("{key}={setting}"));
        }
    }
    phrases.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_seed_has_a_mix_of_its_own_and_all_kinds_come() {
        let mut scenario = Scenario::built_in("chaos", None).unwrap();
        scenario.faults.swarm = true;
        let all = scenario.faults.intervals_mut().len();
        let mut seen = std::collections::BTreeMap::new();
        for seed in 0..200 {
            let mut mixed = mix(&scenario, seed);
            mixed.check().unwrap();
            assert_eq!(mixed, mix(&scenario, seed));
            mixed.faults.intervals_mut().iter().for_each(|(kind, _)| *seen.entry(kind.key()).or_insert(0) += 1);
        }
        assert_eq!(seen.len(), all);
        // Of 200 seeds, about a quarter keep each of these two kinds, and about two thirds keep any other.
        for kind in ["members", "replace"] {
            let times = seen.remove(kind);
            assert!(times.is_some_and(|times| (20..70).contains(&times)), "{kind}: {times:?}");
        }
        assert!(seen.values().all(|times| (100..170).contains(times)), "{seen:?}");
        scenario.faults.swarm = false;
        scenario.faults.leave_out(FaultKind::Members);
        scenario.faults.leave_out(FaultKind::Compact);
        scenario.draw.clear();
        assert_eq!(mix(&scenario, 7), scenario);
        assert_eq!(describe_mix(&scenario, 7), "");
    }

    #[test]
    fn each_seed_draws_a_snapshot_size_and_members_are_replaced_only_if_nothing_else_changes_them() {
        let scenario = Scenario::built_in("chaos", None).unwrap();
        let sizes = &scenario.faults.compact.as_ref().unwrap().at;
        let mut drawn = std::collections::BTreeSet::new();
        for seed in 0..100 {
            let mixed = mix(&scenario, seed);
            assert!(mixed.faults.members.is_none() || mixed.faults.replace.is_none(), "seed {seed}");
            if mixed.faults.compact.is_some() {
                drawn.insert(format!("{:?}", mixed.node[SNAPSHOT_BYTES]));
            } else {
                assert_eq!(mixed.node[SNAPSHOT_BYTES], scenario.node[SNAPSHOT_BYTES]);
            }
        }
        assert_eq!(drawn.len(), sizes.len(), "{drawn:?}");
    }

    #[test]
    fn each_seed_draws_each_setting_separately_and_a_set_one_stays() {
        let read = |text: &str| Scenario::read("a", text, None).unwrap();
        let scenario = read("[draw]\nbatch = [1, 8, 64]\nwindow = [\"10ms\", \"1s\"]\n");
        let nodes = |scenario: &Scenario| (0..60).map(|seed| mix(scenario, seed).node).collect::<Vec<_>>();
        let drawn: std::collections::BTreeSet<_> = nodes(&scenario).iter().map(|node| format!("{node:?}")).collect();
        assert_eq!(drawn.len(), 6, "all pairs");
        assert_eq!(describe_mix(&scenario, 0), {
            let node = &nodes(&scenario)[0];
            format!("batch={}, window={}", node["batch"], node["window"])
        });
        let alone = read("[draw]\nbatch = [1, 8, 64]\n");
        let batches =
            |scenario: &Scenario| nodes(scenario).iter().map(|node| node["batch"].clone()).collect::<Vec<_>>();
        assert_eq!(batches(&alone), batches(&scenario));
        let set = read("[node]\nbatch = 5\n[draw]\nbatch = [1, 8, 64]\n");
        assert!(batches(&set).iter().all(|batch| *batch == Setting::Number(5)));
        assert_eq!(describe_mix(&set, 0), "");
    }

    #[test]
    fn some_seeds_with_an_operator_are_quiet_and_only_those_give_up() {
        let file = "profile = 'chaos'\nprogram.go = '.'\nclient = { protocol = 'http', admin = [{ request = 'POST /a', every = '1s' }] }\n";
        let seeds = |more: &str, is: fn(&mut Scenario) -> bool| {
            let scenario = Scenario::read("a", &format!("{file}{more}"), None).unwrap();
            Vec::from_iter((0..200).filter(|seed| is(&mut mix(&scenario, *seed))))
        };
        let is_quiet = |mixed: &mut Scenario| mixed.faults.intervals_mut().len() < 6;
        let lacks_admin = |mixed: &mut Scenario| mixed.client.iter().all(|client| client.admin.is_empty());
        let gives_up = |mixed: &mut Scenario| mixed.operator.iter().any(|operator| operator.gives_up == Some(true));
        assert!(seeds("", is_quiet).len() < 3 && seeds("", lacks_admin).is_empty());
        let table = "[operator]\nremove = 'DELETE /{node}'\n";
        let (quiet, impatient) = (seeds(table, is_quiet), seeds(table, gives_up));
        assert!((35..65).contains(&quiet.len()) && (70..120).contains(&seeds(table, lacks_admin).len()), "{quiet:?}");
        // A quiet seed can keep several kinds by chance.
        let busy = impatient.iter().filter(|seed| !quiet.contains(seed)).count();
        assert!((15..35).contains(&impatient.len()) && busy <= 2, "{busy} of {impatient:?}");
        assert_eq!(seeds(&format!("{table}gives_up = false"), gives_up), [0; 0]);
    }

    #[test]
    fn one_seed_in_four_has_moves_and_the_others_keep_their_faults() {
        let file = "profile = 'chaos'\nprogram.go = '.'\nclient.protocol = 'http'\n";
        let plain = Scenario::read("a", file, None).unwrap();
        let with_moves =
            Scenario::read("a", &format!("{file}faults.moves = {{ every = '1s', patience = '2s' }}"), None).unwrap();

        let mut move_seeds = Vec::new();
        let mut endings = 0;
        for seed in 0..200 {
            let mut mixed = mix(&with_moves, seed);
            let names = mixed.faults.moves.take().map(|moves| moves.only).unwrap_or_default();
            endings += usize::from(names.iter().any(|name| name == EACH_LEADS.name));
            if names.len() > 1 {
                assert!(mixed.faults.intervals_mut().len() < 6, "seed {seed}");
                move_seeds.push(seed);
            } else {
                assert_eq!(mixed, mix(&plain, seed));
            }
        }
        assert_eq!((move_seeds.len(), &move_seeds[..3]), (50, &[2, 5, 10][..]));
        assert!((105..145).contains(&endings), "{endings}");
    }

    #[test]
    fn varied_moves_get_three_seeds_in_eight_with_quick_messages_and_the_slowest_client() {
        let file = "profile = 'chaos'\nprogram.go = '.'\nclient.protocol = 'http'\nnetwork.latency = ['2ms', '10ms']\n\
                    faults.client_slowdown = [1, 4]\nfaults.moves = { every = '1s', patience = '2s', vary = true }\n";
        let has_moves = |mixed: &Scenario| mixed.faults.moves.as_ref().is_some_and(|moves| moves.only.len() > 1);
        let mixes = |more: &str| {
            let scenario = Scenario::read("a", &format!("{file}{more}"), None).unwrap();
            (0..80).map(|seed| mix(&scenario, seed)).partition::<Vec<_>, _>(has_moves)
        };
        let slow_count = |mixes: &[Scenario]| mixes.iter().filter(|mixed| mixed.faults.client_slowdown == [4]).count();

        let (with_moves, others) = mixes("");
        assert_eq!((with_moves.len(), slow_count(&with_moves)), (30, 30));
        assert!(with_moves.iter().all(|mixed| mixed.network.latency == Spans::micros(2_000, 3_000)));
        assert!((15..35).contains(&slow_count(&others)));
        assert!(others.iter().all(|mixed| mixed.network.latency == Spans::micros(2_000, 10_000)));

        let (with_moves, others) = mixes("operator.remove = 'DELETE /{node}'");
        assert_eq!((with_moves.len(), slow_count(&with_moves), slow_count(&others)), (20, 20, 0));
    }

    #[test]
    fn a_seed_without_crashes_has_no_rare_ones() {
        let text = "program.go = '.'\n[faults]\nswarm = true\ncrash = { every = '1s', lasts = '0s' }\nrare = { every = '1s', lasts = '0s' }";
        let scenario = Scenario::read("a", text, None).unwrap();
        let has = |seed| {
            let crate::Faults { crash, rare, .. } = mix(&scenario, seed).faults;
            (crash.is_some(), rare.is_some())
        };
        let mixes = std::collections::BTreeSet::from_iter((0..50).map(has));
        assert_eq!(mixes, [(false, false), (true, false), (true, true)].into());
    }

    #[test]
    fn a_kind_that_is_switched_off_changes_no_other() {
        let scenario = Scenario::built_in("chaos", None).unwrap();
        let mut without = scenario.clone();
        for kind in ["burst", "crash", "rot"] {
            without.faults.switch_off(kind).unwrap();
        }
        without.check().unwrap();
        for seed in 0..50 {
            let mut expected = mix(&scenario, seed);
            [FaultKind::Burst, FaultKind::Crash, FaultKind::Rot]
                .into_iter()
                .for_each(|kind| expected.faults.leave_out(kind));
            assert_eq!(mix(&without, seed), expected);
        }
        let wrong = without.faults.switch_off("crahs").unwrap_err();
        assert_eq!(wrong, "there is no random fault \"crahs\"; did you mean crash?");
    }
}
