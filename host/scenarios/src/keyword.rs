//! Values that a file writes as one word of a list.

/// Defines enums with a word for each variant, and implements parsing, printing and serde through those words.
///
/// ```text
/// Order, "order" { Queue = "queue", Shuffled = "shuffled", }
/// ```
///
/// The text after the name is for errors: `there is no order "random"; available: queue, shuffled`.
macro_rules! keywords {
    ($(
        $(#[$about:meta])* $name:ident, $what:literal { $($(#[$meaning:meta])* $variant:ident = $word:literal,)* }
    )*) => {$(
        $(#[$about])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum $name {
            $($(#[$meaning])* $variant,)*
        }

        impl std::str::FromStr for $name {
            type Err = String;

            fn from_str(word: &str) -> Result<Self, String> {
                match word {
                    $($word => Ok(Self::$variant),)*
                    _ => Err($crate::mistake::describe_unknown($what, word, &[$($word),*])),
                }
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(match self {
                    $(Self::$variant => $word,)*
                })
            }
        }

        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                to.collect_str(self)
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                $crate::spelled::from_text(from, concat!("one of" $(, " \"", $word, "\"")*))
            }
        }
    )*};
}
pub(crate) use keywords;
