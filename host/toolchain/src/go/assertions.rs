//! Switches on the SDK of Antithesis, so that a program reports its assertions.

use super::flags::Flags;
use super::{Package, Toolchain, WASI, printed};

const MODULE: &str = "github.com/antithesishq/antithesis-sdk-go";
/// Some versions of the SDK need the first tag, and the others have the second one to switch it off.
const TAGS: [&str; 2] = ["enable_antithesis_sdk", "no_antithesis_sdk"];

/// Returns the last list of tags among some flags.
fn tags<'a>(words: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    words.filter_map(|word| word.trim_start_matches('-').strip_prefix("tags=")).last()
}

impl Toolchain {
    /// Returns the flags with the tag for the SDK, if the module of a package uses it.
    pub(super) fn with_assertions(&self, package: &Package, flags: &Flags) -> Flags {
        let mut flags = flags.clone();
        let uses = std::fs::read_to_string(package.module.join("go.mod")).is_ok_and(|text| text.contains(MODULE));
        if uses && flags.is_steady() {
            let usual = printed(&["env".into(), "GOFLAGS".into()], self.place(&flags), WASI).unwrap_or_default();
            let own = tags(usual.split_whitespace().chain(flags.build.iter().map(String::as_str))).unwrap_or_default();
            let all = Vec::from_iter(own.split([',', ' ']).filter(|tag| !tag.is_empty()).chain([TAGS[0]])).join(",");
            flags.build.extend((!own.contains(TAGS[1])).then(|| format!("-tags={all}")));
        }
        flags
    }
}
