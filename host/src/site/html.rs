//! Writes the page and a run as one document, which needs no server and no network.
//!
//! The document contains every file of the page, compressed with gzip and encoded as base64, and `whole.js` unpacks
//! them. Its policy forbids the browser to load anything else. The page runs the plan of Raft guests again, so the document needs no
//! events. It cannot run programs, so a run of these has all its events.

use crate::Error;
#[cfg(feature = "cli")]
use crate::checked_lesson::Checked;
use crate::cluster::Nodes;
use crate::cluster::guests::Guests;
use crate::environment::Environment;
use crate::site;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use raftbox_check::history::linearizability::drawing::escaped;
use raftbox_event::trace::{Keep, Trace};
use raftbox_explain::failure::FailureAccount;
use raftbox_scenario::builds::is_module;
use raftbox_scenario::plan::Header;
use raftbox_scenario::release::{self, gzip};
use raftbox_tools::files;
use raftbox_tools::run_file::{PackedGuest, RunFile};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

/// The start of every such document.
const MARK: &str = "<!doctype html>\n<!-- raftbox";

/// The content security policy. The browser may load and run only the contents of the document.
const POLICY: &str = "default-src 'none'; script-src 'unsafe-inline' 'wasm-unsafe-eval' blob:; style-src 'unsafe-inline'; \
                      img-src data: blob:; base-uri 'none'; form-action 'none'";

/// The prefixes of the files that a document does not pack. It contains them directly, or does not need them. Of the
/// guests, it contains only those of the run.
const APART: [&str; 20] = [
    "exercises",
    "index.html",
    "sandbox.html",
    "look.css",
    "page.css",
    "panels.css",
    "page.js",
    "early.js",
    "whole.js",
    "front",
    "opening.json",
    "preview",
    "embed.html",
    "raft-sandbox.js",
    "article.css",
    "guide.html",
    "install.html",
    "course",
    "lesson",
    "guests",
];

/// The path of the run that a document opens.
const RUN: &str = "given.run";

/// The path of the failure's account. The command computes it, because parts of it need further runs.
pub(crate) const FINDINGS: &str = "findings.json";

/// The files that show a lesson, and its task.
const LESSON_FILES: [&str; 11] = [
    "look.css",
    "lesson.js",
    "lesson-deck.js",
    "lesson-frame.js",
    "lesson-game.js",
    "lesson-task.js",
    "lesson-page.js",
    "lesson-page.css",
    "lesson-place.js",
    "lesson-words.js",
    "lessons.js",
];

/// The styles of the page, in their order.
const STYLES: [&str; 3] = ["look.css", "page.css", "panels.css"];

/// A document that is going to be written.
pub(crate) struct Page<'a> {
    pub(crate) file: &'a Path,
    /// The folder of the page.
    folder: PathBuf,
    environment: &'a Environment,
}

impl<'a> Page<'a> {
    /// Checks before a run whether the file can be written, and finds the page. Its first build takes minutes.
    pub(crate) fn find(file: &'a Path, environment: &'a Environment) -> Result<Self, Error> {
        files::check_new("--html", file, MARK, "page by raftbox")?;
        Ok(Self { file, folder: site::page(environment, &mut io::stderr())?, environment })
    }

    /// Writes the document with a run, whose digest starts with `identity`. `findings` has the account of its failure, also as JSON.
    pub(crate) fn write(
        &self,
        nodes: &Nodes,
        header: &Header,
        identity: &[u8],
        findings: Option<(&FailureAccount, Vec<u8>)>,
    ) -> Result<(), Error> {
        let mut more = match nodes.guests() {
            Some(guests) => run_and_guests(header, identity, guests, self.environment),
            None => vec![(
                RUN.to_owned(),
                RunFile::of(header.store(), &nodes.run(header, identity, &nodes.disk(), Keep::All)?.trace).write(),
            )],
        };
        let (account, json) = findings.unzip();
        more.extend(json.map(|json| (FINDINGS.to_owned(), json)));
        let title = format!("raftbox: {}, seed {}", header.plan.scenario.name, header.plan.seed);
        self.save(&title, &[], more, account)
    }

    /// Writes the document with a lesson.
    #[cfg(feature = "cli")]
    pub(crate) fn write_lesson(&self, lesson: &Checked) -> Result<(), Error> {
        self.save(&lesson.lesson.about.title, &["lesson.css"], self.lesson(lesson)?, None)
    }

    /// Writes the document with a run that cannot run again, and with the account of its failure and the lesson on that.
    #[cfg(feature = "cli")]
    pub(crate) fn write_recorded(
        &self,
        run: &RunFile,
        account: Option<&FailureAccount>,
        lesson: Option<&Checked>,
    ) -> Result<(), Error> {
        let mut more = lesson.map(|lesson| self.lesson(lesson)).transpose()?.unwrap_or_default();
        more.push((RUN.to_owned(), run.write()));
        let title = format!("raftbox: {}, seed {}", run.head.header.plan.scenario.name, run.head.header.plan.seed);
        self.save(&title, &["lesson.css"], more, account)
    }

    /// Returns the files and the scripts of a lesson.
    #[cfg(feature = "cli")]
    fn lesson(&self, lesson: &Checked) -> Result<Vec<(String, Vec<u8>)>, Error> {
        let mut all = lesson_files(lesson, self.environment);
        for name in LESSON_FILES {
            all.push((name.to_owned(), page_text(&self.folder, name)?.into()));
        }
        Ok(all)
    }

    /// Writes the page with more styles and files. It first shows the picture of the account.
    fn save(
        &self,
        title: &str,
        styles: &[&str],
        more: Vec<(String, Vec<u8>)>,
        account: Option<&FailureAccount>,
    ) -> Result<(), Error> {
        let document = document(&self.folder, title, styles, more, &site::poster::html(account))?;
        files::write_new("--html", self.file, document.as_bytes()).map(drop)
    }
}

/// Returns the files by which the page shows a lesson in place of the built-in ones.
#[cfg(feature = "cli")]
pub(crate) fn lesson_files(lesson: &Checked, environment: &Environment) -> Vec<(String, Vec<u8>)> {
    super::lessons::alone(lesson).into_iter().chain(runs_of_lesson(lesson, environment)).collect()
}

/// Returns the runs of a lesson with their guests, which the sandbox needs.
#[cfg(feature = "cli")]
pub(super) fn runs_of_lesson(lesson: &Checked, environment: &Environment) -> Vec<(String, Vec<u8>)> {
    let mut all = Vec::new();
    let mut add = |path: String, header: &Header, guests: &Guests| {
        let files = run_and_guests(header, &header.bytes(), guests, environment).into_iter();
        all.extend(files.map(|(own, bytes)| (if own == RUN { path.clone() } else { own }, bytes)));
    };
    for run in &lesson.runs {
        add(format!("scenarios/{}.run", run.header.plan.scenario.name.replace(':', ".")), &run.header, &run.guests);
    }
    if let Some((task, run)) = lesson.lesson.task.as_ref().and_then(|task| Some((task, lesson.run_of(&task.run)?))) {
        add(format!("lessons/{}.run", lesson.name), &run.with(&task.by), &run.guests);
    }
    all
}

fn page_text(folder: &Path, name: &str) -> Result<String, Error> {
    fs::read_to_string(folder.join(name)).map_err(|_| site::outdated())
}

/// Returns the page in `folder` as a document with more styles and files. It opens the lesson or the run among these.
fn document(
    folder: &Path,
    title: &str,
    styles: &[&str],
    more: Vec<(String, Vec<u8>)>,
    poster: &str,
) -> Result<String, Error> {
    let text = |name: &str| page_text(folder, name);
    let files = site::read(folder, &APART)?.into_iter().chain(more);
    let files = Map::from_iter(files.map(|(path, bytes)| (path, STANDARD.encode(gzip::pack(&bytes)).into())));
    let title = escaped(title);
    let style: String = STYLES.into_iter().chain(styles.iter().copied()).map(text).collect::<Result<_, _>>()?;
    let (script, files) = (text("whole.js")?, Value::from(files));
    Ok(format!(
        "{MARK}: this document is complete, and needs no network -->\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"{POLICY}\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n<title>{title}</title>\n<link rel=\"icon\" href=\"data:,\">\n\
         <style>\n{style}</style>\n</head>\n<body>\n\
         <noscript>raftbox runs inside this page. It needs JavaScript and a current browser.</noscript>\n{poster}\
         <script type=\"application/json\" id=\"files\">{files}</script>\n<script type=\"module\">\n{script}</script>\n</body>\n\
         </html>\n"
    ))
}

/// Returns the run file, and the guests that the page needs for the run and for other seeds of its scenario:
///
/// - The user's own guest is `given.wasm`, and the page runs it in place of the built-in one.
/// - The current broken nodes have their names.
/// - The run file holds all others, which are the guests of an earlier release.
fn run_and_guests(
    header: &Header,
    identity: &[u8],
    guests: &Guests,
    environment: &Environment,
) -> Vec<(String, Vec<u8>)> {
    // The page finds a module by its name, which must be the name of a file.
    let file_name = |name: &str| {
        let is_kept = |c: char| c.is_ascii_alphanumeric() || ['.', '-', '_'].contains(&c);
        if is_module(name) { name.replace(|c| !is_kept(c), "-") } else { name.to_owned() }
    };
    let mut header = header.clone();
    header.plan.scenario.rename_modules(file_name);
    let header = &header;
    let (mut named, mut files, mut held) = (BTreeMap::new(), Vec::new(), Vec::new());
    let is_old = release::of(header).is_some();
    if is_old {
        // Without the current broken nodes, the page still shows the recorded run.
        let names: Vec<&str> = header.plan.scenario.guests().into_iter().flatten().collect();
        named = if names.is_empty() { named } else { site::broken(&names, environment).unwrap_or_default() };
    }
    for (name, bytes) in guests.foreign() {
        match name.map(file_name).as_deref() {
            Some(name) if named.get(name).is_some_and(|current| current == bytes) => {}
            _ if is_old => held.push(PackedGuest::new(bytes)),
            Some(name) => drop(named.insert(name.to_owned(), bytes.to_vec())),
            None => files.push(("given.wasm".to_owned(), bytes.to_vec())),
        }
    }
    files.extend(named.into_iter().map(|(name, bytes)| (format!("guests/{name}.wasm"), bytes)));
    let run = RunFile::of(header.store(), &Trace::new(identity, Keep::Nothing)).with_guests(held);
    files.push((RUN.into(), run.write()));
    files
}
