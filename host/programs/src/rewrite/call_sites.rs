//! The table of a Rust program's call sites, from which the host gets source lines without debug information.
//!
//! `lower` builds the table, and stores it as JSON in a custom section of the module. It has the calls in the user's
//! own code, and each call of a library at which a thread can be [interrupted](crate::schedule::interrupt). A site
//! has a file, a line, and an *action*: the short name of the called function, such as `Mutex::lock`.
//!
//! At an interruption, the program passes the number of its site. For a stack, the host looks up each frame in `calls`:
//!
//! ```text
//! frame   function 812, offset 96   ──calls──▶   site 7   ──sites──▶   src/store.rs:41, Mutex::lock
//! ```

use super::origins::path_of;
use raftbox_observe::source::Frame;
use rustc_demangle::demangle;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wasmparser::{Parser, Payload};
use wasmtime::{FrameInfo, WasmBacktrace};

/// The name of their section.
pub(crate) const SECTION: &str = "raftbox.places";
/// This bit in a site's number marks the first possible interruption after the call at that site has returned.
pub(crate) const AFTER: u32 = 1 << 31;
/// The most lines of a stack.
const LINES_MAX: usize = 12;
/// The packages whose functions a stack leaves out.
const HIDDEN_PACKAGES: [&str; 5] = ["alloc", "core", "raftbox_libc", "std", "test"];

/// A call site. Its file and its action are indexes for [`CallSites::text`].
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

/// The stored form of a [`Site`], which is shorter without the names of its fields.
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
    /// The paths and names that the sites refer to, each once.
    texts: Vec<String>,
    #[serde(skip)]
    text_indexes: BTreeMap<String, usize>,
    /// The first one has the number 1.
    sites: Vec<Site>,
    /// The function of each site, as the index of a text. Modules of release 0.1.3 have none.
    #[serde(default)]
    functions: Vec<usize>,
    /// The calls in the user's own code, sorted. Each is the index of a function, an offset in it, and a site's number.
    pub(crate) calls: Vec<[u32; 3]>,
    /// Whether the module has the loops of [`check_fuel`](super::check_fuel). Those of releases up to 0.1.5 have none.
    #[serde(default)]
    pub(crate) checks_fuel_after_copies: bool,
    /// Whether its runs end with a [census](raftbox_observe::census). Those of releases up to 0.1.6 do not.
    #[serde(default)]
    pub(crate) takes_census: bool,
}

impl CallSites {
    /// Reads the table of a module. Only a Rust program with threads has one.
    pub(crate) fn of(module: &[u8]) -> Option<Self> {
        Parser::new(0).parse_all(module).flatten().find_map(|payload| match payload {
            Payload::CustomSection(section) if section.name() == SECTION => serde_json::from_slice(section.data()).ok(),
            _ => None,
        })
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("texts and numbers are JSON")
    }

    /// Returns the index of a text, which is added if it is new.
    pub(crate) fn intern(&mut self, text: &str) -> usize {
        *self.text_indexes.entry(text.into()).or_insert_with(|| {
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
    fn site_number(&self, frame: &FrameInfo) -> Option<u32> {
        let wanted = [frame.func_index(), u32::try_from(frame.func_offset()?).ok()?];
        let index = self.calls.binary_search_by(|&[function, offset, _]| [function, offset].cmp(&wanted)).ok()?;
        let [_, _, site_number] = self.calls[index];
        Some(site_number)
    }

    fn site_of_frame(&self, frame: &FrameInfo) -> Option<Site> {
        self.site(self.site_number(frame)?)
    }

    /// Returns the calls of a stack in the user's own code.
    pub(crate) fn frames(&self, stack: &WasmBacktrace) -> impl Iterator<Item = Frame> {
        stack.frames().iter().filter_map(|frame| {
            let number = self.site_number(frame)?;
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
        stack.frames().iter().find_map(|frame| self.site_of_frame(frame))
    }

    /// Formats the frames of a stack. If it has calls in the user's own code, only those are shown, and otherwise only
    /// the innermost function of a dependency.
    pub(crate) fn lines(&self, stack: &WasmBacktrace) -> Vec<String> {
        let has_own_call = self.own_call(stack).is_some();
        let frames = stack.frames();
        let mut lines = Vec::new();
        for (index, frame) in frames.iter().enumerate() {
            // `#[test]` puts a closure around its function.
            let is_test_wrapper = index > 0 && is_closure_of(frame, &frames[index - 1]);
            if !is_test_wrapper {
                lines.extend(self.format_frame(frame, has_own_call));
            }
        }

        lines.dedup();
        lines.truncate(if has_own_call { LINES_MAX } else { 1 });
        lines
    }

    /// Returns a line such as `src/store.rs:41 in kv::Store::put`, unless the frame is left out.
    fn format_frame(&self, frame: &FrameInfo, stack_has_own_call: bool) -> Option<String> {
        let name = path_of(frame.func_name()?);
        let shows_name =
            name.split_once("::").is_some_and(|(package, _)| package.len() > 1 && !HIDDEN_PACKAGES.contains(&package));
        match self.site_of_frame(frame) {
            Some(site) if shows_name => Some(format!("{} in {name}", self.line(site))),
            Some(site) => Some(self.line(site)),
            None if shows_name && !stack_has_own_call => Some(name),
            None => None,
        }
    }
}

/// Whether a frame is a closure that the function of another frame defines, as `a::f::{{closure}}` is for `a::f`.
fn is_closure_of(closure: &FrameInfo, function: &FrameInfo) -> bool {
    let name = |frame: &FrameInfo| format!("{:#}", demangle(frame.func_name().unwrap_or_default()));
    let function_name = name(function);
    !function_name.contains('{')
        && name(closure).strip_prefix(&function_name).is_some_and(|rest| rest.starts_with("::{"))
}
