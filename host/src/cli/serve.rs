//! `serve`: serves the page on this machine only.
//!
//! [`Site`] answers requests, and [`Server`] listens for them. The page is static, so a response is a file of its
//! folder. A browser asks for each file every time, and receives it only if it has changed. The content security policy
//! forbids scripts from other servers.
//!
//! The page cannot run programs. So if it shows a cluster of programs, it sends the plan with the steps that the user added, and the
//! server runs the cluster again. Only this one path accepts `POST`, and only from the page itself.
//!
//! The server is not made for other machines. It listens on the loopback address, and answers only requests to that
//! address. So no other website can read a run through a host name of its own.

mod http;
mod live;

use super::account::{Explainer, Questions};
use super::{Environment, Error, Serve, code, files, wrong};
use crate::checked_lesson::Checked;
use crate::cluster::{Changes, Nodes, Recipe, with_engine};
use crate::site::folder::is_plain;
use crate::{pack, site};
use http::{Request, Response};
use live::Live;
use raftbox_event::trace::Keep;
use raftbox_scenario::lesson::LessonFile;
use raftbox_scenario::plan::Header;
use raftbox_tools::hunt::{cores, judge};
use std::collections::BTreeMap;
use std::fmt;
use std::fs;
use std::io::{self, ErrorKind, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

/// The path of the run in the arguments.
const RUN: &str = "given.run";

/// The path of a run of programs that this server can run again. The page sends its plans there.
const CLUSTER: &str = "cluster.run";

/// The content security policy. The browser may load only files of this server, and may run WebAssembly.
const POLICY: &str = "default-src 'self'; script-src 'self' 'wasm-unsafe-eval'; object-src 'none'; base-uri 'none'; \
                      form-action 'self'; frame-ancestors 'self'";

/// The files to serve.
#[derive(Debug)]
pub struct Site {
    folder: PathBuf,
    run: Option<Vec<u8>>,
    cluster: Option<Cluster>,
    /// The name of the user's lesson.
    lesson: Option<String>,
    /// The files of a lesson or of findings. They hide those of the folder.
    own: BTreeMap<String, Vec<u8>>,
    /// The environment for running a built-in lesson on demand, if the folder lacks its JSON file.
    environment: Option<Environment>,
}

/// Takes a run file with a plan, and returns the one with all events, or a message for people.
type RunAgain = dyn Fn(&[u8]) -> Result<Vec<u8>, String> + Send + Sync;

/// Runs a cluster again.
struct Cluster(Box<RunAgain>);

impl fmt::Debug for Cluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Cluster")
    }
}

/// A response without the headers that all responses share.
#[derive(Debug)]
struct Answer {
    status: u16,
    kind: &'static str,
    /// `None` if the file has no compressed copies. Otherwise the encoding of the body, if it is a compressed copy.
    coded: Option<Option<&'static str>>,
    body: Vec<u8>,
}

/// Content encodings, and the file extension of the compressed copy for each. The smaller copy comes first.
const COPIES: [(&str, &str); 2] = [("br", "br"), ("gzip", "gz")];

impl Answer {
    fn told(status: u16, text: &str) -> Self {
        Self { status, kind: "text/plain; charset=utf-8", coded: None, body: format!("{text}\n").into_bytes() }
    }
}

/// Whether an `Accept-Encoding` header accepts an encoding.
fn accepts(header: &str, coding: &str) -> bool {
    header.split(',').any(|part| {
        let (name, weight) = part.split_once(';').unwrap_or((part, ""));
        let refused = weight.trim().strip_prefix("q=").is_some_and(|q| q.trim_matches(['0', '.']).is_empty());
        name.trim().eq_ignore_ascii_case(coding) && !refused
    })
}

/// Returns the content type of a file by its extension.
fn kind(path: &str) -> &'static str {
    match path.rsplit_once('.').map_or("", |(_, end)| end) {
        "html" => "text/html; charset=utf-8",
        "js" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "json" => "application/json",
        "svg" => "image/svg+xml",
        "png" => "image/png",
        "wasm" => "application/wasm",
        "txt" | "toml" => "text/plain; charset=utf-8",
        _ => "application/octet-stream",
    }
}

impl Site {
    /// Creates a site from the files of a folder, and a run.
    #[must_use]
    pub fn new(folder: PathBuf, run: Option<Vec<u8>>) -> Self {
        Self { folder, run, cluster: None, lesson: None, own: BTreeMap::new(), environment: None }
    }

    /// Lets the page run the cluster of its run again. `run` takes a run file with a plan, and returns the one with all events,
    /// or a message for people.
    #[must_use]
    pub fn with_cluster(self, run: impl Fn(&[u8]) -> Result<Vec<u8>, String> + Send + Sync + 'static) -> Self {
        Self { cluster: Some(Cluster(Box::new(run))), ..self }
    }

    /// Returns the path of the run.
    fn run_path(&self) -> &'static str {
        if self.cluster.is_some() { CLUSTER } else { RUN }
    }

    /// Runs the cluster again for a request of the page. No other page may do that, so the browser must name this server as the
    /// origin.
    fn run_again(&self, Cluster(run): &Cluster, request: &Request) -> Answer {
        if request.header("Origin") != format!("http://{}", request.header("Host")) {
            return Answer::told(403, "only the page of this server can run the cluster");
        }
        match run(&request.body) {
            Ok(body) => Answer { status: 200, kind: kind(self.run_path()), coded: None, body },
            Err(what) => Answer::told(400, &what),
        }
    }

    /// Returns a compressed copy of a file, if there is one that the browser accepts.
    fn copy(&self, path: &str, accepted: &str) -> Option<(&'static str, Vec<u8>)> {
        let mut accepted = COPIES.iter().filter(|(coding, _)| accepts(accepted, coding));
        accepted.find_map(|(coding, end)| Some((*coding, fs::read(self.folder.join(format!("{path}.{end}"))).ok()?)))
    }

    /// Returns the file at a path, for a browser that accepts these encodings.
    fn find(&self, path: &str, accepted: &str) -> Answer {
        let nothing = || Answer::told(404, "there is no such file");
        let Some(path) = path.strip_prefix('/') else { return nothing() };
        let path = if path.is_empty() { "index.html" } else { path };
        if !is_plain(path) {
            return nothing();
        }
        if let Some(body) = self.own.get(path).or(self.run.as_ref().filter(|_| path == self.run_path())) {
            return Answer { status: 200, kind: kind(path), coded: None, body: body.clone() };
        }
        let has_copies = COPIES.iter().any(|(_, end)| self.folder.join(format!("{path}.{end}")).is_file());
        if let Some((coding, body)) = self.copy(path, accepted) {
            return Answer { status: 200, kind: kind(path), coded: Some(Some(coding)), body };
        }
        match fs::read(self.folder.join(path)) {
            Ok(body) => Answer { status: 200, kind: kind(path), coded: has_copies.then_some(None), body },
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::IsADirectory) => {
                match self.environment.as_ref().and_then(|environment| site::lessons::built_in(path, environment)) {
                    Some(Ok(body)) => Answer { status: 200, kind: kind(path), coded: None, body },
                    Some(Err(error)) => Answer::told(500, &error.to_string()),
                    None => nothing(),
                }
            }
            Err(error) => Answer::told(500, &format!("cannot read this file: {error}")),
        }
    }

    /// Returns the answer to a request that reached a server at `address`.
    fn say(&self, request: &Request, address: SocketAddr) -> Answer {
        // The port can differ: browsers omit port 80, and a forwarded port is the port of the other machine. The name
        // is enough to keep other websites out.
        let asked = request.header("Host");
        let name =
            asked.rsplit_once(':').map_or(asked, |(name, port)| if port.parse::<u16>().is_ok() { name } else { asked });
        if name != "localhost" && name != address.ip().to_string() {
            Answer::told(403, "this server does not answer to that host name; use its own address")
        } else if let (Some(cluster), "POST", Some(CLUSTER)) =
            (&self.cluster, request.method.as_str(), request.target.strip_prefix('/'))
        {
            self.run_again(cluster, request)
        } else if !["GET", "HEAD"].contains(&request.method.as_str()) {
            Answer::told(405, "this server accepts only GET and HEAD")
        } else {
            let path = request.target.split(['?', '#']).next().unwrap_or_default();
            self.find(path, request.header("Accept-Encoding"))
        }
    }

    /// Returns the response to a request that reached a server at `address`. `None` stands for an invalid request.
    fn answer(&self, request: Option<&Request>, address: SocketAddr) -> Response {
        let no_request = || Answer::told(400, "this is not a valid HTTP request");
        let answer = request.map_or_else(no_request, |request| self.say(request, address));
        let tag = format!("\"{:032x}\"", xxhash_rust::xxh3::xxh3_128(&answer.body));
        let known = request.map_or("", |request| request.header("If-None-Match"));
        let known = answer.status == 200 && known.split(',').any(|known| known.trim() == tag);
        let (status, body) = if known { (304, Vec::new()) } else { (answer.status, answer.body) };
        let mut headers = vec![
            ("Cache-Control", "no-cache".to_owned()),
            ("Content-Security-Policy", POLICY.to_owned()),
            ("Content-Type", answer.kind.to_owned()),
            ("Cross-Origin-Resource-Policy", "same-origin".to_owned()),
            ("Referrer-Policy", "no-referrer".to_owned()),
            ("X-Content-Type-Options", "nosniff".to_owned()),
        ];
        if let Some(coding) = answer.coded {
            headers.push(("Vary", "Accept-Encoding".to_owned()));
            headers.extend(coding.map(|coding| ("Content-Encoding", coding.to_owned())));
        }
        match answer.status {
            200 => headers.push(("ETag", tag)),
            405 => headers.push(("Allow", "GET, HEAD".to_owned())),
            _ => {}
        }
        Response { status, headers, body }
    }
}

/// A server for a site on the loopback address.
pub struct Server {
    listener: TcpListener,
    address: SocketAddr,
    site: Site,
    stopped: AtomicBool,
}

impl Server {
    /// Listens on a port. Port 0 selects a free port.
    ///
    /// # Errors
    /// If the port is in use, or the process has no permission to use it.
    pub fn listen(port: u16, site: Site) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port))?;
        let address = listener.local_addr()?;
        Ok(Self { listener, address, site, stopped: AtomicBool::new(false) })
    }

    /// Returns the address on which the server listens.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns the URL of the page. It includes the run or the lesson, if there is one.
    #[must_use]
    pub fn url(&self) -> String {
        if let Some(name) = &self.site.lesson {
            return format!("http://{}/lesson.html#lesson={name}", self.address);
        }
        let run = if self.site.run.is_some() { format!("#run={}", self.site.run_path()) } else { String::new() };
        format!("http://{}/{run}", self.address)
    }

    /// Answers requests until [`Server::stop`].
    #[allow(clippy::disallowed_methods, reason = "the threads of a server make no run")]
    pub fn serve(self: &Arc<Self>) {
        loop {
            let accepted = self.listener.accept();
            if self.stopped.load(Ordering::Relaxed) {
                return;
            }
            let Ok((stream, _)) = accepted else {
                // The client has gone, or the process has too many open connections. Both are temporary.
                thread::sleep(Duration::from_millis(10));
                continue;
            };
            let server = Arc::clone(self);
            let converse = move || http::converse(&stream, |request| server.site.answer(request, server.address));
            // The client may have gone, which is no error. If the system cannot start a thread, the client can try
            // again.
            drop(thread::Builder::new().spawn(converse));
        }
    }

    /// Stops [`Server::serve`].
    pub fn stop(&self) {
        self.stopped.store(true, Ordering::Relaxed);
        // The server waits for a connection, so this makes one.
        drop(TcpStream::connect(self.address));
    }
}

/// Measures when the failure of a plan became certain, and returns that as a file for the page.
fn findings(
    nodes: &Nodes,
    header: &Header,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<BTreeMap<String, Vec<u8>>, Error> {
    let failures = with_engine!(nodes.engine()?, |engine| judge(engine, header))?.failures;
    let mut explainer = Explainer { nodes, threads: cores(), environment, err: out };
    let found = explainer.explain(header, &failures, &Questions { likelihood: true }, &mut io::sink())?;
    // From here on, Ctrl-C ends the server.
    super::interrupts::reset();
    let found = found.first().ok_or_else(|| wrong("--likelihood: this run violates no property"))?;
    Ok([(site::html::FINDINGS.to_owned(), found.findings())].into())
}

/// Returns the site with the run in the arguments, or with a run of the cluster that they name.
fn site(args: &Serve, environment: &Environment, out: &mut dyn Write) -> Result<Site, Error> {
    let Some(file) = &args.run else { return Ok(Site::new(site::page(environment, out)?, None)) };
    let is_toml = file.extension().is_some_and(|extension| extension == "toml");
    if is_toml && LessonFile::is_one(&files::read_scenario(file)?) {
        let checked = Checked::read(&file.to_string_lossy(), environment)?;
        let own = site::html::lesson_files(&checked, environment).into_iter().collect();
        return Ok(Site { lesson: Some(checked.name), own, ..Site::new(site::page(environment, out)?, None) });
    }
    let (nodes, run) = if is_toml || pack::is_one(file) {
        let built = Recipe::read(&file.to_string_lossy(), true, &Changes::default())?.build(environment, out)?;
        writeln!(out, "Running the cluster with seed {}…", built.usual_seed())?;
        out.flush()?;
        // The page runs guests by itself.
        let keep = if built.scenario.has_programs() { Keep::All } else { Keep::Nothing };
        let run = built.nodes.record(&built.header(built.usual_seed()), keep)?;
        (Some(built.nodes), run)
    } else {
        let run = files::read_run(file)?;
        let has_programs = run.head.header.plan.scenario.has_programs();
        (
            (has_programs || args.questions.likelihood)
                .then(|| Nodes::recorded(file, &run, None, environment))
                .transpose()?,
            run,
        )
    };
    let asked = nodes.as_ref().filter(|_| args.questions.likelihood);
    let own = asked.map(|nodes| findings(nodes, &run.header(), environment, out)).transpose()?.unwrap_or_default();
    let nodes = nodes.filter(|nodes| nodes.guests().is_none());
    if nodes.is_some() {
        writeln!(
            out,
            "note: all users of this machine can download this run, with its programs, their variables and the files that they read"
        )?;
    }
    let site = Site { own, ..Site::new(site::page(environment, out)?, Some(run.write())) };
    Ok(match nodes.map(|nodes| Live::new(nodes, &run)) {
        Some(live) => site.with_cluster(move |plan| live.answer(plan)),
        None => site,
    })
}

/// Serves the page.
pub(super) fn serve(args: &Serve, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let site = Site { environment: Some(environment.clone()), ..site(args, environment, out)? };
    let server = Server::listen(args.port, site).map(Arc::new).map_err(|error| {
        let port = args.port;
        wrong(match error.kind() {
            ErrorKind::AddrInUse => {
                format!("--port {port}: another program uses this port; use another port, or 0 for a free one")
            }
            ErrorKind::PermissionDenied => format!("--port {port}: you may not use this port; use one above 1023"),
            _ => format!("--port {port}: cannot listen on this port: {error}"),
        })
    })?;
    writeln!(out, "{}", server.url())?;
    writeln!(out, "Open this address in a browser. Press Ctrl-C to stop the server.")?;
    out.flush()?;
    server.serve();
    Ok(code::SUCCESS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_coding_is_accepted_unless_it_is_refused() {
        for header in ["gzip, deflate, br, zstd", "BR", "gzip;q=0.1,br;q=1.0", "br ; q=0.5"] {
            assert!(accepts(header, "br"), "{header}");
        }
        for header in ["", "gzip", "br;q=0", "gzip, br;q=0.000", "brotli"] {
            assert!(!accepts(header, "br"), "{header}");
        }
    }

    #[test]
    fn only_plain_paths_are_looked_at() {
        for good in ["index.html", "a/b-c_d.e.js", "snippets/x-0a1b/src/engine.js"] {
            assert!(is_plain(good), "{good}");
        }
        for bad in ["", "/", "..", "../a", "a/../b", "a//b", ".git", "a/.b", "a\\b", "%2e%2e/a", "c:/a", "a b", "ä"] {
            assert!(!is_plain(bad), "{bad}");
        }
    }
}
