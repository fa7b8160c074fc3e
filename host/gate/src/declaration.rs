//! Reads the *declaration* of a guest, a Raft node written for raftbox. That is TOML in a custom section of its
//! WebAssembly module:
//!
//! ```text
//! survives = ['replace']    the faults that the node claims to survive
//! draw.batch = [1, 8]       the values of its setting `batch`, from which each seed draws one
//! ```

use super::refusal::{Findings, NAME_CHARS_MAX, line};
use raftbox_abi::boundary::DECLARATION;
use raftbox_scenario::Declaration;
use std::fmt::{self, Formatter};
use wasmparser::{CustomSectionReader, Parser, Payload};

/// The maximum number of characters in a message about a declaration.
const MESSAGE_CHARS_MAX: usize = 300;

/// Adds the text of a custom section, if it is a declaration.
pub(super) fn collect(section: &CustomSectionReader<'_>, text: &mut Vec<u8>) {
    if section.name() == DECLARATION {
        text.extend_from_slice(section.data());
    }
}

/// Reads the declaration of a module before its other parts are checked. A mistake in it counts as no declaration,
/// since [`admit`](super::admit) reports it.
#[must_use]
pub fn declaration(module: &[u8]) -> Declaration {
    let mut text = Vec::new();
    for payload in Parser::new(0).parse_all(module).map_while(Result::ok) {
        if let Payload::CustomSection(section) = payload {
            collect(&section, &mut text);
        }
    }
    read(&text).unwrap_or_default()
}

fn read(text: &[u8]) -> Result<Declaration, String> {
    let text = std::str::from_utf8(text).map_err(|_| "it is not UTF-8".to_owned())?;
    Declaration::read(text).map_err(|mistake| format!("{}{}: {}", mistake.file, mistake.place, mistake.reason()))
}

/// Reads the declaration of a module, and reports a mistake in it.
pub(super) fn checked(text: &[u8], findings: &mut Findings) -> Declaration {
    read(text).unwrap_or_else(|what| {
        findings.found(
            format!("custom section {DECLARATION:?}"),
            line(&what, MESSAGE_CHARS_MAX),
            "correct the declaration of the guest",
        );
        Declaration::default()
    })
}

/// Prints the lines of a declaration for `raftbox lint`.
pub(super) fn describe(declaration: &Declaration, f: &mut Formatter<'_>) -> fmt::Result {
    let Declaration { survives, draw } = declaration;
    let or_none = |list: String| if list.is_empty() { "none declared".to_owned() } else { list };

    let mut settings = Vec::new();
    for (key, values) in draw {
        let values: Vec<String> = values.iter().map(|value| line(&value.to_string(), NAME_CHARS_MAX)).collect();
        settings.push(format!("{key}: {}", values.join(", ")));
    }
    writeln!(f, "settings   {}", or_none(settings.join("; ")))?;

    let with_condition = |kind: &String| match kind.as_str() {
        "replace" => "replace, unless the empty disk completes a quorum of an outdated configuration".to_owned(),
        _ => kind.clone(),
    };
    write!(f, "survives   {}", or_none(Vec::from_iter(survives.iter().map(with_condition)).join("; ")))
}
