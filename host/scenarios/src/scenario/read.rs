//! Reads a scenario from TOML. It merges three layers of tables, and a later one overrides an earlier one:
//!
//! ```text
//! the profile, a built-in file of defaults    nodes = 5    for = "10s"
//! the user's file                             nodes = 3
//! its table [variant.NAME], if one is chosen               for = "1s"
//! the result                                  nodes = 3    for = "1s"
//! ```
//!
//! The merged table no longer knows its lines. So each error has the path of its key, and is looked up in the text.

use super::{SHRUNK_MARK, hints};
use crate::mistake::{Mistake, WrongKey, describe_unknown, find};
use crate::program::chaos_faults_of_programs;
use crate::reader::{self, ErrorKind, PathPart, ValueError};
use crate::switches::UndescribedFault;
use crate::{OwnFile, PROFILES, Program, Scenario, profile_text, seed, switches, variant};

/// Merges `over` into `under`: tables are merged, other values replace the old ones.
pub(crate) fn merge_tables(under: &mut toml::Table, over: &toml::Table) {
    for (key, value) in over {
        match (under.get_mut(key), value) {
            (Some(toml::Value::Table(under)), toml::Value::Table(over)) => merge_tables(under, over),
            _ => drop(under.insert(key.clone(), value.clone())),
        }
    }
}

/// Removes the values from a table that are equal in another table.
pub fn strip(table: &mut toml::Table, base: &toml::Table) {
    table.retain(|key, value| match (value, base.get(key)) {
        (toml::Value::Table(table), Some(toml::Value::Table(base))) => {
            strip(table, base);
            !table.is_empty()
        }
        (value, Some(base)) => value != base,
        (_, None) => true,
    });
}

/// Whether the keys of a scenario can be read without taking a required field of a fault from its profile. Releases up
/// to 0.1.6 read only such keys.
#[must_use]
pub fn has_all_required_fields(keys: &toml::Table) -> bool {
    let mut without_switches = keys.clone();
    switches::remove(&mut without_switches);
    Scenario::from_table(without_switches, &toml::Table::new()).is_ok()
}

impl Scenario {
    /// Reads a scenario, and fills in the defaults of its profile, or of the given one. Mistakes are reported with the
    /// name `file`.
    ///
    /// # Errors
    /// The first mistake, with its place.
    pub fn read(file: &str, text: &str, profile: Option<&str>) -> Result<Self, Mistake> {
        Self::read_variant(file, text, None, profile)
    }

    /// Reads a variant of a scenario, or the scenario itself.
    ///
    /// # Errors
    /// The first mistake, with its place, or an unknown variant.
    pub fn read_variant(file: &str, text: &str, variant: Option<&str>, profile: Option<&str>) -> Result<Self, Mistake> {
        Self::read_seeded(file, text, variant, profile).map(|(scenario, _)| scenario)
    }

    /// Reads a variant of a scenario, or the scenario itself, and the seed in the file.
    ///
    /// # Errors
    /// The first mistake, with its place, or an unknown variant.
    pub fn read_seeded(
        file: &str,
        text: &str,
        variant: Option<&str>,
        profile: Option<&str>,
    ) -> Result<(Self, Option<u64>), Mistake> {
        let (scenario, seed) = Self::read_over(PROFILES, file, text, variant, profile)?;
        // A file that `shrink` wrote can keep a key whose fault was not needed.
        if !text.starts_with(SHRUNK_MARK) {
            scenario.refuse_unused_keys(file, OwnFile { text, variant })?;
        }
        Ok((scenario, seed))
    }

    /// Reads a variant of a scenario, or the scenario itself, with one of these profiles, and the seed.
    pub(crate) fn read_over(
        profiles: &[(&str, &str)],
        file: &str,
        text: &str,
        variant: Option<&str>,
        profile: Option<&str>,
    ) -> Result<(Self, Option<u64>), Mistake> {
        let (scenario, seed) = Self::parse(profiles, file, text, variant, profile)?;
        scenario.check_new().map_err(|wrong| locate_mistake(file, OwnFile { text, variant }, wrong))?;
        Ok((scenario, seed))
    }

    /// Merges the profile, the file and the variant. It does not check whether the values fit together.
    pub(crate) fn parse(
        profiles: &[(&str, &str)],
        file: &str,
        text: &str,
        variant: Option<&str>,
        profile: Option<&str>,
    ) -> Result<(Self, Option<u64>), Mistake> {
        let mistake = |offset: Option<usize>, what: String| Mistake::at(file, text, offset, what);
        let wrong_value = |error: ValueError| mistake(error.offset(text, &[]), hints::describe(&error));
        // `prefix` is the path of the table with the switch, such as `variant.b.`.
        let wrong_switch = |prefix: &str, UndescribedFault { key }| {
            let what = format!("the profile does not have {key}, so true is not enough; describe it with a table");
            mistake(find(text, &format!("{prefix}faults.{key}")), what)
        };
        let mut file_table = reader::parse(file, text)?;

        // Begin with the profile. If the caller has chosen it, the file is not to blame for its name.
        let own_profile = file_table.get("profile").and_then(toml::Value::as_str);
        let profile_name = &profile.or(own_profile).map_or_else(|| Self::default().profile, str::to_owned);
        let defaults = profile_text(profiles, profile_name)
            .map_err(|what| mistake(find(text, "profile").filter(|_| profile.is_none()), what))?;
        let mut merged = reader::parse(profile_name, defaults)?;

        // The file must be valid without its variants, and without its profile, except for the fields of faults.
        // A *switch*, such as `crash = false`, refers to the profile, so it is left out here.
        let profile_faults = &faults_of_profile(profile_name, &merged, file_table.contains_key("program"));
        let mut without_switches = file_table.clone();
        switches::remove(&mut without_switches);
        let (file_alone, _) = Self::from_table(without_switches, profile_faults).map_err(wrong_value)?;

        // Add the file.
        let variants = variant::take_variants(&mut file_table).map_err(|what| mistake(find(text, "variant"), what))?;
        if file_table.contains_key("program") {
            Self::check_keys_of_programs(file_table.keys())
                .map_err(|WrongKey { key, what }| mistake(find(text, &key), what))?;
            fit_profile_to_programs(&mut merged, file_table.contains_key("client"));
        }
        switches::apply(&merged, &mut file_table).map_err(|fault| wrong_switch("", fault))?;
        merge_tables(&mut merged, &file_table);

        // Add the variant.
        if let Some(variant) = variant {
            let Some(mut variant_table) = variants.get(variant).cloned() else {
                let known: Vec<_> = variants.keys().map(String::as_str).collect();
                let what = match known.as_slice() {
                    [] => "this scenario has no variants".into(),
                    known => describe_unknown("variant", variant, known),
                };
                return Err(mistake(None, what));
            };
            let prefix = format!("variant.{variant}.");
            if variant_table.get("profile").is_some_and(|name| name.as_str() != Some(&file_alone.profile)) {
                let what = "this has no effect: a variant has the profile of its file; use --profile for another one";
                return Err(mistake(find(text, &format!("{prefix}profile")), what.into()));
            }
            if variant_table.contains_key("name") {
                let what = "this has no effect: a variant has the name of its file and of its table; use `about`";
                return Err(mistake(find(text, &format!("{prefix}name")), what.into()));
            }
            switches::apply(&merged, &mut variant_table).map_err(|fault| wrong_switch(&prefix, fault))?;
            variant::merge_variant(&mut merged, &variant_table);
            merged.insert("name".into(), variant::full_name(&file_alone.name, variant).into());
        }

        merged.insert("profile".into(), profile_name.as_str().into());
        Self::from_table(merged, profile_faults).map_err(|mut error| {
            let Some(variant) = variant else { return wrong_value(error) };
            // The steps of a variant follow those of the file.
            if let [PathPart::Key(key), PathPart::Item(index), ..] = &mut error.path[..]
                && key == "step"
            {
                *index = index.saturating_sub(file_alone.step.len());
            }
            let offset = error.offset(text, &["variant", variant]);
            mistake_in_variant(file, text, variant, offset, &hints::describe(&error))
        })
    }

    /// Converts a table to a scenario and its seed. If a fault lacks a required field, `profile_faults` provides it.
    fn from_table(mut table: toml::Table, profile_faults: &toml::Table) -> Result<(Self, Option<u64>), ValueError> {
        let seed = seed::take(&mut table)?;
        let mut file = toml::Value::from(table);
        let mut scenario: Self = loop {
            match reader::read(&file) {
                Ok(scenario) => break scenario,
                Err(error) => add_missing_field(&mut file, &error, profile_faults).ok_or(error)?,
            }
        };
        scenario.fill_operator_defaults();
        // The web page starts no programs, and the scenario of a recorded run is complete.
        if let Some(program) = scenario.program.as_mut().filter(|_| !cfg!(target_family = "wasm")) {
            program.pass_on_keys();
            scenario.drop_schedule_flags();
        }
        Ok((scenario, seed))
    }

    /// Refuses a key that has no effect here, unless the file shares it with a variant in which it has one.
    fn refuse_unused_keys(&self, file: &str, own: OwnFile<'_>) -> Result<(), Mistake> {
        let OwnFile { text, variant } = own;
        let is_used_in = |variant: Option<&str>, wrong: &WrongKey| {
            let other = Self::read_over(PROFILES, file, text, variant, None);
            other.is_ok_and(|(other, _)| !other.unused_keys(OwnFile { text, variant }).contains(wrong))
        };
        let is_used_elsewhere = |wrong: &WrongKey| {
            let is_shared = variant.is_none_or(|name| find(text, &format!("variant.{name}.{}", wrong.key)).is_none());
            let in_a_variant = || variant::variants("", text).iter().any(|one| is_used_in(Some(&one.name), wrong));
            is_shared && (is_used_in(None, wrong) || in_a_variant())
        };
        match self.unused_keys(own).into_iter().find(|wrong| !is_used_elsewhere(wrong)) {
            Some(unused) => Err(locate_mistake(file, own, unused)),
            None => Ok(()),
        }
    }
}

/// Returns the table `[faults]` of a profile, with each kind that a file can change in part.
///
/// For real servers, `chaos` gets more kinds, such as `kill`, but only when raftbox has timed their elections and reads
/// the file again. Until then, the unscaled values of those kinds stand in.
fn faults_of_profile(name: &str, profile: &toml::Table, has_programs: bool) -> toml::Table {
    // The web page starts no programs.
    let gets_more_kinds = name == "chaos" && has_programs && !cfg!(target_family = "wasm");
    let mut faults = if gets_more_kinds { chaos_faults_of_programs() } else { toml::Table::new() };
    if let Some(toml::Value::Table(own)) = profile.get("faults") {
        merge_tables(&mut faults, own);
    }
    faults
}

/// Mends an error such as "`[faults.crash]` needs `lasts`" with the value of the profile. Returns `None` for any other
/// error, and if the profile lacks that value too.
fn add_missing_field(file: &mut toml::Value, error: &ValueError, profile_faults: &toml::Table) -> Option<()> {
    let ErrorKind::MissingKey(field) = error.kind else { return None };
    let [PathPart::Key(table), PathPart::Key(kind)] = error.path.as_slice() else { return None };
    if table != "faults" {
        return None;
    }

    let value = profile_faults.get(kind)?.get(field)?;
    let fault = file.get_mut(table)?.get_mut(kind)?.as_table_mut()?;
    let was_missing = fault.insert(field.into(), value.clone()).is_none();
    was_missing.then_some(())
}

/// Changes the defaults of a profile, which are written for raftbox's own Raft nodes, for real servers.
fn fit_profile_to_programs(profile: &mut toml::Table, has_client: bool) {
    for key in ["node", "draw", "clients"] {
        profile.remove(key);
    }
    let clients = toml::Table::from_iter([("count".to_owned(), i64::from(has_client).into())]);
    profile.insert("clients".into(), clients.into());

    // Real disks keep some of what was not synced, and the recovery of programs must cope with that.
    let disk = profile.entry("disk").or_insert_with(|| toml::Table::new().into());
    if let Some(disk) = disk.as_table_mut() {
        disk.entry("survive").or_insert_with(|| Program::SURVIVE.to_string().into());
    }
}

/// Returns the mistake of a key, with its place.
fn locate_mistake(file: &str, OwnFile { text, variant }: OwnFile<'_>, WrongKey { key, what }: WrongKey) -> Mistake {
    let Some(variant) = variant else { return Mistake::at(file, text, find(text, &key), what) };
    // The index of a step includes the steps of the file, so it does not fit the variant's own list.
    let offset = find(text, &format!("variant.{variant}.{key}")).filter(|_| !key.starts_with("step."));
    mistake_in_variant(file, text, variant, offset, &what)
}

/// Returns a mistake in a variant: at this place, or else at its table.
fn mistake_in_variant(file: &str, text: &str, variant: &str, offset: Option<usize>, what: &str) -> Mistake {
    let offset = offset.or_else(|| find(text, &format!("variant.{variant}")));
    Mistake::at(file, text, offset, format!("variant {variant}: {what}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::swarm::mix;

    const KILLS: &str = "program.go = '.'\n[faults]\nkill = { every = '2s', lasts = '1s' }\n";

    fn read(text: &str, variant: Option<&str>) -> Result<Scenario, String> {
        Scenario::read_variant("a", text, variant, None).map_err(|mistake| mistake.to_string())
    }

    #[test]
    fn a_misspelt_key_is_answered_with_the_nearest_one() {
        for (line, wanted) in [
            ("program.strat = '1s'", "did you mean start?"),
            ("client.heders = {}", "did you mean headers?"),
            ("faults.kil = {}", "did you mean kill?"),
            ("disk.nams = 'ext4'", "names"),
            ("clock.dat = ''", "date"),
            ("settup.go = '.'", "did you mean setup?"),
        ] {
            let mistake = read(&format!("program.go = '.'\n{line}"), None).unwrap_err();
            assert!(mistake.lines().next().unwrap().contains(wanted), "{mistake}");
        }
    }

    #[test]
    fn a_file_cannot_have_an_internal_key() {
        let mistake = read("program.go = '.'\n_election = '1s'", None).unwrap_err();
        assert!(mistake.starts_with("a:2:1: unknown key `_election`"), "{mistake}");
        let mistake = read("election = '1s'", None).unwrap_err();
        assert!(mistake.contains("unknown key") && !mistake.contains("_election"), "{mistake}");

        let scenario = read("program = { go = '.', env._A = '1' }", None).unwrap();
        let of_old_run = Scenario { has_rules_of_0_1_7: true, ..scenario.clone() };
        assert_eq!(of_old_run.to_table().unwrap(), scenario.to_table().unwrap());
    }

    #[test]
    fn another_program_inherits_only_if_it_names_no_program() {
        let program = "[program]\ngo = '.'\nflags = ['-tags=a']\nargs = ['-join']\nstart = '1s'\nrestart = '2s'\n\
            env = { A = '1', B = '2' }\nfiles.'/a' = 'a'\nfolders = ['/data']\n[[program.other]]\nnodes = ['S1']\n";
        let other = |keys: &str| read(&format!("{program}{keys}"), None).unwrap().program.unwrap().other.remove(0);

        let written_out = "go = '.'\nflags = ['-tags=a']\nrestart = '2s'\nenv = { A = '1', B = '3' }\n\
            files = { '/a' = 'a', '/b' = 'b' }\nfolders = ['/data']";
        assert_eq!(other("env.B = '3'\nfiles.'/b' = 'b'"), other(written_out));

        let with_program = other("go = '.'");
        assert!(with_program.env.is_empty() && with_program.flags.is_empty() && with_program.restart.is_none());
    }

    #[test]
    fn a_variant_and_a_switch_change_a_fault_of_programs() {
        let text = format!("{KILLS}[variant.off.faults]\nkill = false\n[variant.rare.faults]\nkill.every = '9s'\n");
        assert_eq!(mix(&read(&text, Some("off")).unwrap(), 0).faults.kill, None);
        assert_eq!(read(&text, Some("rare")).unwrap().faults.kill.unwrap().every.to_string(), "9s");
        let mut scenario = read(&text, None).unwrap();
        scenario.faults.switch_off("kill").unwrap();
        assert_eq!(mix(&scenario, 0).faults.kill, None);
    }

    #[test]
    fn a_file_can_change_one_field_of_a_fault_of_its_profile() {
        let crashes = |fields: &str| read(&format!("profile = 'chaos'\nfaults.crash = {{ {fields} }}"), None).unwrap();
        assert_eq!(crashes("every = '1s'"), crashes("every = '1s', lasts = ['100ms', '4s']"));
        assert_eq!(crashes("again = '1/2'"), crashes("again = '1/2', every = '4s', lasts = ['100ms', '4s']"));

        for (text, reason) in [
            ("faults.crash.every = '1s'", "[faults.crash] needs `lasts`"),
            ("profile = 'chaos'\nfaults.wipe.every = '1s'", "[faults.wipe] needs `lasts`"),
            ("profile = 'chaos'\nfaults.kill.every = '1s'", "[faults.kill] needs `lasts`"),
            ("profile = 'chaos'\nfaults.crash.evry = '1s'", "unknown key `evry`"),
            ("profile = 'chaso'\nfaults.crash.every = '1s'", "chaso"),
        ] {
            let mistake = read(text, None).unwrap_err();
            assert!(mistake.lines().next().unwrap().contains(reason), "{mistake}");
        }
    }

    #[test]
    fn a_wrong_key_of_programs_is_refused_with_its_place() {
        for (old, new, column, why) in [
            ("every", "evry", 10, "unknown key `evry`"),
            ("'2s'", "'2us'", 1, "expected at least 1ms"),
            ("program.go = '.'", "", 1, "only programs get signals"),
        ] {
            let mistake = read(&KILLS.replace(old, new), None).unwrap_err();
            assert!(mistake.starts_with(&format!("a:3:{column}: ")) && mistake.contains(why), "{mistake}");
        }
        for (keys, why) in [
            ("disk.names = 'xfs'", "available: ext4, posix"),
            ("disk.size = '1KiB'", "at least 1MiB"),
            ("clock.date = '2027-02-30'", "expected a day"),
            ("client = { go = '.', answer = 'value' }", "only a client for http"),
            ("client = { protocol = 'http', headers = { 'a b' = 'c' } }", "is no header"),
            ("client = { protocol = 'http', ports = [1, 2] }", "for each of the"),
            ("client = { protocol = 'http', port = 1, ports = [1, 2] }", "both `port` and `ports`"),
            ("program.state = 'GET /'", "only [client] has `state`"),
        ] {
            let mistake = read(&format!("program.go = '.'\n{keys}"), None).unwrap_err();
            assert!(mistake.starts_with("a:2:") && mistake.contains(why), "{mistake}");
        }
        assert!(read("disk.names = 'ext4'", None).unwrap_err().contains("only programs"));
    }
}
