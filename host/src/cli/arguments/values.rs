//! Parsers for the values of flags. `clap` prints their errors behind the name of the flag.

use std::ops::Range;
use std::str::FromStr;

/// Parses `3..5`, `3..=4` or one number. The range must not be empty.
pub(crate) fn parse_range(text: &str) -> Result<Range<u64>, String> {
    let range = parse_bounds(text).ok_or("expected a range such as 0..1000, or one whole number")?;
    if range.is_empty() { Err("the range is empty".into()) } else { Ok(range) }
}

fn parse_bounds(text: &str) -> Option<Range<u64>> {
    let parse_number = |text: &str| text.trim().parse::<u64>().ok();
    let Some((start, end)) = text.split_once("..") else {
        let number = parse_number(text)?;
        return Some(number..number.checked_add(1)?);
    };

    let end = match end.strip_prefix('=') {
        Some(last) => parse_number(last)?.checked_add(1)?,
        None => parse_number(end)?,
    };
    Some(parse_number(start)?..end)
}

pub(crate) fn parse_whole_number(text: &str) -> Result<u32, String> {
    text.parse().map_err(|_| "expected a whole number".into())
}

/// Parses a time or a size. The errors of these types are sentences without a subject.
pub(crate) fn parse_quantity<T: FromStr<Err = String>>(text: &str) -> Result<T, String> {
    text.parse().map_err(|predicate| format!("it {predicate}"))
}

pub(crate) fn parse_setting(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE, for example election_min=300ms")?;
    Ok((name.trim().to_owned(), value.trim().to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_are_read() {
        assert_eq!(
            [parse_range("3..5"), parse_range("7"), parse_range("0..=9")].map(Result::unwrap),
            [3..5, 7..8, 0..10]
        );
        assert!(["", "5..3", "5..5", "a..b", "-1"].into_iter().all(|text| parse_range(text).is_err()));
    }
}
