//! The functions of each release: their names, and how many arguments each takes. The main functions have their types too.
//! Functions with type parameters are in [`program`](super::program), and variants and most fields in [`closed`](super::closed).
//!
//! The lists come from the JSON that rustdoc writes for a release.

#![allow(clippy::no_effect_underscore_binding, reason = "they are named, and that is the test")]

use raftbox::check::history::linearizability::{self, Initial, Report, check_from};
use raftbox::check::history::{History, edn};
use raftbox::check::{Checkers, Verdict};
use raftbox::event::trace::{Digest, Trace};
use raftbox::scenario::plan::{Header, Plan, sha256};
use raftbox::scenario::{Mistake, Scenario};
use raftbox::sim::engine::Abort;
use raftbox::sim::engine::wasmtime::{Compiled, Options};
use raftbox::sim::gate::{self, Admitted, Refusal};
use raftbox::tools::hunt::ledger::Before;
use raftbox::tools::run_file::{self, PackedGuest, RunFile};
use raftbox::tools::share_link::{self, ShareLink};

/// Names functions of types and modules.
macro_rules! functions {
    ($($($owner:ident)::+ { $($function:ident($($argument:tt)*))* })*) => {$(
        const _: () = {
            use $($owner)::+ as Owner;
            $(let _ = Owner::$function as fn($($argument)*) -> _;)*
        };
    )*};
}

/// Names the public fields of structs that also have private ones.
macro_rules! fields {
    ($($($owner:ident)::+ { $($field:tt),* })*) => {$(
        const _: () = {
            use $($owner)::+ as Owner;
            let _ = |Owner { $($field: _,)* .. }| ();
        };
    )*};
}

/// The main functions, with their types.
const _: () = {
    let _: fn(&str, &str, Option<&str>) -> Result<Scenario, Mistake> = Scenario::read;
    let _: fn(&str, Option<&str>) -> Result<Scenario, Mistake> = Scenario::built_in;
    let _: fn(Plan, String) -> Header = Header::new;
    let _: fn(Plan, Vec<String>) -> Header = Header::by;
    let _: fn(&Header) -> Vec<u8> = Header::bytes;
    let _: fn(&[u8]) -> String = sha256;
    let _: fn(&[u8], Option<u64>) -> Result<Admitted, Refusal> = gate::admit;
    let _: fn(Vec<Admitted>, &Options) -> Result<Compiled, Abort> = Compiled::new;
    let _: fn(&Trace) -> Digest = Trace::digest;
    let _: fn(&Checkers) -> Vec<(&'static str, Verdict)> = Checkers::verdicts;
    let _: fn(Header, &Trace) -> RunFile = RunFile::of;
    let _: fn(RunFile, Vec<PackedGuest>) -> RunFile = RunFile::with_guests;
    let _: fn(&RunFile) -> Vec<u8> = RunFile::write;
    let _: fn(&[u8]) -> Result<RunFile, run_file::Broken> = RunFile::read;
    let _: fn(Plan, &str) -> ShareLink = ShareLink::new;
    let _: fn(ShareLink, Digest) -> ShareLink = ShareLink::with_digest;
    let _: fn(&ShareLink) -> String = ShareLink::encode;
    let _: fn(&str) -> Result<ShareLink, share_link::Broken> = ShareLink::decode;
    let _: fn(&str) -> Result<edn::Recorded, edn::Mistake> = edn::parse;
    let _: fn(&History, &Initial, linearizability::Options) -> Report = check_from;
    let _: fn(&str, &Header) -> Result<Before, usize> = Before::read;
};

functions! {
    raftbox::check { claim(_) }
    raftbox::check::Checkers {
        new(_,_) expecting(_,_) finish(_) observe(_,_) verdicts(_) contradiction(_) recorder(_) first_violation(_)
    }
    raftbox::check::Verdict { is_violated(_) inconclusive(_) }
    raftbox::check::history { shown(_) by_key(_) }
    raftbox::check::history::edn { is_written_by_raftbox(_) value(_) parse(_) }
    raftbox::check::history::edn::Recorded { place(_,_) is_ours(_) ignored(_) }
    raftbox::check::history::linearizability { check(_,_) check_from(_,_,_) }
    raftbox::check::history::recorder::Recorder { observe(_,_,_,_) time(_,_) history(_) }
    raftbox::cli { interrupt() }
    raftbox::cli::Environment { of_this_process() }
    raftbox::cli::serve::Server { listen(_,_) address(_) url(_) serve(_) stop(_) }
    raftbox::cli::serve::Site { new(_,_) }
    raftbox::event { sectors_of(_,_) }
    raftbox::event::Decision { words(_) }
    raftbox::event::DiskFault { mends(_) words(_) }
    raftbox::event::Event { node(_) }
    raftbox::event::Moot { words(_) }
    raftbox::event::clock::Clock { ppm(_) local(_,_) set(_,_,_,_) rings(_,_,_) }
    raftbox::event::codec::Decoder { new(_,_) at(_) place(_) next_is_cause(_) next_is_moot(_) }
    raftbox::event::codec::Encoder { bytes(_) effects(_) ends(_) clear(_) cause(_,_,_) effect(_,_) }
    raftbox::event::text { seconds(_) }
    raftbox::event::trace::Trace {
        new(_,_) append(_,_,_) identity(_) digest(_) checkpoints(_) events(_) at(_) keep(_) kept_bytes(_) segments(_)
        since(_,_) iter(_)
    }
    raftbox::event::units { seconds(_) }
    raftbox::event::units::Range { exactly(_) }
    raftbox::event::units::Ratio { is_never(_) reduced(_) }
    raftbox::event::units::Size { is_zero(_) }
    raftbox::event::units::Spans { micros(_,_) is_zero(_) range(_) }
    raftbox::explain::event_lines {
        clock(_,_) milliseconds(_) operation(_) printable(_) read_mode(_) reply(_) role(_,_,_,_) refusal(_,_,_)
    }
    raftbox::explain::timeline { dropped(_,_,_) with_violations(_,_,_,_) }
    raftbox::explain::timeline::Timeline { new(_) observe(_,_) finish(_) take(_) nodes(_) tally(_) }
    raftbox::explain::view { lane(_) }
    raftbox::explain::view::Seen { moment(_) }
    raftbox::explain::view::band::Bands { all(_) at(_,_) between(_,_,_) }
    raftbox::explain::view::band::Fault { name(_) node(_) }
    raftbox::explain::view::causality::Arrivals { cone(_,_,_) }
    raftbox::explain::view::causality::Cone { is_past(_,_,_) is_future(_,_,_) }
    raftbox::explain::view::client::Operation { outcome(_,_) attempts(_,_) }
    raftbox::explain::view::client::Operations { clients(_) get(_,_,_) current(_,_,_) between(_,_,_,_) }
    raftbox::explain::view::diagram::Marks { between(_,_,_) }
    raftbox::explain::view::diff { diff(_,_) node_fields(_) }
    raftbox::explain::view::entry::Entries {
        request(_,_) get(_,_,_) words(_,_,_) label(_,_,_) asked(_,_,_) newest(_,_,_) commits(_) committed(_,_)
    }
    raftbox::explain::view::entry::Request { label(_) }
    raftbox::explain::view::film::Film { new(_,_,_) caption(_,_) opening(_) }
    raftbox::explain::view::film::beat::Beats { all(_) of(_,_) }
    raftbox::explain::view::film::pace::Pace { new(_,_) fixed(_,_) knots(_) length(_) film(_,_) run(_,_) }
    raftbox::explain::view::film::reel::Reel { new(_,_,_) }
    raftbox::explain::view::film::script { upper(_) }
    raftbox::explain::view::film::script::Script { new(_,_) }
    raftbox::explain::view::frame::View {
        new(_) at(_) node(_,_) nodes(_) leader(_) voters(_,_) is_up(_,_) is_paused(_,_) cells(_,_,_,_) observe(_,_,_)
    }
    raftbox::explain::view::label { label(_) }
    raftbox::explain::view::machine::Machine { values(_) lost(_) sessions(_) }
    raftbox::explain::view::marker::Kind { word(_) }
    raftbox::explain::view::marker::Ticks { of(_,_) next(_,_,_) previous(_,_,_) }
    raftbox::explain::view::message::Message {
        kind(_) fields(_) number(_,_) shape(_) next(_,_) has_arrived(_,_) is_held(_,_) progress(_,_,_)
    }
    raftbox::explain::view::message::Messages {
        all(_) get(_,_) is_overtaken(_,_,_) confirms(_,_) granted(_,_,_,_,_) sent_by(_,_) sent_between(_,_,_)
    }
    raftbox::explain::view::node::Alarm { left(_,_) }
    raftbox::explain::view::node::Node { offset(_,_) vote(_) }
    raftbox::explain::view::picture { outcome_words(_) }
    raftbox::explain::view::picture::Flight { told(_) }
    raftbox::explain::view::picture::Node { leads(_) word(_) }
    raftbox::explain::view::picture::Picture { new(_,_,_) }
    raftbox::explain::view::recording::Recording {
        new(_) finish(_) judge(_,_) events(_) at(_) tables(_) story(_) bytes(_) iter(_,_) event(_,_) event_at(_,_)
        events_at(_,_) start(_) last(_) view(_,_) before(_,_) seek(_,_,_) sentence(_,_) sentences(_,_,_) why(_,_)
        why_committed(_,_,_) cone(_,_) diagram(_,_) parts_from(_,_)
    }
    raftbox::explain::view::replication::Replications { at(_,_) }
    raftbox::explain::view::sentence::Scene { sentence(_) }
    raftbox::explain::view::tables::Tables { moot(_,_) refusal(_,_,_,_) }
    raftbox::explain::view::why { of(_) }
    raftbox::explain::view::why::commit { of(_,_,_) }
    raftbox::observe::links::Cuts { set(_,_,_,_) is_empty(_) is_cut(_,_,_) iter(_) groups(_) sides(_) }
    raftbox::observe::nodes::Log { first(_) last(_) term(_,_) first_of(_,_) }
    raftbox::observe::nodes::Node { vote(_) observe(_,_) }
    raftbox::observe::nodes::Nodes { new(_) get(_,_) iter(_) observe(_,_) }
    raftbox::observe::nodes::State { word(_) is_up(_) }
    raftbox::observe::unsynced::Unsynced { observe(_,_) synced(_) bytes(_) operations(_) words(_) after(_,_) }
    raftbox::scenario { text_of(_) parted(_) variants(_,_) }
    raftbox::scenario::Scenario {
        built_in(_,_) guests(_) guest_of(_,_) settings(_,_) read(_,_,_) read_variant(_,_,_,_) read_seeded(_,_,_,_)
        check(_) check_steps(_,_,_)
    }
    raftbox::scenario::Setting { value(_) }
    raftbox::scenario::expectation::Expect { ask(_,_,_) }
    raftbox::scenario::expectation::Expectation { is_met(_) }
    raftbox::scenario::fact::Fact { ask(_,_) check(_,_,_) }
    raftbox::scenario::fact::Facts { new(_) observe(_,_) value(_,_) }
    raftbox::scenario::judgement { broken(_,_,_,_) }
    raftbox::scenario::lesson::Goal { scenario(_,_) }
    raftbox::scenario::lesson::Lesson { built_in(_) variant(_,_) scenario(_,_,_) }
    raftbox::scenario::lesson::Question { scenario(_,_) answer(_,_) }
    raftbox::scenario::lesson::challenge::Challenge { built_in(_) scenario(_) }
    raftbox::scenario::plan { sha256(_) }
    raftbox::scenario::plan::Header { new(_,_) by(_,_) bytes(_) bytes_of_format_1(_) clients(_) setup(_) }
    raftbox::scenario::release { with_guest(_) of(_) guest(_) }
    raftbox::scenario::release::Release { texts(_) version_of(_,_) guest(_,_) }
    raftbox::scenario::release::Texts { current(_) }
    raftbox::scenario::release::archive { unpack(_) }
    raftbox::scenario::release::gzip { pack(_) unpack(_,_) }
    raftbox::scenario::step::Ask { new(_,_) }
    raftbox::scenario::step::Step { sentence(_) }
    raftbox::sim::draw { key(_,_,_) }
    raftbox::sim::draw::Draw { new(_,_,_) number(_) below(_,_) within(_,_) happens(_,_) }
    raftbox::sim::engine::wasmtime::Compiled { new(_,_) }
    raftbox::sim::gate { admit(_,_) resize(_,_) }
    raftbox::sim::gate::portable::Admitted { of(_,_) write(_) read(_) }
    raftbox::sim::scheduler::Scheduler {
        new(_) of_0_1_0(_) pop(_,_) remarks(_) expectations(_) facts(_) observe(_,_)
    }
    raftbox::sim::scheduler::disk::Unsynced {
        observe(_,_) synced(_,_) answered(_) boots(_) provable(_) chosen(_,_) survivors(_,_,_,_,_)
    }
    raftbox::sim::scheduler::fault_schedule { draw(_,_) count(_) }
    raftbox::sim::scheduler::healed_majority { damaged(_,_) members_change(_) core(_) fate(_,_) }
    raftbox::sim::scheduler::network::Network {
        new(_,_,_,_) is_up(_,_,_) sent(_,_,_) set(_,_,_,_) cuts(_) endpoints(_) send(_,_,_,_,_)
    }
    raftbox::sim::scheduler::queue::Due { moved(_,_) }
    raftbox::sim::scheduler::queue::Item { message(_) }
    raftbox::sim::scheduler::queue::Queue { new(_) due(_,_,_) push(_,_,_) defer(_,_,_) first(_) pop(_) iter(_) }
    raftbox::sim::scheduler::script::Origin { word(_) }
    raftbox::sim::scheduler::swarm { mix(_,_) told(_,_) }
    raftbox::sim::scheduler::workload::Workload {
        new(_,_,_) counts_as_0_1_0(_) start(_,_) leader(_) stop(_) is_idle(_) want(_,_,_,_,_) ask_now(_,_)
        step_of(_,_) unasked(_) audit(_,_,_) is_audited(_) ask(_,_,_) retry(_,_,_,_) timeout(_,_,_,_)
        observe_request(_,_,_,_,_,_) observe_timeout(_,_,_,_,_) observe_reply(_,_,_,_,_,_)
    }
    raftbox::sim::simulation::Record { new(_,_) }
    raftbox::sim::world::disk::Disk {
        rot(_,_,_,_) wipe(_) set_lies(_,_) len(_,_) read(_,_,_,_) write(_,_,_,_) truncate(_,_,_) sync(_,_)
        synced(_,_,_) recover(_,_)
    }
    raftbox::sim::world::in_flight::InFlight { post(_,_,_,_,_) take(_,_,_) recycle(_,_) count(_) }
    raftbox::sim::world::in_flight::Message { alter(_,_) }
    raftbox::sim::world::injector::Injector { order(_,_) is_idle(_) crashes(_,_,_) chance(_,_,_) operation(_,_,_) }
    raftbox::sim::world::turn::NodeContext { new(_,_) start(_,_) }
    raftbox::sim::world::turn::Turn { new(_) begin(_,_,_) end(_) }
    raftbox::tools::branch::Tree {
        new(_) iter(_) branch(_,_) plan(_,_) see(_,_,_) act(_,_,_,_,_) act_at(_,_,_,_,_) remove(_,_) rename(_,_,_)
    }
    raftbox::tools::hunt { cores() }
    raftbox::tools::hunt::Hunt { count(_) each(_) }
    raftbox::tools::hunt::Outcome { is_well(_) }
    raftbox::tools::hunt::ledger { name(_) read(_,_) }
    raftbox::tools::hunt::ledger::Before { read(_,_) named(_,_) }
    raftbox::tools::hunt::ledger::Entry { of(_,_) line(_) }
    raftbox::tools::hunt::tally::Tally { of(_) observe(_,_) merge(_,_) never(_) }
    raftbox::tools::run_file::PackedGuest { new(_) unpack(_) }
    raftbox::tools::run_file::RunFile {
        of(_,_) with_guests(_,_) guests(_) identity(_) write(_) read(_) events(_) body(_) checkpoints(_)
    }
    raftbox::tools::share_link::ShareLink { new(_,_) with_digest(_,_) is_of(_,_) is_by(_,_) encode(_) decode(_) }
    raftbox::tools::share_link::Written { identity(_,_) encode(_) decode(_) }
    raftbox::tools::shrink { told(_,_) materialized(_) }
    raftbox::tools::shrink::Shrunk { len(_) makes_up(_) is_empty(_) }
    raftbox_abi { hash(_) chain(_,_,_,_) }
    raftbox_abi::boot::Boot { encode(_) decode(_) settings(_) setting(_,_) }
    raftbox_abi::client::Attempt { pack(_) unpack(_) }
    raftbox_abi::client::Outcome { encode(_,_) decode(_) }
    raftbox_abi::client::Reply { encode(_,_) decode(_) }
    raftbox_abi::client::Request { encode(_,_) decode(_) }
    raftbox_abi::codec::Reader { take(_,_) u8(_) u32(_) u64(_) bytes(_) ids(_) }
    raftbox_abi::note::EntryKind { word(_) }
    raftbox_abi::note::Note { encode(_,_) decode(_,_) }
    raftbox_abi::note::PropertyKind { word(_) }
    raftbox_abi::note::ReadMode { word(_) }
    raftbox_abi::note::Role { word(_) }
}

// Since 0.1.2.
functions! {
    raftbox::check::programs { is_entry(_) }
    raftbox::cli { signal(_) wrap_rustc() }
    raftbox::event { one_line(_) printable(_) }
    raftbox::event::datagram { describe(_) }
    raftbox::event::draw { key(_,_,_) }
    raftbox::explain::event_lines { level(_) log_line(_,_,_) seconds(_) }
    raftbox::explain::view::program { line(_,_) }
    raftbox::scenario::builds { is_module(_) }
    raftbox::scenario::swarm { mix(_,_) told(_,_) }
    raftbox::sim::engine::programs { address(_) }
    raftbox::sim::gate { declaration(_) fits_browser(_) }
    raftbox::sim::gate::budget { exceeded(_) }
    raftbox::tools::conformance { cases(_) scenario(_,_) text_of(_) }
    raftbox::tools::share_link { recorded(_) }
    raftbox::tools::shrink { shrunk_header(_,_) }
    raftbox::check::Checkers { of_programs(_,_) programs(_) assuming(_,_,_) naming(_,_) have_settled(_) asking_all(_) }
    raftbox::check::history::edn::Recorded { line(_,_) failed(_) }
    raftbox::check::needs::NoteKinds { observe(_,_) has(_,_) lacks(_,_) lacking(_) }
    raftbox::check::programs::Programs {
        new(_,_,_) observe(_,_) finish(_) failures(_) entries(_) verdicts(_) elections(_) liveness(_) end(_) judged(_)
    }
    raftbox::cli::Signal { code(_) }
    raftbox::event::Connection { words(_,_,_) }
    raftbox::event::Decoder { new(_,_) at(_) place(_) next_is_cause(_) next_is_moot(_) }
    raftbox::event::Encoder { bytes(_) effects(_) ends(_) event(_,_) clear(_) cause(_,_,_) effect(_,_) }
    raftbox::event::Endpoint { parse(_) of_node(_) program(_) }
    raftbox::event::draw::Draw { new(_,_,_) number(_) below(_,_) within(_,_) happens(_,_) }
    raftbox::event::draw::Range { exactly(_) }
    raftbox::event::draw::Ratio { is_never(_) reduced(_) }
    raftbox::explain::account::Account { write(_) read(_) }
    raftbox::explain::event_lines::Line { logged(_,_,_,_) }
    raftbox::explain::timeline::Timeline { log(_,_,_,_) hidden_lines(_) }
    raftbox::explain::view::Recording {
        new(_) finish(_) judge(_,_) add_account(_,_) events(_) at(_) tables(_) story(_) bytes(_) iter(_,_) event(_,_)
        event_at(_,_) events_at(_,_) start(_) last(_) view(_,_) before(_,_) seek(_,_,_) sentence(_,_) sentences(_,_,_)
        why(_,_) why_committed(_,_,_) cone(_,_) diagram(_,_) parts_from(_,_)
    }
    raftbox::explain::view::Tables { moot(_,_) refusal(_,_,_,_) }
    raftbox::explain::view::View {
        new(_) at(_) node(_,_) nodes(_) shown(_) leader(_) voters(_,_) newest_members(_) newest_voters(_) is_up(_,_)
        is_paused(_,_) cells(_,_,_,_) observe(_,_,_)
    }
    raftbox::explain::view::entry::Entries { request_of(_,_,_) }
    raftbox::explain::view::film::Film { said(_,_,_,_,_) }
    raftbox::explain::view::film::subject::Evidence { of(_,_) fate(_,_,_) promised_in(_,_) }
    raftbox::explain::view::film::subject::Subject { copies(_,_,_) }
    raftbox::explain::view::program::Program { end(_) }
    raftbox::explain::view::program::Programs { fields(_,_,_) printed(_) clients(_,_) }
    raftbox::observe::builds::Builds { new(_) beside(_,_,_) clauses(_) }
    raftbox::observe::logs::Logs { new(_,_) has_leader_rule(_) has_leader(_) observe(_,_) }
    raftbox::observe::nodes::Log { requested(_,_) nth_requested(_,_) }
    raftbox::observe::unsynced::Fate { words(_) }
    raftbox::observe::unsynced::Unsynced {
        has_backup(_) is_backed_up(_) boot(_) awaits(_,_,_) provable(_) failing(_) fate(_,_) loses_confirmed(_,_)
    }
    raftbox::scenario::Declaration { read(_) }
    raftbox::scenario::Disk { of(_,_) }
    raftbox::scenario::Faults { has(_,_) switch_off(_,_) }
    raftbox::scenario::Program { sources(_) }
    raftbox::scenario::Scenario {
        modules(_) guests_of(_,_) builds(_) fit_guest(_,_) has_programs(_) client_programs(_) programs(_)
        programs_of(_,_) logs(_) locate_programs(_,_) place_programs(_,_) set_schedule(_,_,_)
    }
    raftbox::scenario::expectation::Expectation { is_applicable(_) }
    raftbox::scenario::fact::Fact { actual(_,_) }
    raftbox::scenario::fact::Facts { counting_only_requested(_,_) }
    raftbox::scenario::plan::Header { format_of(_,_) bytes_of_format_2(_) }
    raftbox::scenario::plan::Plan { program_checks(_) }
    raftbox::scenario::release::Release { guests_of(_,_) }
    raftbox::sim::engine::programs::Programs { new(_) }
    raftbox::sim::gate::Admitted { metered(_) }
    raftbox::sim::scheduler::Scheduler { has_audited(_) set_settled(_,_) of_0_1_1(_) awaited_quantities(_) }
    raftbox::sim::scheduler::network::Network { delivers_until(_,_,_,_) }
    raftbox::sim::scheduler::script::Remark { is_ignored(_) }
    raftbox::sim::scheduler::workload::Workload { audited(_) }
    raftbox::sim::simulation::Record { trap(_) verdicts(_) }
    raftbox::sim::world::disk::Disk { unsynced(_) fate(_) copy(_) replace(_,_) provide(_,_,_) sync_file(_,_) }
    raftbox::tools::hunt::causes::Causes { add(_,_,_) sorted(_) }
    raftbox::tools::hunt::tally::Tally { finish(_,_) never_happened(_) }
    raftbox_abi::Boot { encode(_) decode(_) settings(_) setting(_,_) }
    raftbox_abi::Note { encode(_,_) decode(_,_) }
    raftbox_abi::client::Reply { to_bytes(_) }
    raftbox_abi::store::Store { apply(_,_,_) read(_,_) }
}

fields! {
    raftbox::check::history::edn::Recorded { history }
    raftbox::check::needs::Need { note, properties }
    raftbox::explain::view::Tables {
        messages, operations, entries, bands, ticks, arrivals, replications, marks, beats, programs, has_bugs
    }
    raftbox::explain::view::View { after, cuts, mail, commit }
    raftbox::observe::unsynced::Unsynced { lies }
    raftbox::sim::scheduler::queue::Due { at, item }
    raftbox::sim::simulation::Record { trace, checkers, log }
    raftbox::sim::world::turn::NodeContext {
        node, boot, calls, disk, backup, stream, alarms, alarm_set, steady, has_exited
    }
    raftbox::sim::world::turn::Turn { step, mail, decider, log }
    raftbox::tools::hunt::tally::Tally { drawn, befell, reached, notes, properties, runs, ignored }
    raftbox::tools::run_file::RunFile { head }
}
