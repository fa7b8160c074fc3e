//! Share links: a plan (a scenario, a seed and the user's steps) and a position in its run, as a text that fits after
//! the `#` of a URL.
//!
//! A [`ShareLink`] is encoded in a compact binary form, and written with the 64 characters that a URL does not escape.
//! It contains the name of a built-in scenario. For any other scenario, it contains the differences from its *profile*
//! (the built-in scenario that gives its defaults) in TOML, and the steps in the same form as interventions. So 100
//! interventions fit into less than 2,000 characters. The first byte is the version, and the last bytes are a checksum.
//! So raftbox can distinguish an incomplete link from one of a newer version. Numbers and lengths have a variable size:
//!
//! ```text
//! format       1 byte
//! seed         a number
//! guest        4 bytes of its SHA-256
//! digest       0, or 1 and 8 bytes
//! cursor       0, or the event + 1
//! scenario     4 bytes of its hash, its `kind`, and a text; after a text of differences, its steps
//! steps        the number of interventions, the steps that a user has added, and each one
//! checksum     4 bytes
//! ```
//!
//! Scenarios and profiles change between releases. So a link also contains a hash of its scenario. raftbox looks for
//! this hash in the scenarios of this version and of all [releases](raftbox_scenario::compat::kept_releases). It begins
//! with the release that had the guest of the link, because the hash does not cover descriptions and expectations. A
//! link does not contain the *guest*, the WebAssembly module of the nodes. It has the first bytes of the guest's hash
//! and of the run's digest, so raftbox can check whether the run is the same.
//!
//! `compat/formats.rs` describes the links of earlier releases.

use crate::compat::formats::LinkQuirks;
use crate::run_file::RunFile;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use raftbox_event::trace::Digest;
use raftbox_scenario::compat::formats::{have_same_packed_keys, migrate, packed_json};
use raftbox_scenario::compat::kept_releases::{self, RELEASES, Release};
use raftbox_scenario::plan::{Header, Plan};
use raftbox_scenario::step::Step;
use raftbox_scenario::step::encode::{Pack as _, Reader};
use raftbox_scenario::{Library, Mistake, Scenario, WrongKey, parted};
use raftbox_scenario::{has_all_required_fields, strip};
use xxhash_rust::xxh3::xxh3_64;

/// The version of the format that raftbox writes, which is the first byte of a link. It also reads older versions.
pub const FORMAT: u8 = 7;

/// The maximum number of characters in a link.
pub const LETTERS_MAX: usize = 256 << 10;

/// The start of a link with the events of a run. `browser.js` in the page reads it.
pub const RECORDED: &str = "run=events:";

/// Returns a link with all events of a run. A browser cannot run programs, so their runs are shared in this way.
///
/// # Errors
/// If the link would be longer than [`LETTERS_MAX`].
pub fn recorded(run: &RunFile) -> Result<String, Broken> {
    within_limit(format!("{RECORDED}{}", URL_SAFE_NO_PAD.encode(raftbox_scenario::gzip::pack(&run.write()))))
}

/// Returns a link, unless it is too long to be opened.
///
/// # Errors
/// If it is longer than [`LETTERS_MAX`].
pub fn within_limit(link: String) -> Result<String, Broken> {
    if link.len() > LETTERS_MAX { Err(Broken::TooLong(link.len())) } else { Ok(link) }
}

/// A run to share.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareLink {
    /// The plan of the run.
    pub plan: Plan,
    /// The first 4 bytes of the SHA-256 of its guest.
    pub guest: [u8; 4],
    /// The first 8 bytes of its digest, if the run reached its end.
    pub digest: Option<[u8; 8]>,
    /// The event that the page shows.
    pub cursor: Option<u64>,
}

/// A link together with the version of its format.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Written {
    /// The contents of the link.
    pub link: ShareLink,
    /// The version of the format.
    pub format: u8,
}

/// The reason why a link is not valid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Broken {
    /// The link is empty.
    #[error("this link is empty; `raftbox run --share` prints one")]
    Empty,
    /// The link is too long.
    #[error("this link has {0} characters; the maximum is {LETTERS_MAX}")]
    TooLong(usize),
    /// The link contains a character that no link has.
    #[error("this is not a link: character {place} is {letter:?}, which no link contains; copy it again")]
    Letter {
        /// The character.
        letter: char,
        /// Its position in the link, from 1.
        place: usize,
    },
    /// The link has a newer format.
    #[error("this link has format {0}, and this raftbox reads formats 1 to {FORMAT}; use a newer raftbox")]
    Version(u8),
    /// A part of the link is missing or changed.
    #[error("this link is damaged or incomplete; copy all of it again")]
    Damaged,
    /// The link is complete, but this version cannot read it.
    #[error("this raftbox cannot read a part of this link: {0}; open the link with the raftbox that made it")]
    Unknown(String),
    /// No known release has this version of the scenario.
    #[error(
        "this raftbox does not have the version of the scenario that this link uses; try a newer raftbox, or ask for the \
         run file"
    )]
    Unreleased,
    /// The run needs a module, which a link cannot contain.
    #[error(
        "a link cannot hold the module {0} of this run; share a run file or a page instead (`raftbox run` with --out or --html)"
    )]
    Module(String),
    /// The plan is not valid.
    #[error("this link is not valid at {key}: {what}")]
    Plan {
        /// The key with the mistake.
        key: String,
        /// The mistake.
        what: String,
    },
}

/// The encodings of a scenario.
mod kind {
    pub(super) const BUILT_IN: u64 = 0;
    pub(super) const DIFFERENCE: u64 = 1;
    pub(super) const WHOLE: u64 = 2;
}

impl ShareLink {
    /// Creates a link to a plan and the guest with this hash, in hex.
    #[must_use]
    pub fn new(plan: Plan, guest_sha256: &str) -> Self {
        Self { plan, guest: hash_prefix(guest_sha256), digest: None, cursor: None }
    }

    /// Adds the digest of the run to the link.
    #[must_use]
    pub fn with_digest(self, digest: Digest) -> Self {
        Self { digest: Some(digest_prefix(digest)), ..self }
    }

    /// Whether a run with this digest is the shared run. `None` if the link has no digest.
    #[must_use]
    pub fn is_of(&self, digest: Digest) -> Option<bool> {
        self.digest.map(|prefix| prefix == digest_prefix(digest))
    }

    /// Whether the guest with this hash, in hex, made the shared run.
    #[must_use]
    pub fn is_by(&self, guest_sha256: &str) -> bool {
        self.guest == hash_prefix(guest_sha256)
    }

    /// Returns the link as a text.
    #[must_use]
    pub fn encode(&self) -> String {
        Written { link: self.clone(), format: FORMAT }.encode()
    }

    /// Reads a link, or a URL that ends with `#` and a link.
    ///
    /// # Errors
    /// If the link is not valid. The message says what to do.
    pub fn decode(text: &str) -> Result<Self, Broken> {
        Written::decode(text).map(|written| written.link)
    }
}

impl Written {
    /// Returns the identity of the shared run, with which its digest starts.
    #[must_use]
    pub fn identity(&self, header: &Header) -> Vec<u8> {
        header.identity(self.format)
    }

    /// Returns the link as a text.
    #[must_use]
    pub fn encode(&self) -> String {
        URL_SAFE_NO_PAD.encode(self.to_bytes(pack_scenario))
    }

    /// Returns the binary form of the link, with a scenario that refers to no built-in scenario or profile.
    #[must_use]
    pub fn self_contained_bytes(&self) -> Vec<u8> {
        self.to_bytes(|_, quirks, scenario| pack_whole_scenario(quirks, scenario))
    }

    fn to_bytes(&self, pack_scenario: fn(Library<'_>, LinkQuirks, &Scenario) -> Vec<u8>) -> Vec<u8> {
        let Self { link: ShareLink { plan, guest, digest, cursor }, format } = self;
        let mut out = vec![*format];
        plan.seed.pack(&mut out);
        out.extend_from_slice(guest);
        out.push(u8::from(digest.is_some()));
        out.extend(digest.iter().flatten());
        cursor.map_or(0, |event| event.saturating_add(1)).pack(&mut out);

        let quirks = LinkQuirks::from_format(*format);
        let pack_with = |library: Library<'_>| pack_scenario(library, quirks, &plan.scenario);
        if let Some(release) = quirks.implied_release {
            out.extend(release.texts().with(pack_with));
        } else {
            // A run of an earlier release can be shorter in terms of that release's scenarios.
            out.extend_from_slice(&hash(quirks, &plan.scenario));
            let by_release = kept_releases::with_guest(*guest).map(|release| release.texts().with(pack_with));
            let shortest = by_release.into_iter().chain([pack_with(Library::CURRENT)]).min_by_key(Vec::len);
            out.extend(shortest.into_iter().flatten());
        }
        pack_steps(&plan.interventions, &mut out);

        let checksum = xxh3_64(&out).to_le_bytes();
        out.extend_from_slice(&checksum[..4]);
        out
    }

    /// Reads a link, or a URL that ends with `#` and a link.
    ///
    /// # Errors
    /// If the link is not valid. The message says what to do.
    pub fn decode(text: &str) -> Result<Self, Broken> {
        Self::decode_with(Library::CURRENT, text)
    }

    /// Like `decode`, with `today` in place of the built-in scenarios and profiles of this version.
    fn decode_with(today: Library<'_>, text: &str) -> Result<Self, Broken> {
        let text = text.trim();
        let text = text.rsplit_once('#').map_or(text, |(_, fragment)| fragment);
        // The page's own URLs have the form `#link=…&guest=…`.
        let text = text.split('&').find_map(|part| part.strip_prefix("link=")).unwrap_or(text);
        Self::from_bytes_with(today, &decode_base64(text)?)
    }

    /// Reads the binary form of a link.
    ///
    /// # Errors
    /// If the link is not valid.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, Broken> {
        Self::from_bytes_with(Library::CURRENT, bytes)
    }

    fn from_bytes_with(today: Library<'_>, bytes: &[u8]) -> Result<Self, Broken> {
        let (body, checksum) = bytes.split_last_chunk::<4>().ok_or(Broken::Damaged)?;
        let (format, rest) = body.split_first().ok_or(Broken::Damaged)?;
        if xxh3_64(body).to_le_bytes()[..4] != *checksum {
            return Err(Broken::Damaged);
        }
        match format {
            1..=FORMAT => {
                let link = Self::read(today, LinkQuirks::from_format(*format), &mut Reader(rest))?;
                Ok(Self { link, format: *format })
            }
            newer => Err(Broken::Version(*newer)),
        }
    }

    fn read(today: Library<'_>, quirks: LinkQuirks, from: &mut Reader<'_>) -> Result<ShareLink, Broken> {
        let unknown = |what: &str| Broken::Unknown(what.into());
        let LinkHead { seed, guest, digest, cursor, version } =
            LinkHead::unpack(quirks, from).ok_or_else(|| unknown("its head"))?;
        let scenario = unpack_scenario(from, today, quirks, guest, version)?;
        let interventions = unpack_steps(from)?;
        if !from.0.is_empty() {
            return Err(unknown("the data after its end"));
        }

        scenario.check().map_err(invalid_plan)?;
        if let Some(module) = scenario.modules().next() {
            return Err(Broken::Module(module.into()));
        }
        scenario.check_steps("interventions", &interventions).map_err(invalid_plan)?;
        Ok(ShareLink { plan: Plan { scenario, seed, interventions }, guest, digest, cursor })
    }
}

fn invalid_plan(WrongKey { key, what }: WrongKey) -> Broken {
    Broken::Plan { key, what }
}

/// The fields of a link between its format and its scenario.
struct LinkHead {
    seed: u64,
    guest: [u8; 4],
    digest: Option<[u8; 8]>,
    cursor: Option<u64>,
    version: ScenarioVersion,
}

impl LinkHead {
    fn unpack(quirks: LinkQuirks, from: &mut Reader<'_>) -> Option<Self> {
        let seed = u64::unpack(from)?;
        let guest = from.take(4)?.try_into().ok()?;
        let digest = match from.take(1)? {
            [0] => None,
            [1] => Some(from.take(8)?.try_into().ok()?),
            _ => return None,
        };
        let cursor = u64::unpack(from)?.checked_sub(1);
        let version = match quirks.implied_release {
            Some(release) => ScenarioVersion::InRelease(release),
            None => ScenarioVersion::WithHash(from.take(4)?.try_into().ok()?),
        };
        Some(Self { seed, guest, digest, cursor, version })
    }
}

/// Returns the bytes for the characters of a link.
///
/// # Errors
/// If the text is empty, too long, or no base64.
pub fn decode_base64(text: &str) -> Result<Vec<u8>, Broken> {
    if text.is_empty() {
        return Err(Broken::Empty);
    }
    if text.len() > LETTERS_MAX {
        return Err(Broken::TooLong(text.len()));
    }
    let is_foreign = |(_, letter): &(usize, char)| !letter.is_ascii_alphanumeric() && !['-', '_'].contains(letter);
    if let Some((place, letter)) = (1..).zip(text.chars()).find(is_foreign) {
        return Err(Broken::Letter { letter, place });
    }
    URL_SAFE_NO_PAD.decode(text).map_err(|_| Broken::Damaged)
}

/// Returns the first bytes of a digest.
fn digest_prefix(digest: Digest) -> [u8; 8] {
    let [head @ .., _, _, _, _, _, _, _, _] = digest.0.to_be_bytes();
    head
}

/// Returns the first bytes of a hash in hex. An invalid hash gives zeros.
fn hash_prefix(sha256: &str) -> [u8; 4] {
    let first = sha256.get(..8).and_then(|hex| u32::from_str_radix(hex, 16).ok());
    first.unwrap_or_default().to_be_bytes()
}

/// Writes the number of steps, and each step. The time or the event of a step is stored relative to an earlier one.
fn pack_steps(steps: &[Step], out: &mut Vec<u8>) {
    (steps.len() as u64).pack(out);
    let mut before = [0; 2];
    for step in steps {
        step.pack(&mut before, out);
    }
}

fn unpack_steps(from: &mut Reader<'_>) -> Result<Vec<Step>, Broken> {
    let unknown = |number: u64| Broken::Unknown(format!("its step {number}"));
    let count = u64::unpack(from).ok_or_else(|| unknown(0))?;
    let mut before = [0; 2];
    let mut steps = Vec::new();
    for number in 1..=count {
        let step = Step::unpack(&mut before, from).ok_or_else(|| unknown(number))?;
        let wrong = |what| Broken::Plan { key: format!("step {number}"), what };
        steps.push(step.map_err(wrong)?);
    }
    Ok(steps)
}

/// Returns the first bytes of a hash of a scenario. The hash includes everything that determines its runs.
fn hash(quirks: LinkQuirks, scenario: &Scenario) -> [u8; 4] {
    let plan = Plan { scenario: scenario.clone(), seed: 0, interventions: Vec::new() };
    let identity = Header::by(plan, Vec::new()).identity(quirks.format_of_hashed_identity);
    let [hash @ .., _, _, _, _] = xxh3_64(&identity).to_be_bytes();
    hash
}

fn pack_scenario(library: Library<'_>, quirks: LinkQuirks, scenario: &Scenario) -> Vec<u8> {
    let mut out = Vec::new();
    let known = library.scenarios.iter().any(|(name, _)| *name == parted(&scenario.name).0);
    if known && library.built_in(&scenario.name, None).as_ref() == Ok(scenario) {
        kind::BUILT_IN.pack(&mut out);
        scenario.name.pack(&mut out);
    } else if let Some(text) = difference(library, quirks, scenario) {
        kind::DIFFERENCE.pack(&mut out);
        text.pack(&mut out);
        pack_steps(&scenario.step, &mut out);
    } else {
        return pack_whole_scenario(quirks, scenario);
    }
    out
}

fn pack_whole_scenario(quirks: LinkQuirks, scenario: &Scenario) -> Vec<u8> {
    let mut out = Vec::new();
    kind::WHOLE.pack(&mut out);
    if quirks.has_packed_keys {
        packed_json(scenario).pack(&mut out);
    } else {
        serde_json::to_string(scenario).expect("every field has a JSON form").pack(&mut out);
    }
    out
}

/// Says which version of the built-in scenarios and profiles the names in a link mean.
#[derive(Clone, Copy)]
enum ScenarioVersion {
    /// The version in which the link's scenario has this hash.
    WithHash([u8; 4]),
    InRelease(&'static Release),
}

/// Reads a scenario. To find a hash, it tries the release with this guest, then `today`, and then each release.
fn unpack_scenario(
    from: &mut Reader<'_>,
    today: Library<'_>,
    quirks: LinkQuirks,
    guest: [u8; 4],
    version: ScenarioVersion,
) -> Result<Scenario, Broken> {
    let unknown = |what: &str| Broken::Unknown(what.into());
    let kind = u64::unpack(from).ok_or_else(|| unknown("its scenario"))?;
    let text = String::unpack(from).ok_or_else(|| unknown("its scenario"))?;
    let steps = if kind == kind::DIFFERENCE { unpack_steps(from)? } else { Vec::new() };

    let read = |library: Library<'_>| {
        let mistake = |mistake: Mistake| Broken::Plan { key: "its scenario".into(), what: mistake.what };
        let scenario = match kind {
            kind::BUILT_IN => library.built_in(&text, None).map_err(mistake)?,
            kind::DIFFERENCE => {
                Scenario { step: steps.clone(), ..library.read_unchecked("link", &text).map_err(mistake)? }
            }
            kind::WHOLE => serde_json::from_slice(text.as_bytes())
                .map_err(|error| Broken::Plan { key: "its scenario".into(), what: error.to_string() })?,
            _ => return Err(unknown("its scenario")),
        };
        if quirks.has_packed_keys { migrate(scenario).map_err(invalid_plan) } else { Ok(scenario) }
    };

    let read_in_release = |release: &Release| release.texts().with(read);
    let wanted = match version {
        ScenarioVersion::WithHash(hash) => hash,
        ScenarioVersion::InRelease(release) => return read_in_release(release),
    };

    let has_wanted_hash =
        |scenario: &Result<Scenario, Broken>| scenario.as_ref().is_ok_and(|scenario| hash(quirks, scenario) == wanted);
    if let Some(scenario) = kept_releases::with_guest(guest).map(read_in_release).filter(has_wanted_hash) {
        return scenario;
    }
    let current = read(today);
    if has_wanted_hash(&current) {
        return current;
    }
    let found = RELEASES.iter().rev().map(read_in_release).find(has_wanted_hash);
    found.unwrap_or_else(|| Err(current.err().unwrap_or(Broken::Unreleased)))
}

/// Returns the differences between a scenario and its profile as TOML, without the steps. Returns `None` if the
/// scenario lacks a value that its profile has, because TOML cannot express this.
fn difference(library: Library<'_>, quirks: LinkQuirks, scenario: &Scenario) -> Option<String> {
    let without_steps = Scenario { step: Vec::new(), ..scenario.clone() };
    let base = library.read("profile", "", None, Some(&scenario.profile)).ok()?;
    let mut table = without_steps.to_table().ok()?;
    strip(&mut table, &base.to_table().ok()?);
    table.insert("profile".into(), scenario.profile.clone().into());

    // A link in the format of an earlier release must also open in that release.
    if quirks.has_packed_keys && !(has_all_required_fields(&table) && have_same_packed_keys(scenario, &base)) {
        return None;
    }

    let text = toml::to_string(&table).ok()?;
    (library.read("link", &text, None, None) == Ok(without_steps)).then_some(text)
}

#[cfg(test)]
mod tests;
