//! Runs the golden files in `tests/scripts/cli`. Each tests one subject of the `raftbox` command, as a user would type
//! it.
//!
//! Each file starts in an empty folder. `UPDATE_GOLDENFILES=1` writes the outputs anew. What depends on the machine or
//! on the build of the guest (wall time, digests, hashes of modules) is masked.
//!
//! | command | meaning |
//! |---|---|
//! | `raftbox "run tour --seed 1"` | runs the command, and prints its stdout, its stderr and any exit code but 0 |
//! | `lines 12 "run tour"`, `lines "12.." "run tour"` | the same, and only the first or the other lines of the output |
//! | `keys "run tour --format json"` | the same, and only the names of the values in its JSON |
//! | `share "run tour"` | runs the command with `--share`, and then `run --link` with the link that it printed |
//! | `write a.toml "text"` | writes a file |
//! | `wat a.wasm "(module)"` | writes a module |
//! | `guest a.wasm` | writes the built-in guest |
//! | `folder a` | makes a folder |
//! | `copy a b` | copies a file |
//! | `cut a 100`, `cut a "-1"` | keeps the first 100 bytes of a file, or all but the last |
//! | `add a "text"` | adds to a file |
//! | `flip a "-10"` | flips a bit of a byte of a file, counted from its start or its end |
//! | `replace a "old" "new"` | replaces the first place where a text stands in a file |
//! | `taken serve` | runs a command that listens, at a port that somebody has |
//! | `forge a b 2000` | a run file like `a`, without the first effect from event 2000 on |
//! | `bare a b` | a run file like `a`, without its guests |
//! | `list` | lists the files |
//!
//! A *guest* is a Raft node as a WebAssembly module. A *run file* stores a run with its guests and its events. An event
//! is a *cause* (an input, such as a delivery) or an *effect* (a node's reaction).

use goldenscript::{Command, Context, Runner};
use raftbox::cli::Environment;
use raftbox_event::trace::{Keep, Trace};
use raftbox_event::{Encoder, Event};
use raftbox_test_support::command::{environment, streams};
use raftbox_tools::run_file::RunFile;
use std::error::Error;
use std::fmt::Write as _;
use std::fs;
use std::sync::RwLock;

/// The golden files change the folder of the process, so tests that depend on that folder wait for this lock.
pub(crate) static CURRENT_FOLDER: RwLock<()> = RwLock::new(());

/// The golden files run one after the other, since each has the process's folder for itself.
#[test]
fn scripts() {
    let _folder = CURRENT_FOLDER.write().unwrap();
    for path in raftbox_test_support::golden_files_in("cli", 1) {
        let folder = tempfile::tempdir().unwrap();
        std::env::set_current_dir(folder.path()).unwrap();
        goldenscript::run(&mut Shell, path).unwrap();
        std::env::set_current_dir(env!("CARGO_MANIFEST_DIR")).unwrap();
    }
}

struct Shell;

/// What a run of the command left.
struct Done {
    out: String,
    err: String,
    code: u8,
}

/// The words of a command line; a word in single quotes may hold spaces.
fn words(line: &str) -> Vec<String> {
    let parts = line.split('\'').enumerate();
    let words = parts.flat_map(|(number, part)| match number % 2 {
        0 => part.split_whitespace().map(String::from).collect(),
        _ => vec![part.to_owned()],
    });
    words.collect()
}

fn raftbox(line: &str) -> Done {
    let (out, err, code) = streams(&environment(), &Vec::from_iter(words(line).iter().map(String::as_str)));
    Done { out: mask(&out), err: mask(&err), code }
}

/// Masks what depends on the machine or on the build of the guest.
fn mask(text: &str) -> String {
    let mut masked = String::new();
    for line in text.lines() {
        if line.starts_with("speed ") {
            masked += "speed       (masked)\n";
        } else if let Some((_, file)) = line.strip_prefix("saved ").and_then(|line| line.split_once(" bytes in ")) {
            // A run file holds its guest.
            masked += &format!("saved       (masked) bytes in {file}\n");
        } else if line.trim_start().starts_with("\"wall_us\"") {
            masked += "  \"wall_us\": (masked),\n";
        } else {
            // Mask hashes, which are recognised by the length of a run of hex digits.
            let mut run = String::new();
            for c in line.chars().chain(['\n']) {
                if c.is_ascii_hexdigit() {
                    run.push(c);
                    continue;
                }
                masked += match run.len() {
                    32 => "(digest)",
                    64.. => "(sha256)",
                    _ => &run,
                };
                run.clear();
                masked.push(c);
            }
        }
    }
    masked
}

impl Done {
    fn text(&self, out: &str) -> String {
        let mut text = format!("{out}{}", self.err);
        if self.code != 0 {
            writeln!(text, "exit {}", self.code).unwrap();
        }
        text
    }
}

/// Runs a command that listens, at a port that is already in use. It gets a checkout with a built web page, so only the
/// port is wrong.
fn taken(line: &str) -> Result<String, Box<dyn Error>> {
    let holder = std::net::TcpListener::bind("127.0.0.1:0")?;
    let port = holder.local_addr()?.port().to_string();
    let checkout = tempfile::tempdir()?;
    fs::create_dir_all(checkout.path().join("web/dist"))?;
    fs::write(checkout.path().join("web/dist/index.html"), "")?;
    let environment = Environment { checkout: Some(checkout.path().to_owned()), ..Environment::default() };
    let (out, err, code) = streams(&environment, &[line, "--port", &port]);
    Ok(Done { out, err: err.replace(&port, "PORT"), code }.text(""))
}

/// A place in a file of `len` bytes, counted from its start, or, if it is below 0, from its end.
fn place(text: &str, len: usize) -> Result<usize, Box<dyn Error>> {
    let place: i64 = text.parse()?;
    let from = if place < 0 { i64::try_from(len)? } else { 0 };
    Ok(usize::try_from(from + place)?)
}

/// Copies a run file without its first effect from event `first` on. The copy is otherwise valid.
fn forge(from: &str, to: &str, first: usize) -> Result<(), Box<dyn Error>> {
    let file = RunFile::read(&fs::read(from)?)?;
    let is_gone =
        |(index, (_, event)): &(usize, (u64, Event<'_>))| *index >= first && matches!(event, Event::Effect(_));
    let gone = file.events().enumerate().find(is_gone).ok_or("there is no effect")?.0;
    let mut trace = Trace::new(&file.head.header.bytes(), Keep::All);
    let mut before = 0;
    for (_, (at, event)) in file.events().enumerate().filter(|(index, _)| *index != gone) {
        let mut step = Encoder::default();
        match event {
            Event::Cause(cause) => step.cause(at - before, &cause),
            Event::Effect(effect) => step.effect(&effect),
        }
        trace.append(at, &step);
        before = at;
    }
    Ok(fs::write(to, RunFile::of(file.head.header.clone(), &trace).write())?)
}

impl Runner for Shell {
    type Command = Command;

    fn run(&mut self, command: &Command, _: &Context) -> Result<String, Box<dyn Error>> {
        let mut arguments = command.consume_args();
        let args: Vec<&str> = std::iter::from_fn(|| arguments.next_pos()).collect();
        arguments.reject_next()?;
        match (command.name.as_str(), args.as_slice()) {
            ("raftbox", line) => {
                let done = raftbox(&line.concat());
                return Ok(done.text(&done.out));
            }
            ("lines", [count, line]) => {
                let done = raftbox(line);
                let lines = done.out.lines();
                let chosen: Vec<&str> = match count.strip_suffix("..") {
                    Some(skip) => lines.skip(skip.parse()?).collect(),
                    None => lines.take(count.parse()?).collect(),
                };
                return Ok(done.text(&(chosen.join("\n") + "\n")));
            }
            ("keys", [line]) => {
                let done = raftbox(line);
                let key = |line: &str| Some(line.strip_prefix("  \"")?.split_once('"')?.0.to_owned());
                let keys: Vec<String> = done.out.lines().filter_map(key).collect();
                return Ok(done.text(&(keys.join(" ") + "\n")));
            }
            ("taken", [line]) => return taken(line),
            ("share", [line]) => {
                let first = raftbox(&format!("{line} --quiet --share"));
                let link =
                    first.out.lines().find_map(|line| line.strip_prefix("link ")).ok_or("there is no link")?.trim();
                let opened = raftbox(&format!("run --quiet --link {link} --share"));
                let text = format!("{}{}", first.text(&first.out), opened.text(&opened.out));
                return Ok(text.replace(link, "(link)"));
            }
            ("list", []) => {
                let mut names = Vec::new();
                for entry in fs::read_dir(".")? {
                    names.push(entry?.file_name().to_string_lossy().into_owned());
                }
                names.sort();
                return Ok(names.join("\n"));
            }
            ("forge", [from, to, first]) => forge(from, to, first.parse()?)?,
            ("bare", [from, to]) => {
                fs::write(to, RunFile::read(&fs::read(from)?)?.with_guests(Vec::new()).write())?;
            }
            ("write", [file, text]) => fs::write(file, text)?,
            ("wat", [file, text]) => fs::write(file, wat::parse_str(text)?)?,
            ("guest", [file]) => fs::write(file, raftbox_guest_bytes::BYTES)?,
            ("folder", [name]) => fs::create_dir(name)?,
            ("copy", [from, to]) => drop(fs::copy(from, to)?),
            ("add", [file, text]) => fs::write(file, [&fs::read(file)?, text.as_bytes()].concat())?,
            ("cut", [file, at]) => {
                let bytes = fs::read(file)?;
                fs::write(file, &bytes[..place(at, bytes.len())?])?;
            }
            ("flip", [file, at]) => {
                let mut bytes = fs::read(file)?;
                let at = place(at, bytes.len())?;
                bytes[at] ^= 1;
                fs::write(file, bytes)?;
            }
            ("replace", [file, old, new]) => {
                let bytes = fs::read(file)?;
                let at = bytes.windows(old.len()).position(|part| part == old.as_bytes()).ok_or("it is not there")?;
                fs::write(file, [&bytes[..at], new.as_bytes(), &bytes[at + old.len()..]].concat())?;
            }
            (name, args) => return Err(format!("no command {name} with {} arguments", args.len()).into()),
        }
        Ok(String::new())
    }
}
