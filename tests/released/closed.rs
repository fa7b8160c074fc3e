//! The enums and structs of release 0.1.2 are closed: users match all variants without `_`, and write literals with all fields.
//! So a new variant or field breaks their programs, and this file then does not compile. Put new things into new types.
//!
//! The lists come from the JSON that rustdoc writes for the release.

#![allow(clippy::init_numbered_fields, reason = "one macro writes the literals of all structs")]

/// Stands for a value of any type.
fn any<T>() -> T {
    unreachable!("this code only has to compile")
}

/// Matches all variants of enums, with all their fields.
macro_rules! full_matches {
    ($($($owner:ident)::+ { $($variant:ident $({ $($field:ident),* })? $(($($blank:tt),*))?),* })*) => {$(
        const _: () = {
            use $($owner)::+ as Owner;
            let _ = |value: Owner| match value {
                $(Owner::$variant $({ $($field: _),* })? $(($($blank),*))? => (),)*
            };
        };
    )*};
}

/// Builds structs from all their fields.
macro_rules! literals {
    ($($($owner:ident)::+ { $($field:tt),* })*) => {$(
        const _: () = {
            use $($owner)::+ as Owner;
            let _ = || Owner { $($field: any()),* };
        };
    )*};
}

full_matches! {
    raftbox::check::Verdict { Pass, Violated { event, at, what }, Unobserved { missing }, Unknown { why } }
    raftbox::check::history::Answer { Done, Value(_), Swapped(_), Length(_), Number(_) }
    raftbox::check::history::Call { Get, Put(_), Delete, CompareAndSet(_, _), Append(_), Increment(_) }
    raftbox::check::history::linearizability::Initial { Absent, Unknown, Value(_) }
    raftbox::check::history::linearizability::Verdict { Linearizable, Not(_), Unknown(_) }
    raftbox::cli::Signal { Interrupt, Terminate }
    raftbox::event::Cause {
        Boot { node, survivors }, Crash { node }, Pause { node }, Resume { node },
        Deliver { message, copy, keep, alterations }, Lose { message, keep }, Wake { node, boot, alarm },
        Synced { node, boot, sync, status }, Request { client, operation, attempt, to, body },
        ClientTimeout { client, operation, attempt, last }, Clock { node, jump, ppm }, Disk { node, fault },
        Link { from, to, up }, Decide { node, boot, call, n, decision }, Terminate { node }
    }
    raftbox::event::Connection { Made, Refused, Reset, TimedOut }
    raftbox::event::Decision { Crash, Chance { site }, Failed { status }, Misdirected { to } }
    raftbox::event::DiskFault {
        Rot { file, offset, xor }, Wiped, Swapped { with }, Lies { lies }, BackedUp, Restored { from }
    }
    raftbox::event::Effect {
        Sent { message, operation, bytes }, Received { client, operation, body }, WakeAt { node, alarm, at },
        Write { node, file, offset, len, hash }, Truncate { node, file, len }, Sync { node, sync, ticket },
        Note { node, kind, body }, Halted { node, code, reason }, Trapped { node }, Moot { reason },
        Printed { node, line }, Exited { node, code }, SyncFile { node, sync, file },
        Connection { node, peer, port, change }
    }
    raftbox::event::Endpoint { Node(_), Client(_) }
    raftbox::event::Event { Cause(_), Effect(_) }
    raftbox::event::Moot {
        NodeDown, NodeUp, NodePaused, NodeRunning, BootOver, AlarmReplaced, NoSuchSync, NoSuchMessage, NoSuchEndpoint,
        TooLarge, NothingThere
    }
    raftbox::event::crash_point::CrashPoint { Nth(_), Send(_), Reply(_), Write, Truncate, Sync, Alarm }
    raftbox::event::draw::Concern {
        Message, Sync, Survive, Operation, Fault, Tie, Node, Clock, Site, Swarm, Core, Setting, Burst
    }
    raftbox::event::trace::Keep { All, Causes, Nothing }
    raftbox::explain::event_lines::Tone { Plain, Faint, Good, Bad, Term(_) }
    raftbox::explain::view::band::Fault {
        Down(_), Paused(_), Clock(_, _), Lies(_), Split(_), Cut(_), Stalled(_), Late(_)
    }
    raftbox::explain::view::client::Outcome { Done(_), Failed, Unknown }
    raftbox::explain::view::diff::Subject { Node(_), Network }
    raftbox::explain::view::film::Speed { Detail(_), Fixed(_) }
    raftbox::explain::view::film::beat::Reason { Newer, Alone, Disk, Removed }
    raftbox::explain::view::film::beat::What {
        Asks { term, since, tries, forced, told_by, first, reach }, Leads { term, voters, since, rival, after },
        Denies { candidate, since, tries, refusal }, StepsDown(_), Drops { entries, count, committed },
        Installs { index }, Members { voters, learners, joint }
    }
    raftbox::explain::view::film::script::Weight { Calm, Once, May, Must, Now }
    raftbox::explain::view::marker::Kind { Election, Commit, Fault, Repair, Violation, Client }
    raftbox::explain::view::message::Shape {
        PreVote, PreVoteReply, Vote, VoteReply, Heartbeat, Append(_), AppendReply, Snapshot, TimeoutNow, Request,
        Reply, Other, Data, Connection, Quiet
    }
    raftbox::explain::view::message::What { Arrives { copy, altered }, Lost, Ignored(_) }
    raftbox::explain::view::node::Vote { None, Durable(_), Pending }
    raftbox::explain::view::picture::Loss { Cut, Down, Lost }
    raftbox::explain::view::picture::Member { Voter, Learner, Spare }
    raftbox::explain::view::replication::Mode { Probing, Replicating, Snapshot { received, of } }
    raftbox::observe::logs::Meaning { Role(_), Vote, Commit }
    raftbox::observe::nodes::State { Down, Up, Paused, Halted, Trapped }
    raftbox::scenario::Setting { Switch(_), Number(_), Text(_) }
    raftbox::scenario::fact::OfNode {
        Term, Role, Leader, Log, Commit, Applied, VotesRefused, AppendsRefused, RequestsRefused, Dropped, Installed,
        Membership
    }
    raftbox::scenario::fact::Quantity { Winner(_), Elections, Node(_, _), Entry(_, _), Answer(_), Leaderless, Lines(_) }
    raftbox::scenario::fact::Value { Number(_), Time(_), Node(_), Text(_) }
    raftbox::scenario::step::Act {
        Crash(_, _), Restart(_, _), Pause(_), Resume(_), Cut(_, _), Heal(_, _), Partition(_), Isolate(_, _),
        Clock(_, _, _), Timeout(_), Hold(_), Release(_, _), Deliver(_), Drop(_), Delay(_, _), Duplicate(_, _),
        Alter(_, _), Stall(_), Complete(_), Fail(_), Request(_, _, _), Elect(_), SplitVote(_), Disk(_, _), Expect(_),
        Terminate(_)
    }
    raftbox::scenario::step::Damage {
        Rot(_), Wipe, Swap(_), Lie(_), Fill(_), FailWrite, Misdirect, Backup, Restore(_), Slow(_)
    }
    raftbox::scenario::step::Later { By(_), Until(_) }
    raftbox::scenario::step::Mail { One(_), Links(_, _) }
    raftbox::scenario::step::Question {
        Get(_), Put(_), Delete, CompareAndSet(_, _), Append(_), Increment(_), Transfer(_), Compact,
        Members { voters, learners, gone }
    }
    raftbox::scenario::step::Survive { None, All, Torn, Last }
    raftbox::scenario::step::Syncs { One(_), Of(_) }
    raftbox::scenario::step::Target { Node(_), Leader, Crashed }
    raftbox::scenario::step::When { At(_), After(_), Then(_), Once(_) }
    raftbox::sim::engine::Call { Boot(_), Deliver(_, _), Wake, Request(_, _, _), Synced(_, _) }
    raftbox::sim::engine::Ended { Returned, Down, Trapped(_) }
    raftbox::sim::engine::Stop { Down, Forbidden(_) }
    raftbox::sim::scheduler::Action { Apply(_), Order(_) }
    raftbox::sim::scheduler::healed_majority::Fate { Left, Down, Paused, Deaf, Mute, Isolated }
    raftbox::sim::scheduler::queue::Item {
        Boot(_), Deliver(_, _, _), Lose(_, _), Synced(_, _, _), Wake(_, _, _), Ask(_, _), Retry(_, _, _),
        Timeout(_, _, _), Step(_, _), Heal, End, Release(_, _)
    }
    raftbox::sim::scheduler::script::Origin { Scenario, Chance, Intervention }
    raftbox::sim::world::State { Down, Up, Paused }
    raftbox::sim::world::injector::Injection {
        Crash(_, _), NoCrash(_), Mend(_), FailWrite(_), Misdirect(_, _), Full(_, _), Sites(_)
    }
    raftbox::tools::branch::Wrong { NoSuchBranch(_), Act(_), Name { name, why }, Stored(_, _) }
    raftbox::tools::conformance::Verdict { Passed, Violated(_), NotApplicable(_) }
    raftbox::tools::run_file::Body { Events, Causes, Plan }
    raftbox::tools::run_file::Broken {
        Foreign(_), Version(_), Plan { key, what }, Length(_, _, _), Guest, Event(_), Count { told, found }, Effect(_),
        Altered { from, to }
    }
    raftbox::tools::share_link::Broken {
        Empty, TooLong(_), Letter { letter, place }, Version(_), Damaged, Unknown(_), Unreleased, Module(_),
        Plan { key, what }
    }
    raftbox::tools::shrink::Failure { Nothing, Aborted(_) }
    raftbox_abi::boundary::Type { I32, I64 }
    raftbox_abi::client::Operation {
        Register, Get(_), Read(_, _), Put(_, _), Delete(_), CompareAndSet(_, _, _), Append(_, _), Increment(_, _),
        Members { voters, learners, gone }, Transfer(_), Compact
    }
    raftbox_abi::client::Outcome { Done, Session(_), Value(_), Swapped(_), Length(_), Number(_), Undefined }
    raftbox_abi::client::Reason { LogFull, Malformed, Stale, NoVoter, Members }
    raftbox_abi::client::Reply { Ok(_), Redirect(_), Refused(_), SessionExpired }
    raftbox_abi::note::Body {
        Recovered { term, vote, snapshot, last, prefix }, Role { role, term, leader }, HardState { term, vote },
        Append { index, term, kind, hash }, Truncate { from }, Durable { last }, Commit { index },
        Apply { index, term, command, result }, Config { index, voters, outgoing, learners },
        Snapshot { index, term, prefix, state }, Install { index, term, prefix, state },
        Read { client, operation, mode, index }, Lease { until }, Refused { peer, refusal },
        Property { kind, value, name }
    }
    raftbox_abi::note::EntryKind { Noop, Command, Config }
    raftbox_abi::note::PropertyKind { Always, Sometimes, Reachable, Unreachable }
    raftbox_abi::note::ReadMode { Log, Index, Lease, Local }
    raftbox_abi::note::Refusal {
        VoteStaleTerm { mine, theirs }, VoteTaken { term, by }, VoteOlderLog { mine, theirs },
        VoteLeaderAlive { leader, heard, minimum }, VotePromised { left }, AppendStaleTerm { mine, theirs },
        AppendGap { previous, last }, AppendMismatch { previous, mine, theirs }, NotLeader { hint },
        LogFull { bytes, bound }, Uncommitted { bytes, bound }, ChangeUnderWay { index, commit },
        NothingCommitted { term, commit }, LearnerBehind { learner, matched, needed }, NoVoters, NotSimple { changed },
        Joint, NotJoint, LeadQuorumSilent { heard, voters, within }, Transferring { to }, NoVoter { node },
        LeadDiskStalled { stalled, bound }
    }
    raftbox_abi::note::Role { Follower, PreCandidate, Candidate, Leader, Learner }
}

literals! {
    raftbox::check::Contradiction { culprit, instead, conflict, seen }
    raftbox::check::Expected { healed, within, core, agree, acted, auditor, keys }
    raftbox::check::Violation { event, at, what }
    raftbox::check::assumptions::Assumption { needs, steps, faults, properties, counts }
    raftbox::check::history::History { operations, empty_is_absent }
    raftbox::check::history::Operation { process, key, call, asked, answered }
    raftbox::check::history::edn::Mistake { line, what }
    raftbox::check::history::linearizability::Counterexample { culprit, conflict, seen, instead }
    raftbox::check::history::linearizability::Options { by_key, memory }
    raftbox::check::history::linearizability::Report { verdict, parts, configurations, bytes }
    raftbox::check::programs::Failure { program, event, what }
    raftbox::check::programs::Judged { verdict, operations, failed, contradiction }
    raftbox::cli::Environment { width, cache, checkout, progress }
    raftbox::event::Alteration { offset, xor }
    raftbox::event::MessageName { from, to, n }
    raftbox::event::Survivor { operation, sector, count }
    raftbox::event::codec::Malformed { offset, what }
    raftbox::event::draw::Range { low, high }
    raftbox::event::draw::Ratio { times, of }
    raftbox::event::trace::Difference { event, first, second }
    raftbox::event::trace::Digest { 0 }
    raftbox::event::units::Size { 0 }
    raftbox::event::units::Span { 0 }
    raftbox::event::units::Spans { low, high }
    raftbox::explain::account::Account { story, verdicts, history, contradiction }
    raftbox::explain::account::Printed { process, asked, answered, words, answer }
    raftbox::explain::event_lines::Line { at, who, mark, what, detail, tone }
    raftbox::explain::timeline::Entry { event, at, mark, tone, text }
    raftbox::explain::timeline::Tally { acknowledged, failed, unknown }
    raftbox::explain::view::EventRef { event, at }
    raftbox::explain::view::Seen { observed, moot }
    raftbox::explain::view::band::Band { fault, from, until }
    raftbox::explain::view::causality::Cone { past, future }
    raftbox::explain::view::client::Answer { moment, words, good }
    raftbox::explain::view::client::Attempt { number, to, asked, answers, timeout }
    raftbox::explain::view::client::Operation { client, number, words, asked, attempts, reads, ended }
    raftbox::explain::view::client::Read { moment, node, mode, index }
    raftbox::explain::view::diagram::Diagram { lanes, marks, lines, bands, operations, left_out }
    raftbox::explain::view::diagram::Line { message, sent, ends, what }
    raftbox::explain::view::diagram::Mark { lane, moment, mark, what, tone, weighty }
    raftbox::explain::view::diagram::Window { from, to, most, clients }
    raftbox::explain::view::diff::Row { of, field, before, after }
    raftbox::explain::view::entry::Cell { index, term, durable, committed, applied, differs }
    raftbox::explain::view::entry::Commit { index, node, moment }
    raftbox::explain::view::entry::Entry { kind, hash, first, differs }
    raftbox::explain::view::entry::Request { client, number, asked, body, entry }
    raftbox::explain::view::film::Caption { from, told }
    raftbox::explain::view::film::Film { pace, script, captions }
    raftbox::explain::view::film::beat::Beat { moment, node, what }
    raftbox::explain::view::film::pace::Claim { from, until, lasts }
    raftbox::explain::view::film::script::Script { told, claims, calm }
    raftbox::explain::view::film::script::Told { moment, text, more, because, mark, weight, kind, subject }
    raftbox::explain::view::film::subject::Evidence { promised, operation }
    raftbox::explain::view::film::subject::Subject { label, index, term, operation }
    raftbox::explain::view::marker::Tick { moment, text }
    raftbox::explain::view::message::Fate { moment, what, keep }
    raftbox::explain::view::message::Message { name, operation, bytes, words, grants, sent, fates }
    raftbox::explain::view::node::Alarm { number, set, at, rings }
    raftbox::explain::view::node::Changed { role, log, commit }
    raftbox::explain::view::node::Members { index, voters, outgoing, learners }
    raftbox::explain::view::node::Node {
        noted, clock, alarm, unsynced, syncs, members, lease, machine, changed, program
    }
    raftbox::explain::view::node::PendingSync { number, asked }
    raftbox::explain::view::picture::Client { id, node, moved, waits, words }
    raftbox::explain::view::picture::Entry { index, term, text, copies }
    raftbox::explain::view::picture::Flight {
        name, from, to, shape, text, grants, term, flies, sent, ends, lost, again, more, overtaken, words
    }
    raftbox::explain::view::picture::Node {
        id, state, status, role, member, term, votes, timer, log, changed, note, more, vote, last, durable, commit,
        applied, ppm
    }
    raftbox::explain::view::picture::Picture { programs, events, at, first, nodes, clients, sides, cuts, flights }
    raftbox::explain::view::program::Program { exited, printed }
    raftbox::explain::view::replication::Progress { mode, leader, term, follower, matched, next }
    raftbox::explain::view::sentence::Scene { tables, before, seen }
    raftbox::explain::view::why::Why { headline, rows, rule }
    raftbox::explain::view::why::rule::Rule { text, section }
    raftbox::observe::Observed { index, at, event, note }
    raftbox::observe::logs::Reported { node, meaning, server, is_new, is_only }
    raftbox::observe::logs::Server { role, term, leader, vote, commit }
    raftbox::observe::nodes::Node {
        state, role, term, leader, hard, log, durable, commit, applied, boots, crashes, backup
    }
    raftbox::observe::unsynced::Fate { saved, torn, lost }
    raftbox::scenario::Clients { count, think, timeout, attempts, operations, keys, value, mix, reads, simple }
    raftbox::scenario::ClockFaults { every, jump, drift }
    raftbox::scenario::Clocks { ahead, drift }
    raftbox::scenario::Crashes { every, lasts, within_turn, again }
    raftbox::scenario::Declaration { survives, draw }
    raftbox::scenario::Disk { sync, survive, node }
    raftbox::scenario::Faults {
        from, until, once, swarm, core, budget, without, crash, pause, partition, one_way, clock, deaf, mute, flap,
        jam, clog, swizzle, slow, stall, sync_fails, write_fails, full, rot, misdirect, lie, wipe, swap, sites,
        transfer, members, replace, compact, burst
    }
    raftbox::scenario::Flaps { every, lasts, period }
    raftbox::scenario::LinkLatency { from, to, latency }
    raftbox::scenario::Mistake { file, place, what }
    raftbox::scenario::Network {
        latency, link, loss, duplicate, reorder, reorder_delay, late, late_delay, corrupt, spike, spike_delay,
        bandwidth, queue
    }
    raftbox::scenario::NodeDisk { node, sync, survive }
    raftbox::scenario::Partitions { every, lasts, groups }
    raftbox::scenario::Program {
        go, go_test, wasm, rust, flags, args, env, files, log, without, count, protocol, port, servers, read, write,
        cas, workers, keys, timeout, other, nodes, boot
    }
    raftbox::scenario::Rare { every }
    raftbox::scenario::Recurring { every, lasts }
    raftbox::scenario::Scenario {
        name, about, profile, nodes, voters, duration, settle, arena, node, draw, guest, version, program, client,
        network, disk, clock, clients, faults, step, expect, variant
    }
    raftbox::scenario::Sites { active, fires }
    raftbox::scenario::Slows { every, lasts, by }
    raftbox::scenario::Variant { name, whole, about }
    raftbox::scenario::Version { nodes, boot, set, guest }
    raftbox::scenario::expectation::Expect { violates, facts, no_op }
    raftbox::scenario::expectation::Expectation { what, is }
    raftbox::scenario::judgement::Broken { property, event, what }
    raftbox::scenario::lesson::Goal { what, variant, violates, fact, by }
    raftbox::scenario::lesson::Lesson { title, topic, about, why, watch, learnt, read, step, question, goal }
    raftbox::scenario::lesson::Question { ask, variant, options, told }
    raftbox::scenario::lesson::Shown { title, text, variant, from, until, asks, asked }
    raftbox::scenario::lesson::challenge::Challenge { title, bug, moves, hint, rule, section, goal }
    raftbox::scenario::plan::Header { abi, guests, plan }
    raftbox::scenario::plan::Plan { scenario, seed, interventions }
    raftbox::scenario::release::Release { version, guest }
    raftbox::scenario::release::Texts { scenarios, profiles, guests }
    raftbox::scenario::setup::Setup { seed, nodes, changes, clients, servers }
    raftbox::scenario::step::Ask { key, what, answer }
    raftbox::scenario::step::Jump { 0 }
    raftbox::scenario::step::Message { 0 }
    raftbox::scenario::step::Name { 0 }
    raftbox::scenario::step::Place { file, offset, xor }
    raftbox::scenario::step::Step { when, act }
    raftbox::scenario::step::Sync { node, boot, n }
    raftbox::sim::engine::Abort { 0 }
    raftbox::sim::engine::programs::Kind { program, settings }
    raftbox::sim::engine::wasmtime::Options { cache, watchdog }
    raftbox::sim::gate::Admitted {
        bytes, memory_bytes, globals, has_inspect, has_describe, has_initialize, imports, functions, code_bytes,
        changes, declaration
    }
    raftbox::sim::gate::Finding { place, what, remedy }
    raftbox::sim::gate::Global { name, kind }
    raftbox::sim::gate::Refusal { findings, total }
    raftbox::sim::gate::portable::Admitted { sha256, globals, has_inspect, has_describe, declaration, bytes }
    raftbox::sim::scheduler::script::Remark { origin, number, step, why }
    raftbox::sim::world::in_flight::Message { operation, bytes }
    raftbox::sim::world::injector::Sites { seed, active, fires }
    raftbox::sim::world::turn::LogLine { node, level, line }
    raftbox::tools::branch::Branch { name, parent, interventions, seen }
    raftbox::tools::branch::Fork { branch, event }
    raftbox::tools::campaign::Report { seeds, broken, tally }
    raftbox::tools::conformance::Case { group, name, scenario, seed }
    raftbox::tools::hunt::Difference { event, at, what }
    raftbox::tools::hunt::Hunt { seeds, shard, shards, jobs, stop }
    raftbox::tools::hunt::Outcome { seed, digest, events, broken, tally }
    raftbox::tools::hunt::causes::Cause { seed, first, seeds, later }
    raftbox::tools::hunt::ledger::Before { held, broke }
    raftbox::tools::hunt::ledger::Entry { run, seed, digest, broken }
    raftbox::tools::run_file::Head { raftbox_run, header, body, digest, events, bytes, checkpoints }
    raftbox::tools::run_file::PackedGuest { sha256, gzip }
    raftbox::tools::share_link::ShareLink { plan, guest, digest, cursor }
    raftbox::tools::share_link::Written { link, format }
    raftbox::tools::shrink::Shrunk { plan, property, what, before, runs }
    raftbox_abi::Boot { version, node, voters, learners, settings }
    raftbox_abi::Note { group, body }
    raftbox_abi::boundary::Function { name, parameters, result }
    raftbox_abi::client::Attempt { operation, attempt }
    raftbox_abi::client::Request { session, sequence, operation }
    raftbox_abi::codec::Reader { 0 }
    raftbox_abi::store::Store { values, sessions }
}
