//! The call sites of a Rust program, with their lines. The rewrite stores them in the module.

use super::origins::path_of;
use raftbox_observe::source::Frame;
use rustc_demangle::demangle;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wasmparser::{Parser, Payload};
use wasmtime::{FrameInfo, WasmBacktrace};

/// The name of their section.
pub(crate) const SECTION: &str = "raftbox.places";
/// This bit in a site's number marks the first point after that call has returned.
pub(crate) const AFTER: u32 = 1 << 31;
/// The most lines of a stack.
const LINES_MAX: usize = 12;
/// The packages whose functions a stack leaves out.
const HIDDEN: [&str; 5] = ["alloc", "core", "raftbox_libc", "std", "test"];

/// A call site. Its file and its action are numbers of texts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "Fields", into = "Fields")]
pub(crate) struct Site {
    /// Identifies its place in the source, also in other seeds. Several sites can have the same one.
    pub(crate) id: u64,
    pub(crate) file: usize,
    pub(crate) line: u32,
    pub(crate) action: usize,
    /// Whether it is in the user's own code.
    pub(crate) is_own: bool,
}

type Fields = (u64, usize, u32, usize, bool);

impl From<Fields> for Site {
    fn from((id, file, line, action, is_own): Fields) -> Self {
        Self { id, file, line, action, is_own }
    }
}

impl From<Site> for Fields {
    fn from(site: Site) -> Self {
        (site.id, site.file, site.line, site.action, site.is_own)
    }
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct CallSites {
    texts: Vec<String>,
    #[serde(skip)]
    numbers: BTreeMap<String, usize>,
    /// The first one has the number 1.
    sites: Vec<Site>,
    /// The function of each site, as the number of a text. Modules of release 0.1.3 have none.
    #[serde(default)]
    functions: Vec<usize>,
    /// The calls in the user's own code, sorted: a function, an offset in it, and a site.
    pub(crate) calls: Vec<[u32; 3]>,
    /// Whether the module has the loops of [`check_fuel`](super::check_fuel). Those of releases up to 0.1.5 have none.
    #[serde(default)]
    pub(crate) checks_fuel_after_copies: bool,
    /// Whether its runs end with a census. Those of releases up to 0.1.6 do not.
    #[serde(default)]
    pub(crate) takes_census: bool,
}

impl CallSites {
    /// Reads those of a module. Only a program with threads has some.
    pub(crate) fn of(module: &[u8]) -> Option<Self> {
        Parser::new(0).parse_all(module).flatten().find_map(|payload| match payload {
            Payload::CustomSection(section) if section.name() == SECTION => serde_json::from_slice(section.data()).ok(),
            _ => None,
        })
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("texts and numbers are JSON")
    }

    /// Returns the number of a text.
    pub(crate) fn intern(&mut self, text: &str) -> usize {
        *self.numbers.entry(text.into()).or_insert_with(|| {
            self.texts.push(text.into());
            self.texts.len() - 1
        })
    }

    /// Adds a site in a function, and returns its number.
    pub(crate) fn add(&mut self, site: Site, function: &str) -> u32 {
        let function = self.intern(if site.is_own { function } else { "" });
        self.functions.push(function);
        self.sites.push(site);
        u32::try_from(self.sites.len()).expect("each site is an instruction")
    }

    pub(crate) fn site(&self, number: u32) -> Option<Site> {
        self.sites.get((number as usize).checked_sub(1)?).copied()
    }

    pub(crate) fn text(&self, number: usize) -> &str {
        self.texts.get(number).map_or("", String::as_str)
    }

    /// Returns the file and the line of a site.
    pub(crate) fn line(&self, site: Site) -> String {
        format!("{}:{}", self.text(site.file), site.line)
    }

    /// Returns the number of the site of a call in the user's own code.
    fn number(&self, frame: &FrameInfo) -> Option<u32> {
        let wanted = [frame.func_index(), u32::try_from(frame.func_offset()?).ok()?];
        Some(self.calls[self.calls.binary_search_by(|call| call[..2].cmp(&wanted)).ok()?][2])
    }

    fn call(&self, frame: &FrameInfo) -> Option<Site> {
        self.site(self.number(frame)?)
    }

    /// Returns the calls of a stack in the user's own code.
    pub(crate) fn frames(&self, stack: &WasmBacktrace) -> impl Iterator<Item = Frame> {
        stack.frames().iter().filter_map(|frame| {
            let number = self.number(frame)?;
            let Site { file, line, .. } = self.site(number).filter(|site| site.line > 0)?;
            let known = self.functions.get(number as usize - 1).map(|name| self.text(*name).into());
            Some(Frame {
                function: known.or_else(|| frame.func_name().map(path_of))?,
                file: self.text(file).into(),
                line,
                in_dependency: false,
            })
        })
    }

    /// Returns the innermost call in the user's own code.
    pub(crate) fn own_call(&self, stack: &WasmBacktrace) -> Option<Site> {
        stack.frames().iter().find_map(|frame| self.call(frame))
    }

    /// Returns the lines of a stack. If it has calls in the user's own code, it has only those.
    pub(crate) fn lines(&self, stack: &WasmBacktrace) -> Vec<String> {
        let has_own = self.own_call(stack).is_some();
        let line = |frame: &FrameInfo| {
            let name = path_of(frame.func_name()?);
            let is_shown = name.split_once("::").is_some_and(|(first, _)| first.len() > 1 && !HIDDEN.contains(&first));
            match self.call(frame) {
                Some(site) if is_shown => Some(format!("{} in {name}", self.line(site))),
                Some(site) => Some(self.line(site)),
                None => (is_shown && !has_own).then_some(name),
            }
        };
        // `#[test]` puts a closure around its function.
        let is_around = |inner: &FrameInfo, outer: &FrameInfo| {
            let names = [inner, outer].map(|frame| format!("{:#}", demangle(frame.func_name().unwrap_or_default())));
            !names[0].contains('{') && names[1].strip_prefix(&names[0]).is_some_and(|rest| rest.starts_with("::{"))
        };
        let outer = stack.frames().windows(2).filter(|pair| !is_around(&pair[0], &pair[1])).map(|pair| &pair[1]);
        let mut lines: Vec<String> = stack.frames().first().into_iter().chain(outer).filter_map(line).collect();
        lines.dedup();
        lines.truncate(if has_own { LINES_MAX } else { 1 });
        lines
    }
}
