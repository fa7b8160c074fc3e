//! Scenarios and guests of earlier releases, so that their links and run files always work.
//!
//! A *guest* is a compiled Raft node. A link to a run names a built-in scenario, and a run file names its guests by
//! their hashes. Both change between releases. So `host/scenarios/releases` keeps the compressed scenarios and guests
//! of each release, and an old run unpacks them. `cargo web keep VERSION` writes that folder.

#[cfg(feature = "archive")]
use crate::archive;
use crate::gzip;
use crate::plan::Header;
use crate::{Library, Mistake, Scenario};
use serde::{Deserialize, Serialize};
use std::sync::LazyLock;

/// A release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Release {
    /// Its version.
    pub version: &'static str,
    /// The format of its run files and links. Several releases can have the same one.
    pub format: u8,
    /// The SHA-256 of its built-in guest, in hex.
    pub guest: &'static str,
}

/// Lists the releases, each with its format and the hash of its guest, and embeds their files. The linker drops unused
/// files, so they do not enlarge the module that the web page loads first.
macro_rules! releases {
    ($($version:literal $format:literal $guest:literal)*) => {
        /// Every release, the oldest first.
        pub const RELEASES: &[Release] = &[$(Release { version: $version, format: $format, guest: $guest }),*];

        /// The [`Texts`] of a release, compressed.
        fn packed_texts(version: &str) -> &'static [u8] {
            match version {
                $($version => include_bytes!(concat!("../../releases/", $version, "/texts.json.gz")),)*
                other => unreachable!("there was no release {other}"),
            }
        }

        /// The guests of a release, as one archive.
        #[cfg(feature = "archive")]
        fn packed_guests(version: &str) -> &'static [u8] {
            match version {
                $($version => include_bytes!(concat!("../../releases/", $version, "/guests.br")),)*
                other => unreachable!("there was no release {other}"),
            }
        }
    };
}

releases! {
    "0.1.0" 1 "45de79635803c95c0104543f6f1b177428767820acb6569a7faf7bee7ad60705"
    "0.1.1" 2 "0c84e486041e947200a1bc4901c876f4ce3b2c8e9ff07804b98fad13fa53a02e"
    "0.1.2" 3 "e75215d3ee0fc6c97a00c153d6f6c65262a15b2c919bf048dbfbce605e4d15e3"
    "0.1.3" 4 "e75215d3ee0fc6c97a00c153d6f6c65262a15b2c919bf048dbfbce605e4d15e3"
    "0.1.4" 4 "f8dfa6dddf679cfbab7e00564e6e04b217c84f530b7d8f94c9d19ab16cbd5372"
    "0.1.5" 5 "823dd9ce25b32728aee0122bdb62dcd3f840b45c315f751181798916f5a08a8a"
    "0.1.6" 5 "3bf56e62cf655d44d55954f1ad591ca79ec1e07d29bddf476683c2beb043371a"
    "0.1.7" 6 "3bf56e62cf655d44d55954f1ad591ca79ec1e07d29bddf476683c2beb043371a"
}

/// The texts of a release, by name.
#[derive(Debug, Serialize, Deserialize)]
pub struct Texts {
    /// The built-in scenarios, each with its name and its TOML text.
    pub scenarios: Vec<(String, String)>,
    /// The profiles, which supply the defaults of scenarios, in the same form.
    pub profiles: Vec<(String, String)>,
    /// The name and the SHA-256 (in hex) of each guest: the built-in [`NODE`] first, then those with planted bugs.
    pub guests: Vec<(String, String)>,
}

/// The name of the built-in guest among those of a release.
pub const NODE: &str = "node";

/// The size limit for the texts of a release, in bytes.
const TEXTS_MAX: usize = 16 << 20;

impl Release {
    /// Its scenarios and profiles.
    ///
    /// # Panics
    /// Never: a test reads all of them.
    #[must_use]
    #[allow(unexpected_cfgs, reason = "`cargo fuzz` sets `fuzzing`")]
    pub fn texts(&self) -> Texts {
        // A fuzzer of links would spend nearly all its time on unpacking the same texts.
        if cfg!(fuzzing) {
            static ALL: LazyLock<Vec<Texts>> = LazyLock::new(|| RELEASES.iter().map(Release::unpack_texts).collect());
            if let Some(index) = RELEASES.iter().position(|release| release == self) {
                let Texts { scenarios, profiles, guests } = &ALL[index];
                return Texts { scenarios: scenarios.clone(), profiles: profiles.clone(), guests: guests.clone() };
            }
        }
        self.unpack_texts()
    }

    fn unpack_texts(&self) -> Texts {
        let json = gzip::unpack(packed_texts(self.version), TEXTS_MAX).expect("the texts of a release are whole");
        serde_json::from_slice(&json).expect("the texts of a release can be read")
    }

    /// Returns a scenario as this release has it: the built-in scenario of the same name in this release, with the
    /// changes that `scenario` makes to today's. A user's own scenario gets the profile of this release instead.
    /// Returns `None` if this release cannot read the result. `today` has the texts of this version.
    pub fn version_from(&self, today: Library<'_>, scenario: &Scenario) -> Option<Scenario> {
        let profile = Some(&*scenario.profile);
        let texts = self.texts();

        // Find the scenario's origin in both versions: a built-in scenario, or else an empty file with its profile.
        let read_in_both =
            |read: &dyn Fn(Library<'_>) -> Result<Scenario, Mistake>| Some([read(today).ok()?, texts.with(read).ok()?]);
        let [origin_today, origin_then] = read_in_both(&|library| library.built_in(&scenario.name, profile))
            .or_else(|| read_in_both(&|library| library.read("", "", None, profile)))?;

        let mut result = origin_then.to_table().ok()?;
        rebase(&origin_today.to_table().ok()?, &scenario.to_table().ok()?, &mut result);
        crate::reader::read(&result.into()).ok()
    }

    /// The SHA-256 of its guests for a scenario, in the order of [`Scenario::guests`]. `None` if it lacks one of them.
    #[must_use]
    pub fn guest_hashes(&self, scenario: &Scenario) -> Option<Vec<String>> {
        let guests = self.texts().guests;
        let hash = |name: &Option<&str>| {
            let (_, sha256) = guests.iter().find(|(known, _)| known == name.unwrap_or(NODE))?;
            Some(sha256.clone())
        };
        scenario.guests().iter().map(hash).collect()
    }

    /// One of its guests: a broken node by its name, or the built-in one.
    #[cfg(feature = "archive")]
    #[must_use]
    pub fn guest(&self, name: Option<&str>) -> Option<Vec<u8>> {
        self.guests().into_iter().find(|(known, _)| known == name.unwrap_or(NODE)).map(|(_, bytes)| bytes)
    }

    /// All of its guests, each with its name.
    #[cfg(feature = "archive")]
    #[must_use]
    pub fn guests(&self) -> Vec<(String, Vec<u8>)> {
        archive::unpack(packed_guests(self.version)).expect("the guests of a release are whole")
    }
}

/// Applies the differences between the tables `old` and `new` to `target`.
fn rebase(old: &toml::Table, new: &toml::Table, target: &mut toml::Table) {
    for key in old.keys().chain(new.keys()) {
        match (old.get(key), new.get(key), target.get_mut(key)) {
            (old, new, _) if old == new => {}
            (Some(toml::Value::Table(old)), Some(toml::Value::Table(new)), Some(toml::Value::Table(target))) => {
                rebase(old, new, target);
            }
            (_, Some(new), _) => drop(target.insert(key.clone(), new.clone())),
            (_, None, _) => drop(target.remove(key)),
        }
    }
}

/// The releases before this version.
fn earlier_releases() -> impl Iterator<Item = &'static Release> {
    RELEASES.iter().filter(|release| release.version != env!("CARGO_PKG_VERSION"))
}

/// The earlier release whose built-in guest or broken nodes include one with a hash that starts with these bytes.
#[must_use]
pub fn with_guest(first: [u8; 4]) -> Option<&'static Release> {
    let first = format!("{:08x}", u32::from_be_bytes(first));
    let has = |release: &&Release| release.texts().guests.iter().any(|(_, sha256)| sha256.starts_with(&first));
    earlier_releases().find(has)
}

/// The release whose built-in guest has this SHA-256. If several have it, the one that wrote `format` comes first.
#[must_use]
pub fn with_built_in_guest(sha256: &str, format: u8) -> Option<&'static Release> {
    let with_guest = || RELEASES.iter().filter(|release| release.guest == sha256);
    with_guest().find(|release| release.format == format).or_else(|| with_guest().next())
}

/// The earlier release whose guests made a run, if there is one.
#[must_use]
pub fn release_of_run(header: &Header) -> Option<&'static Release> {
    let guest = header.guests.first()?;
    earlier_releases().find(|release| release.texts().guests.iter().any(|(_, sha256)| sha256 == guest))
}

/// The guest with this SHA-256, in hex, and the first release that has it.
#[cfg(feature = "archive")]
#[must_use]
pub fn guest(sha256: &str) -> Option<(&'static Release, Vec<u8>)> {
    RELEASES.iter().find_map(|release| {
        let texts = release.texts();
        let (name, _) = texts.guests.iter().find(|(_, known)| known == sha256)?;
        Some((release, release.guest(Some(name))?))
    })
}

impl Texts {
    /// The texts of this version, which ships these guests.
    #[must_use]
    pub fn current(guests: Vec<(String, String)>) -> Self {
        let owned =
            |texts: &[(&str, &str)]| texts.iter().map(|(name, text)| ((*name).into(), (*text).into())).collect();
        let Library { scenarios, profiles } = Library::CURRENT;
        Self { scenarios: owned(scenarios), profiles: owned(profiles), guests }
    }

    /// Calls a function with these texts as a library.
    pub fn with<T>(&self, what: impl FnOnce(Library<'_>) -> T) -> T {
        let scenarios: Vec<(&str, &str)> = self.scenarios.iter().map(|(name, text)| (&**name, &**text)).collect();
        let profiles: Vec<(&str, &str)> = self.profiles.iter().map(|(name, text)| (&**name, &**text)).collect();
        what(Library { scenarios: &scenarios, profiles: &profiles })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[cfg(feature = "archive")]
    #[test]
    fn every_guest_of_every_release_is_here() {
        for release in RELEASES {
            let texts = release.texts();
            assert_eq!(texts.guests[0], (NODE.to_owned(), release.guest.to_owned()));
            // Check the built-in node, and one broken node as a sample.
            for (name, sha256) in [&texts.guests[0], &texts.guests[7]] {
                let bytes = release.guest(Some(name)).unwrap_or_default();
                assert_eq!(&crate::plan::sha256(&bytes), sha256, "{name}");
                let first = RELEASES.iter().find(|first| first.guest == release.guest);
                assert_eq!(guest(sha256), first.zip(Some(bytes)), "releases can share their guests");
            }
            assert_eq!(with_guest([0x45, 0xde, 0x79, 0x63]).map(|release| release.version), Some("0.1.0"));
            assert_eq!(with_guest([0; 4]), None);
        }
    }

    #[test]
    fn every_scenario_of_every_release_can_still_be_read() {
        for release in RELEASES {
            let texts = release.texts();
            assert!(texts.scenarios.len() > 40 && texts.profiles.len() >= 4, "{}", release.version);
            texts.with(|library| {
                for (name, text) in library.scenarios {
                    let variants = crate::variants(name, text).into_iter().map(|variant| variant.whole);
                    for whole in variants.chain([(*name).to_owned()]) {
                        library.built_in(&whole, None).unwrap_or_else(|mistake| panic!("{whole}: {mistake}"));
                    }
                }
            });
        }
    }
}
