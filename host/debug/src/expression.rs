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

use crate::error::{Error, Result};
use crate::value::Scalar;

/// A parsed expression, with its text.
#[derive(Clone, Debug, PartialEq)]
pub struct Expression {
    pub(crate) text: String,
    pub(crate) root: Node,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Node {
    Literal(Scalar),
    /// A variable, or the name of a constant or of a variant.
    Name(String),
    Field(Box<Node>, String),
    /// An element of a list, or the value for a key.
    Index(Box<Node>, Box<Node>),
    Len(Box<Node>),
    Not(Box<Node>),
    Binary(Box<Node>, Operator, Box<Node>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operator {
    Or,
    And,
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    Add,
    Subtract,
    Multiply,
    Divide,
    Remainder,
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
