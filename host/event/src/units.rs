//! Parses and prints the times, ranges, ratios and sizes in scenario files: `150ms`, `["1ms", "5ms"]`, `1/100`, `4MiB`.
//!
//! All of them are integers. Each is written in the shortest exact form, so a scenario stays the same when it is read
//! and written again.

use crate::Micros;
use serde::de::{Error, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt;
use std::str::FromStr;

/// The mistake in a value, as the rest of a sentence that begins with "it".
type ErrorText = String;

/// The reason why a text is no valid time or size.
pub enum QuantityError {
    /// The text has none of the valid `forms`.
    Malformed {
        /// The valid forms, in words.
        forms: &'static str,
        /// Some valid texts.
        examples: String,
    },
    /// The number does not fit into 64 bits.
    TooLarge,
    /// The number is no multiple of this smallest unit.
    TooPrecise(&'static str),
    /// The time exceeds [`Span::MAX`].
    TooLong,
}

impl QuantityError {
    /// Describes the mistake in a value, as the rest of a sentence that begins with "it".
    #[must_use]
    pub fn describe(&self, value: &str) -> String {
        match self {
            Self::Malformed { forms, examples } => format!("is {value:?}; expected {forms}, for example {examples}"),
            Self::TooLarge => format!("is {value:?}, which is too large"),
            Self::TooPrecise(unit) => format!("is {value:?}; the smallest unit is {unit}"),
            Self::TooLong => format!("is {value:?}; the maximum is 24h"),
        }
    }
}

/// A sum such as `1m30s` has fewer bytes than this.
const SUM_LEN_LIMIT: usize = 32;

/// A kind of quantity, with a number and a unit.
struct Dimension {
    /// The valid forms.
    expected: &'static str,
    /// Examples for a text without a number.
    examples: &'static str,
    /// The name and size of each unit, from the smallest.
    units: &'static [(&'static str, u64)],
    /// Other spellings in lowercase, each with the unit that it probably means. They are only suggested, since some
    /// have two meanings.
    spellings: &'static [(&'static str, &'static str)],
}

impl Dimension {
    /// Reads `12.5ms` as an exact number of the smallest unit. A zero needs no unit.
    fn read(&self, text: &str) -> Result<u64, QuantityError> {
        let trimmed = text.trim();
        let number_end = trimmed.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(trimmed.len());
        let number = &trimmed[..number_end];
        let unit = trimmed[number_end..].trim();
        if unit.is_empty() && !number.is_empty() && number.bytes().all(|digit| digit == b'0') {
            return Ok(0);
        }
        let malformed = || QuantityError::Malformed { forms: self.expected, examples: self.suggest(number, unit) };

        // Go writes a time as a sum, such as "1m30s". The limit on the length bounds the recursion.
        if let Some(next_number) = unit.find(|c: char| c.is_ascii_digit())
            && trimmed.len() < SUM_LEN_LIMIT
        {
            let unit_start = trimmed.len() - unit.len();
            let (first, rest) = trimmed.split_at(unit_start + next_number);
            let (Ok(first), Ok(rest)) = (self.read(first), self.read(rest)) else { return Err(malformed()) };
            return first.checked_add(rest).ok_or_else(malformed);
        }

        let &(_, unit_size) = self.units.iter().find(|(name, _)| *name == unit).ok_or_else(malformed)?;
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        if whole.is_empty() || fraction.contains('.') {
            return Err(malformed());
        }

        let whole: u64 = whole.parse().map_err(|_| QuantityError::TooLarge)?;
        let whole = whole.checked_mul(unit_size).ok_or(QuantityError::TooLarge)?;
        match exact_fraction(fraction, unit_size) {
            Some(fraction) => whole.checked_add(fraction).ok_or(QuantityError::TooLarge),
            None => Err(QuantityError::TooPrecise(self.units[0].0)),
        }
    }

    /// Examples for an error: the number of the user with the unit that was probably meant.
    fn suggest(&self, number: &str, unit: &str) -> String {
        let digits = |part: &str| !part.is_empty() && part.bytes().all(|digit| digit.is_ascii_digit());
        let (whole, fraction) = number.split_once('.').unwrap_or((number, "0"));
        if !digits(whole) || !digits(fraction) {
            return self.examples.into();
        }

        let meant = unit.to_ascii_lowercase();
        let known = |name: &&str| name.to_ascii_lowercase() == meant;
        let unit = self.units.iter().map(|(name, _)| *name).find(known);
        let unit = unit.or_else(|| self.spellings.iter().find(|(other, _)| *other == meant).map(|(_, unit)| *unit));
        match unit {
            Some(unit) => format!("\"{number}{unit}\""),
            None => format!("\"{number}{}\" or \"{number}{}\"", self.units[1].0, self.units[2].0),
        }
    }
}

/// Returns `0.DIGITS · unit_size` if that is a whole number. For example, "25" and 1000 give 250.
fn exact_fraction(digits: &str, unit_size: u64) -> Option<u64> {
    let digits = digits.trim_end_matches('0');
    let denominator = 10_u64.checked_pow(u32::try_from(digits.len()).ok()?)?;
    let numerator = digits.parse::<u64>().unwrap_or(0).checked_mul(unit_size)?;
    if numerator.is_multiple_of(denominator) { Some(numerator / denominator) } else { None }
}

/// Writes a number with the largest unit that divides it.
fn write_shortest(value: u64, units: &[(&str, u64)], f: &mut fmt::Formatter<'_>) -> fmt::Result {
    let (name, size) = units.iter().rev().find(|(_, size)| value.is_multiple_of(*size)).expect("the least unit is 1");
    write!(f, "{}{name}", value / size)
}

/// A span of time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Span(pub Micros);

const TIMES: Dimension = Dimension {
    expected: "a time with its unit (us, ms, s, m or h)",
    examples: "\"150ms\" or \"1.5s\"",
    units: &[("us", 1), ("ms", 1_000), ("s", 1_000_000), ("m", 60_000_000), ("h", 3_600_000_000)],
    spellings: &[
        ("µs", "us"),
        ("μs", "us"),
        ("usec", "us"),
        ("micros", "us"),
        ("microseconds", "us"),
        ("msec", "ms"),
        ("millis", "ms"),
        ("milliseconds", "ms"),
        ("sec", "s"),
        ("secs", "s"),
        ("second", "s"),
        ("seconds", "s"),
        ("min", "m"),
        ("mins", "m"),
        ("minute", "m"),
        ("minutes", "m"),
        ("hr", "h"),
        ("hour", "h"),
        ("hours", "h"),
    ],
};

/// The longest time in a scenario: a virtual day.
const SPAN_MAX: u64 = 24 * 3_600_000_000;

impl Span {
    /// The longest span: a virtual day.
    pub const MAX: Self = Self(SPAN_MAX);

    /// Like `from_str`, whose error is only a text.
    pub fn parse(text: &str) -> Result<Self, QuantityError> {
        let micros = TIMES.read(text)?;
        if micros > SPAN_MAX { Err(QuantityError::TooLong) } else { Ok(Self(micros)) }
    }
}

impl FromStr for Span {
    type Err = ErrorText;

    fn from_str(text: &str) -> Result<Self, ErrorText> {
        Self::parse(text).map_err(|error| error.describe(text))
    }
}

impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0 == 0 { f.write_str("0s") } else { write_shortest(self.0, TIMES.units, f) }
    }
}

/// A closed range of spans, `["1ms", "5ms"]`, or one span, `"1ms"`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Spans {
    /// The shortest.
    pub low: Span,
    /// The longest.
    pub high: Span,
}

impl Spans {
    /// The spans between two numbers of microseconds.
    #[must_use]
    pub const fn micros(low: u64, high: u64) -> Self {
        Self { low: Span(low), high: Span(high) }
    }

    /// Whether the range is only zero.
    #[must_use]
    pub const fn is_zero(&self) -> bool {
        self.high.0 == 0
    }

    /// The same as a range of microseconds.
    #[must_use]
    pub const fn range(self) -> Range {
        Range { low: self.low.0, high: self.high.0 }
    }
}

/// A span in seconds, with milliseconds: `1.234 s`.
#[must_use]
pub fn seconds(micros: Micros) -> String {
    format!("{}.{:03} s", micros / 1_000_000, micros % 1_000_000 / 1000)
}

/// A closed range of numbers, low to high.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Range {
    /// The lowest.
    pub low: u64,
    /// The highest, not below the lowest.
    pub high: u64,
}

impl Range {
    /// The range of one number.
    #[must_use]
    pub const fn exactly(value: u64) -> Self {
        Self { low: value, high: value }
    }
}

/// A probability, as `times` out of `of`. It is no float, so it has the same value on every machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ratio {
    /// The numerator.
    pub times: u32,
    /// The denominator; above 0, and not below `times`.
    pub of: u32,
}

impl Ratio {
    /// The ratio 0.
    pub const NEVER: Self = Self { times: 0, of: 1 };
    /// The ratio 1.
    pub const ALWAYS: Self = Self { times: 1, of: 1 };

    /// Whether the ratio is 0.
    #[must_use]
    pub const fn is_never(&self) -> bool {
        self.times == 0
    }

    /// Converts a text such as `0.25` or `25%`. These forms are not accepted, but the error suggests their ratio.
    fn from_decimal(text: &str) -> Option<Self> {
        let text = text.trim();
        let (number, divisor) = match text.strip_suffix('%') {
            Some(percentage) => (percentage.trim_end(), 100),
            None => (text, 1),
        };
        let (whole, fraction) = number.split_once(['.', ',']).unwrap_or((number, ""));
        let digits = format!("{whole}{fraction}");
        if !digits.bytes().all(|digit| digit.is_ascii_digit()) {
            return None;
        }

        let times = digits.parse().ok()?;
        let of = 10_u32.checked_pow(u32::try_from(fraction.len()).ok()?)?.checked_mul(divisor)?;
        if times <= of { Some(Self { times, of }.reduced()) } else { None }
    }

    /// The same ratio in lowest terms.
    #[must_use]
    pub fn reduced(self) -> Self {
        // Euclid's algorithm for the greatest common divisor.
        let mut remainder = self.times;
        let mut divisor = self.of;
        while remainder > 0 {
            (remainder, divisor) = (divisor % remainder, remainder);
        }
        Self { times: self.times / divisor, of: self.of / divisor }
    }
}

/// A number of bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Size(pub u64);

impl Size {
    /// Whether the size is 0.
    #[must_use]
    pub const fn is_zero(&self) -> bool {
        self.0 == 0
    }
}

const SIZES: Dimension = Dimension {
    expected: "a size with its unit (B, KiB, MiB or GiB)",
    examples: "\"64KiB\" or \"4MiB\"",
    units: &[("B", 1), ("KiB", 1 << 10), ("MiB", 1 << 20), ("GiB", 1 << 30)],
    spellings: &[
        ("byte", "B"),
        ("bytes", "B"),
        ("k", "KiB"),
        ("kb", "KiB"),
        ("ki", "KiB"),
        ("m", "MiB"),
        ("mb", "MiB"),
        ("mi", "MiB"),
        ("g", "GiB"),
        ("gb", "GiB"),
        ("gi", "GiB"),
    ],
};

impl FromStr for Size {
    type Err = ErrorText;

    fn from_str(text: &str) -> Result<Self, ErrorText> {
        SIZES.read(text).map(Self).map_err(|error| error.describe(text))
    }
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_zero() { f.write_str("0B") } else { write_shortest(self.0, SIZES.units, f) }
    }
}

impl FromStr for Ratio {
    type Err = ErrorText;

    fn from_str(text: &str) -> Result<Self, ErrorText> {
        let wrong = || {
            let example = Self::from_decimal(text).map_or_else(|| "1/50".to_owned(), |ratio| ratio.to_string());
            format!("is {text:?}; expected a ratio from 0 to 1, for example {example:?}")
        };
        let number = |text: &str| text.trim().parse::<u32>().map_err(|_| wrong());
        let (times, of) = match text.split_once('/') {
            Some((times, of)) => (number(times)?, number(of)?),
            None => (number(text)?, 1),
        };
        if of == 0 || times > of { Err(wrong()) } else { Ok(Self { times, of }) }
    }
}

impl fmt::Display for Ratio {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.of == 1 { write!(f, "{}", self.times) } else { write!(f, "{}/{}", self.times, self.of) }
    }
}

/// Stores a type with `Display` and `FromStr` as text in files. The error of `FromStr` continues a sentence that begins
/// with "it". `expected` describes the text to people who wrote another type of value.
#[macro_export]
macro_rules! as_text {
    ($type:ty, $expected:expr) => {
        impl ::serde::Serialize for $type {
            fn serialize<S: ::serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                to.collect_str(self)
            }
        }

        impl<'de> ::serde::Deserialize<'de> for $type {
            fn deserialize<D: ::serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                $crate::units::from_text(from, $expected)
            }
        }
    };
}

/// Deserializes a value from a text. A whole number is read as its text: `0` is a valid time, and `5` gets the error
/// that it has no unit.
pub fn from_text<'de, D: Deserializer<'de>, T: FromStr<Err = ErrorText>>(
    from: D,
    expected: &'static str,
) -> Result<T, D::Error> {
    let mut value = None;
    let mut parse = |text: &str| text.parse().map(|parsed| value = Some(parsed));
    from.deserialize_any(TextVisitor { expected, parse: &mut parse })?;
    Ok(value.expect("the visitor succeeds only after it has read a value"))
}

/// Passes a text to a function that reads it. One visitor for all types keeps the web page's WebAssembly small.
struct TextVisitor<'a> {
    expected: &'static str,
    parse: &'a mut dyn FnMut(&str) -> Result<(), ErrorText>,
}

impl TextVisitor<'_> {
    /// Reads a number like the same text.
    fn visit_number<E: Error>(self, number: &str) -> Result<(), E> {
        (self.parse)(number).map_err(|wrong| E::custom(error_for_number(number, &wrong)))
    }
}

/// The error about a number. It shows the number without quotation marks, as it is in the file.
fn error_for_number(number: &str, wrong: &str) -> String {
    format!("it {}", wrong.replacen(&format!("{number:?}"), number, 1))
}

impl Visitor<'_> for TextVisitor<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.expected)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<(), E> {
        (self.parse)(text).map_err(|wrong| E::custom(format!("it {wrong}")))
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<(), E> {
        self.visit_number(&number.to_string())
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<(), E> {
        self.visit_number(&number.to_string())
    }
}

as_text!(Span, "a time with its unit, for example \"150ms\"");
as_text!(Size, "a size with its unit, for example \"64KiB\"");
as_text!(Ratio, "a ratio from 0 to 1, for example \"1/50\"");

impl Serialize for Spans {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        if self.low == self.high { self.low.serialize(to) } else { [self.low, self.high].serialize(to) }
    }
}

impl<'de> Deserialize<'de> for Spans {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        /// Describes an error. If that lists the valid forms, a range is one more.
        fn describe(error: &QuantityError, value: &str) -> ErrorText {
            let mut text = error.describe(value);
            if matches!(error, QuantityError::Malformed { .. }) {
                text.push_str(", or a range such as [\"1ms\", \"5ms\"]");
            }
            text
        }

        /// Reads a number like the same text.
        fn from_number<E: Error>(number: &str) -> Result<Spans, E> {
            let span =
                Span::parse(number).map_err(|error| E::custom(error_for_number(number, &describe(&error, number))))?;
            Ok(Spans { low: span, high: span })
        }

        struct SpanOrRange;
        impl<'de> Visitor<'de> for SpanOrRange {
            type Value = Spans;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a time, for example \"5ms\", or a range, for example [\"1ms\", \"5ms\"]")
            }

            fn visit_str<E: Error>(self, text: &str) -> Result<Spans, E> {
                let span = Span::parse(text).map_err(|error| E::custom(format!("it {}", describe(&error, text))))?;
                Ok(Spans { low: span, high: span })
            }

            fn visit_u64<E: Error>(self, number: u64) -> Result<Spans, E> {
                from_number(&number.to_string())
            }

            fn visit_i64<E: Error>(self, number: i64) -> Result<Spans, E> {
                from_number(&number.to_string())
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Spans, A::Error> {
                let wrong = || A::Error::custom("expected two times, the shortest and the longest");
                let low: Span = list.next_element()?.ok_or_else(wrong)?;
                let high: Span = list.next_element()?.ok_or_else(wrong)?;
                if list.next_element::<Span>()?.is_some() {
                    return Err(wrong());
                }
                if low > high {
                    return Err(A::Error::custom(format!("the shortest time, {low}, is above the longest, {high}")));
                }
                Ok(Spans { low, high })
            }
        }

        from.deserialize_any(SpanOrRange)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_what_was_read() {
        for text in ["0s", "1us", "150ms", "1500us", "2s", "1m", "90s", "24h"] {
            assert_eq!(text.parse::<Span>().unwrap().to_string(), text);
        }
        assert_eq!("1.5s".parse::<Span>().unwrap(), Span(1_500_000));
        assert_eq!("4MiB".parse::<Size>().unwrap().to_string(), "4MiB");
        for text in ["0", "1", "3/100"] {
            assert_eq!(text.parse::<Ratio>().unwrap().to_string(), text);
        }
    }

    #[test]
    fn other_forms_of_a_value_are_accepted_if_they_have_one_meaning() {
        for (text, micros) in [("0", 0), ("1.500s", 1_500_000), (" 5 ms ", 5_000), ("1.0us", 1), ("0.25m", 15_000_000)]
        {
            assert_eq!(text.parse(), Ok(Span(micros)), "{text}");
        }
        let spans = |text: &str| serde_json::from_str::<Spans>(text).unwrap();
        assert_eq!([spans("0"), spans("\"5ms\"")], [Spans::micros(0, 0), Spans::micros(5_000, 5_000)]);
        assert_eq!(serde_json::from_str::<Size>("0").unwrap(), Size(0));
        assert_eq!(serde_json::from_str::<[Ratio; 2]>("[0, 1]").unwrap(), [Ratio::NEVER, Ratio::ALWAYS]);
    }

    #[test]
    fn an_error_names_the_units_and_the_value_that_was_probably_meant() {
        let span = |text: &str| text.parse::<Span>().unwrap_err();
        let time = |text: &str, example: &str| {
            format!("is {text:?}; expected a time with its unit (us, ms, s, m or h), for example {example}")
        };
        for (text, example) in [
            ("5", "\"5ms\" or \"5s\""),
            ("5S", "\"5s\""),
            ("5 sec", "\"5s\""),
            ("1.5 Minutes", "\"1.5m\""),
            ("5µs", "\"5us\""),
            ("5 parsecs", "\"5ms\" or \"5s\""),
            ("", "\"150ms\" or \"1.5s\""),
            ("soon", "\"150ms\" or \"1.5s\""),
            ("-5s", "\"150ms\" or \"1.5s\""),
            ("1.2.3s", "\"150ms\" or \"1.5s\""),
            (".5s", "\"150ms\" or \"1.5s\""),
        ] {
            assert_eq!(span(text), time(text, example));
        }
        assert_eq!(span("0.5us"), "is \"0.5us\"; the smallest unit is us");
        assert_eq!(span("25h"), "is \"25h\"; the maximum is 24h");
        assert_eq!(span("99999999999999999999s"), "is \"99999999999999999999s\", which is too large");
        let size = |text: &str| text.parse::<Size>().unwrap_err();
        for (text, example) in [("1MB", "\"1MiB\""), ("64k", "\"64KiB\""), ("4", "\"4KiB\" or \"4MiB\"")] {
            let expected = "expected a size with its unit (B, KiB, MiB or GiB), for example";
            assert_eq!(size(text), format!("is {text:?}; {expected} {example}"));
        }
        let ratio = |text: &str| text.parse::<Ratio>().unwrap_err();
        for (text, example) in [("0.02", "1/50"), ("2%", "1/50"), ("0,5", "1/2"), ("2", "1/50"), ("1/0", "1/50")] {
            assert_eq!(ratio(text), format!("is {text:?}; expected a ratio from 0 to 1, for example {example:?}"));
        }
    }

    #[test]
    fn a_value_of_another_type_gets_the_same_answer() {
        let wrong = |text: &str| serde_json::from_str::<Span>(text).unwrap_err().to_string();
        assert!(
            wrong("5").starts_with("it is 5; expected a time with its unit (us, ms, s, m or h), for example \"5ms\"")
        );
        assert!(wrong("1.5").contains("expected a time with its unit, for example \"150ms\""), "{}", wrong("1.5"));
        let spans = serde_json::from_str::<Spans>("5").unwrap_err().to_string();
        assert!(spans.contains("\"5ms\" or \"5s\", or a range such as [\"1ms\", \"5ms\"]"), "{spans}");
        let ratio = serde_json::from_str::<Ratio>("0.02").unwrap_err().to_string();
        assert!(ratio.contains("expected a ratio from 0 to 1, for example \"1/50\""), "{ratio}");
    }
}
