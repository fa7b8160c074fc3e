//! Expressions over the variables of a paused process. They read fields, elements and keys, and compare values.
//!
//! Both languages have the same syntax. Pointers, interfaces, `Arc`, `Mutex` and `Some` are followed by themselves.
//!
//! | file | contents |
//! |---|---|
//! | `parse` | the syntax |
//! | `evaluate` | the meaning |

pub(crate) mod evaluate;
mod parse;

pub(crate) use parse::{Node, Operator};

use crate::error::{Error, Result};

/// A parsed expression, with its text.
#[derive(Clone, Debug, PartialEq)]
pub struct Expression {
    pub(crate) text: String,
    pub(crate) root: Node,
}

impl Expression {
    /// Parses an expression.
    ///
    /// # Errors
    /// If its syntax is wrong.
    pub fn parse(text: &str) -> Result<Self> {
        let root = parse::parse(text).map_err(|problem| Error::Question(format!("`{text}`: {problem}")))?;
        Ok(Self { text: text.trim().into(), root })
    }
}

impl Node {
    /// Returns the names in it, from left to right.
    pub(crate) fn names(&self) -> Vec<&str> {
        match self {
            Self::Literal(_) => Vec::new(),
            Self::Name(name) => vec![name],
            Self::Field(inner, _) | Self::Len(inner) | Self::Not(inner) => inner.names(),
            Self::Index(left, right) | Self::Binary(left, _, right) => [left.names(), right.names()].concat(),
        }
    }
}
