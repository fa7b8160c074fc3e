//! Switches for random faults: `[faults] replace = false` switches a kind off that the profile has, and `true` switches it on
//! again.
//!
//! A kind that is off stays in the scenario, with its name in `faults.without`. So a seed mixes the other kinds as before.

use crate::Faults;
use toml::{Table, Value};

/// The table of random faults.
const FAULTS: &str = "faults";
/// The kinds that are off.
const WITHOUT: &str = "without";

/// Removes the switches from a file that is read without its profile, so that the rest can be checked.
pub(super) fn removed(file: &mut Table) {
    if let Some(Value::Table(faults)) = file.get_mut(FAULTS) {
        faults.retain(|key, value| !(value.is_bool() && Faults::KINDS.contains(&key)));
    }
}

/// Moves the switches of a file to the profile below it, or those of a variant to its file. A kind that is described again is on.
///
/// # Errors
/// The first kind that is switched on, but that nothing below describes.
pub(super) fn apply(under: &mut Table, over: &mut Table) -> Result<(), String> {
    let Some(Value::Table(own)) = over.get_mut(FAULTS) else { return Ok(()) };
    let mut none = Table::new();
    let below = under.get_mut(FAULTS).and_then(Value::as_table_mut).unwrap_or(&mut none);
    let mut off: Vec<Value> = below.get(WITHOUT).and_then(Value::as_array).cloned().unwrap_or_default();
    let before = off.clone();
    // A walk draws its faults itself, so a switch is valid there without a table for its kind.
    let walks = below.get("walk") == Some(&Value::Boolean(true));
    let mut unknown = None;
    own.retain(|key, value| {
        if !Faults::KINDS.contains(&key) {
            return true;
        }
        off.retain(|kind| kind.as_str() != Some(key));
        match value {
            Value::Boolean(false) => {
                off.extend((walks || below.contains_key(key)).then(|| Value::from(key)));
                false
            }
            Value::Boolean(true) => {
                if !walks && !below.contains_key(key) {
                    unknown.get_or_insert_with(|| key.to_owned());
                }
                false
            }
            _ => true,
        }
    });
    if off != before {
        off.sort_by(|one, other| one.as_str().cmp(&other.as_str()));
        below.insert(WITHOUT.into(), off.into());
    }
    unknown.map_or(Ok(()), Err)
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
