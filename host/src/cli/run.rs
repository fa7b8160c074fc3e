//! `run`: runs a scenario, prints the results, and writes the requested files.

use super::findings::Patient;
use super::guest::Guests;
use super::paint::{self, FAINT};
use super::plan::{self, Opened, Source, reproduce};
use super::programs::Options;
use super::replay::{Parting, SAME, compared_with_link};
use super::report::Report;
use super::seeds::Execution;
use super::watch::Watch;
use super::{CliError, Environment, Format, Run, Show, cluster, code, files, html, refuses_settings, site, wrong};
use crate::check::history::edn;
use crate::event::trace::Keep;
use crate::scenario::plan::Header;
use crate::sim::simulation::Record;
use crate::tools::hunt::settings::refused;
use crate::tools::run_file::RunFile;
use crate::tools::share_link::Broken;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::rc::Rc;

/// Runs a scenario.
pub(super) fn run(args: &Run, environment: &Environment, out: &mut dyn Write) -> Result<u8, CliError> {
    let source = Source::of(args)?;
    if let Some(module) = source.plan.scenario.modules().next().filter(|_| args.share) {
        return Err(wrong(format!("--share: {}", Broken::Module(module.into()))));
    }
    let files = Files::prepare(args.out.as_deref(), args.history.as_deref(), args.html.as_deref(), environment)?;
    // A reader that stops early, or a full disk, must not prevent the files.
    let out = &mut Patient::new(out).unless(!files.is_wanted());
    let guests = source.guests(args, environment)?;
    let engine = guests.engine(source.plan.scenario.arena.0, environment)?;
    let header = Header::by(source.plan.clone(), guests.sha256());
    // With --current, the run is not the run of the link.
    let recorded = source.link.as_ref().filter(|_| !args.current);
    let identity = recorded.map_or_else(|| header.bytes(), |written| written.identity(&header));
    let keep = match (&args.out, args.causes_only) {
        (Some(_), true) => Keep::Causes,
        (Some(_), false) if !args.plan_only => Keep::All,
        _ if args.current => Keep::All,
        _ => Keep::Nothing,
    };
    if let Some(reason) = refused(Rc::clone(&engine), &header)? {
        return Err(refuses_settings(&reason));
    }
    let mut watch = Watch::new(&header, &args.show, environment, out).with_own_guest(guests.has_own());
    watch.title(&header)?;
    let (record, turns) = watch.live(Rc::clone(&engine), (&header, &identity), keep)?;
    let seen = watch.end(&record)?;
    let report = seen.report(&header, &record, turns);
    let opened = source.link.as_ref().map(|link| Opened::of(link, &header, report.digest, args.current));
    let code = report.code(opened.as_ref().is_none_or(Opened::is_well));
    let difference = match source.link.as_ref().filter(|_| args.current) {
        Some(written) => compared_with_link(written, &record, &*engine, environment)?,
        None => None,
    };
    let shared = args.share.then(|| plan::share(&header, report.digest, recorded));
    let written = files.write(&header, &record, &guests);
    if args.show.format == Format::Json {
        let mut json = report.json();
        json.insert("reproduce".into(), reproduce(args, header.plan.seed).into());
        json.extend(shared.map(|link| ("link".into(), link.into())));
        if let Some(opened) = opened {
            json.insert("opened".into(), opened.json());
            json.insert("first_difference".into(), difference.as_ref().map(Parting::json).into());
            json.insert("ok".into(), (code == code::WELL).into());
        }
        seen.write_json(&json.into(), out)?;
    } else {
        let show = &args.show;
        tell(&report, show, environment, out)?;
        plan::warn(&header.plan.scenario, &args.what, environment, out)?;
        writeln!(out, "{FAINT}digest      {FAINT:#}{}", report.digest)?;
        if let (Some(file), Ok(Some(bytes))) = (&args.out, &written) {
            let bytes = paint::grouped(*bytes);
            writeln!(out, "{FAINT}saved       {FAINT:#}{bytes} bytes in {}", file.display())?;
        }
        if let Some(opened) = opened {
            opened.tell(out)?;
        }
        match difference {
            Some(difference) => difference.tell(["shared", "now"], environment, out)?,
            None if args.current => writeln!(out, "{SAME}")?,
            None => {}
        }
        writeln!(out, "{FAINT}reproduce   {FAINT:#}{}", reproduce(args, header.plan.seed))?;
        if let Some(link) = shared {
            writeln!(out, "{FAINT}link        {FAINT:#}{link}")?;
        }
    }
    files::all_written([written.map(drop), out.finish()])?;
    Ok(code)
}

/// Returns the arguments of `raftbox cluster` for the same run.
pub(super) fn of_programs(args: &Run) -> Result<cluster::Args, CliError> {
    let flags = plan::flags(&args.what);
    let others =
        [(args.history.is_some(), "--history"), (args.causes_only, "--causes-only"), (args.plan_only, "--plan-only")];
    let others = others.into_iter().filter_map(|(is_given, flag)| is_given.then_some(flag));
    cluster::refuse(&args.scenario, flags.split_whitespace().take(1).chain(others))?;
    let Show { events, quiet, format, filter } = &args.show;
    let seeds = args.seed.map(|seed| seed..seed.saturating_add(1));
    Ok(cluster::Args {
        file: args.scenario.clone().into(),
        shrink: None,
        out: args.out.clone(),
        html: args.html.clone(),
        share: args.share,
        events: *events,
        quiet: *quiet,
        filter: filter.clone(),
        options: Options::new(seeds, false, Execution::single(*format)),
    })
}

/// The files that a user wants of a run.
pub(super) struct Files<'a> {
    out: Option<&'a Path>,
    history: Option<&'a Path>,
    /// The HTML file, and the folder of the page.
    html: Option<(&'a Path, PathBuf)>,
    environment: &'a Environment,
}

impl<'a> Files<'a> {
    /// Checks before the run whether the files can be written, and finds the page. The first build of the page takes
    /// minutes.
    pub(super) fn prepare(
        out: Option<&'a Path>,
        history: Option<&'a Path>,
        html: Option<&'a Path>,
        environment: &'a Environment,
    ) -> Result<Self, CliError> {
        out.map_or(Ok(()), files::check_out)?;
        history.map_or(Ok(()), files::check_history)?;
        html.map_or(Ok(()), |file| files::check_new("--html", file, html::MARK, "page by raftbox"))?;
        let page = |file| Ok::<_, CliError>((file, site::page(environment, &mut io::stderr())?));
        Ok(Self { out, history, html: html.map(page).transpose()?, environment })
    }

    /// Whether the user wants any file.
    pub(super) fn is_wanted(&self) -> bool {
        self.out.is_some() || self.history.is_some() || self.html.is_some()
    }

    /// Writes the files. Returns the size of the run file, if the user wants one.
    pub(super) fn write(&self, header: &Header, record: &Record, guests: &Guests) -> Result<Option<u64>, CliError> {
        let history = |file| {
            let recorder = record.checkers.recorder();
            let text = edn::write(&recorder.history(), |place| recorder.time(place) * 1_000);
            files::write_new("--history", file, text.as_bytes()).map(drop)
        };
        let html = |(file, page): &(&Path, PathBuf)| {
            let document = html::document(page, (header, record.trace.identity()), guests, self.environment)?;
            files::write_new("--html", file, document.as_bytes()).map(drop)
        };
        let mut size = None;
        let run = |file| {
            let run = RunFile::of(header.clone(), &record.trace).with_guests(guests.packed());
            size = Some(files::write_run(file, &run)?);
            Ok(())
        };
        files::all_written([
            self.history.map_or(Ok(()), history),
            self.html.as_ref().map_or(Ok(()), html),
            self.out.map_or(Ok(()), run),
        ])?;
        Ok(size)
    }
}

/// Prints the report as text, without the digest.
pub(super) fn tell(
    report: &Report<'_>,
    show: &Show,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), CliError> {
    // Programs have no terms and logs, and send no operations, as far as raftbox knows.
    let has_programs = report.header.plan.scenario.has_programs();
    if !show.quiet && !has_programs {
        report.table(environment, out)?;
    }
    report.verdicts(environment, out)?;
    if has_programs {
        return Ok(());
    }
    writeln!(out)?;
    report.numbers(out)
}
