//! Switches for random faults: `[faults] replace = false` switches a kind off that the profile has, and `true` switches
//! it on again.
//!
//! A *profile* is a built-in file of defaults. A kind that is off stays in the scenario, with its name in
//! `faults.without`, so that each seed draws the other kinds as before. [`apply`] turns the switches into that list:
//!
//! ```text
//! lower layer    crash = { every = "2s", .. }    rot = { every = "5s" }    without = ["rot"]
//! upper layer    crash = false                   rot = true
//! after `apply`, the upper layer has only                                  without = ["crash"]
//! ```

use crate::{FaultKind, Faults, OwnFile, reader};
use toml::{Table, Value};

/// The table of random faults.
const FAULTS: &str = "faults";
/// The kinds that are off.
const WITHOUT: &str = "without";

/// A kind of fault that is switched on, although no lower layer has its table.
pub(super) struct UndescribedFault {
    /// Its key in `[faults]`.
    pub(super) key: &'static str,
}

/// Removes the switches from a file that is read without its profile, so that the rest can be checked.
pub(super) fn remove(file: &mut Table) {
    if let Some(Value::Table(faults)) = file.get_mut(FAULTS) {
        faults.retain(|key, value| !(value.is_bool() && Faults::KINDS.contains(&key)));
    }
}

/// Whether a table of faults asks for a *walk*: a run of random large steps, which draws its own faults.
fn walks(faults: &Table) -> bool {
    faults.get("walk") == Some(&Value::Boolean(true))
}

/// Whether a table of faults draws kinds that it does not describe: in a walk, or as a part of another kind.
fn draws_other_kinds(faults: &Table) -> bool {
    let describes = |kind: FaultKind| faults.get(kind.key()).is_some_and(Value::is_table);
    walks(faults) || FaultKind::all_that_use_others().any(describes)
}

/// Adds the switches and the list `without` of a file to those of the profile below it, or those of a variant to its
/// file. A kind that is described again is on.
///
/// # Errors
/// The first kind that is switched on, but that nothing below describes.
pub(super) fn apply(under: &Table, over: &mut Table) -> Result<(), UndescribedFault> {
    let Some(Value::Table(own)) = over.get_mut(FAULTS) else { return Ok(()) };
    let empty = Table::new();
    let below = under.get(FAULTS).and_then(Value::as_table).unwrap_or(&empty);
    let inherited = below.get(WITHOUT).and_then(Value::as_array).cloned().unwrap_or_default();
    let can_draw_any = draws_other_kinds(below) || draws_other_kinds(own);
    let has_failpoints = below.contains_key(FaultKind::Sites.key()) || own.contains_key(FaultKind::Sites.key());

    let mut off = inherited.clone();
    for key in Faults::KINDS.iter().copied() {
        let Some(value) = own.get(key) else { continue };
        let was_off = inherited.contains(&key.into());
        off.retain(|kind| kind.as_str() != Some(key));

        let failpoints_use_it = has_failpoints && key == FaultKind::Kill.key();
        match value.as_bool() {
            Some(false) if below.contains_key(key) || can_draw_any || failpoints_use_it => off.push(key.into()),
            Some(true) if !was_off && !below.contains_key(key) && !walks(below) => {
                return Err(UndescribedFault { key });
            }
            _ => {}
        }
    }
    own.retain(|key, value| !(value.is_bool() && Faults::KINDS.contains(&key)));

    // The list of `own` replaces the one below when the tables are merged. So it must also get the inherited kinds. If
    // no kind is off, it can stay as it is.
    if off.is_empty() && inherited.is_empty() {
        return Ok(());
    }
    off.extend(own.get(WITHOUT).and_then(Value::as_array).into_iter().flatten().cloned());
    off.sort_by(|one, other| one.as_str().cmp(&other.as_str()));
    off.dedup();
    own.insert(WITHOUT.into(), off.into());
    Ok(())
}

impl OwnFile<'_> {
    /// Returns the kinds that the file or its variant switches off, in either form.
    ///
    /// This reads the text again, without any profile. So it can check the result of `apply`.
    #[must_use]
    pub fn switched_off(&self) -> Vec<FaultKind> {
        let file = reader::parse("", self.text).unwrap_or_default();
        let variant = self.variant.and_then(|name| file.get("variant")?.get(name));
        let tables = [variant.and_then(|variant| variant.get(FAULTS)), file.get(FAULTS)];

        // The first of these tables that mentions a kind decides.
        let is_off_in = |faults: &Value, key: &str| {
            let is_listed = faults.get(WITHOUT).and_then(Value::as_array).is_some_and(|all| all.contains(&key.into()));
            if is_listed { Some(true) } else { faults.get(key).map(|value| value.as_bool() == Some(false)) }
        };
        let is_off = |kind: &FaultKind| tables.iter().flatten().find_map(|faults| is_off_in(faults, kind.key()));
        FaultKind::ALL.iter().copied().filter(|kind| is_off(kind) == Some(true)).collect()
    }
}

#[cfg(test)]
mod tests {
    use crate::Scenario;

    fn off(text: &str, variant: Option<&str>) -> Vec<String> {
        let read = Scenario::read_variant("a", text, variant, None);
        read.unwrap_or_else(|mistake| panic!("{mistake}")).faults.without
    }

    #[test]
    fn a_kind_of_the_profile_is_switched_off_and_on_again() {
        let text = "profile = \"chaos\"\n[faults]\nrot = false\ncrash = false\nwipe = false\n\
                    [variant.b.faults]\nrot = true\n[variant.c.faults]\nrot = { every = \"1s\" }\nstall = false\n";
        assert_eq!(off(text, None), ["crash", "rot"], "chaos has no wipe");
        assert_eq!(off(text, Some("b")), ["crash"]);
        assert_eq!(off(text, Some("c")), ["crash", "stall"]);
        assert_eq!(off("profile = \"chaos\"\n[faults]\nswarm = false", None), [""; 0]);
    }

    #[test]
    fn switches_and_lists_add_up() {
        let text = "profile = 'chaos'\nfaults = { crash = false, without = ['rot'] }\n\
                    variant.b.faults.without = ['pause']\nvariant.c.faults = { rot = true, without = ['jam'] }";
        for (variant, expected) in
            [(None, &["crash", "rot"][..]), (Some("b"), &["crash", "pause", "rot"]), (Some("c"), &["crash", "jam"])]
        {
            assert_eq!(off(text, variant), expected);
            let written = crate::OwnFile { text, variant }.switched_off();
            assert_eq!(Vec::from_iter(written.iter().map(|kind| kind.key())), expected);
        }
    }

    #[test]
    fn a_kind_can_be_off_that_only_another_kind_has() {
        let text = "program.go = '.'\nfaults = { crash = false, leader = { every = '1s', lasts = '1s' } }";
        assert_eq!(off(text, None), ["crash"]);
    }

    #[test]
    fn a_wrong_switch_is_refused_with_its_place() {
        let wrong = |text: &str| Scenario::read("a", text, None).unwrap_err().to_string();
        let unknown = wrong("profile = \"chaos\"\n[faults]\nreplaec = false\n");
        assert!(unknown.starts_with("a:3:1: unknown key `replaec`; did you mean replace?"), "{unknown}");
        let nothing = wrong("[faults]\ncrash = true\n");
        assert!(nothing.starts_with("a:2:1: the profile does not have crash, so true is not enough"), "{nothing}");
        let listed = wrong("[faults]\nwithout = [\"crahs\"]\n");
        assert!(listed.starts_with("a:2:1: there is no random fault \"crahs\"; did you mean crash?"), "{listed}");
    }
}
