//! Values that a file writes as one word of a list.

/// Defines enums with a word for each variant. The text after the name says what they are, in the answer to an unknown word.
macro_rules! keywords {
    ($($(#[$about:meta])* $name:ident, $what:literal { $($(#[$meaning:meta])* $variant:ident = $word:literal,)* })*) => {$(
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
                    _ => Err($crate::mistake::unknown($what, word, &[$($word),*])),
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

        raftbox_event::as_text!($name, "a text in quotation marks");
    )*};
}
pub(crate) use keywords;
