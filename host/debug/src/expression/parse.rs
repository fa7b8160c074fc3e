//! Parses the expressions of the debugger, such as `len(r.log) > 3 && r.state == Leader`.
//!
//! ```text
//! expression   operand, or two expressions with an operator:  ||   &&   == != < <= > >=   + -   * / %
//! operand      ! operand | - operand | * operand | & operand
//!              | atom, followed by any of  .name  .0  .len()  [expression]
//! atom         name | path::name | number | "text" | true | false | nil | len(expression) | (expression)
//! ```
//!
//! `tests/fuzz` includes this file, so it must use nothing of its crate but [`Scalar`].

use crate::value::Scalar;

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

/// The operators from the weakest to the strongest. A longer one stands before one that it begins with.
const LEVELS: [&[(&str, Operator)]; 5] = [
    &[("||", Operator::Or)],
    &[("&&", Operator::And)],
    &[
        ("==", Operator::Equal),
        ("!=", Operator::NotEqual),
        ("<=", Operator::LessOrEqual),
        (">=", Operator::GreaterOrEqual),
        ("<", Operator::Less),
        (">", Operator::Greater),
    ],
    &[("+", Operator::Add), ("-", Operator::Subtract)],
    &[("*", Operator::Multiply), ("/", Operator::Divide), ("%", Operator::Remainder)],
];

/// The most bytes of an expression. This also limits the depth of its tree.
const TEXT_BYTES_MAX: usize = 500;

type Parsed = Result<Node, String>;

pub(super) fn parse(text: &str) -> Parsed {
    if text.len() > TEXT_BYTES_MAX {
        return Err(format!("an expression has at most {TEXT_BYTES_MAX} bytes"));
    }
    let mut parser = Parser { rest: text.trim_start() };
    let root = parser.expression(0)?;
    if parser.rest.is_empty() { Ok(root) } else { Err(parser.expected("an operator such as `==`")) }
}

struct Parser<'a> {
    /// The text that is left. It begins with no space.
    rest: &'a str,
}

impl<'a> Parser<'a> {
    fn expected(&self, what: &str) -> String {
        if self.rest.is_empty() {
            format!("expected {what} at the end")
        } else {
            format!("expected {what} before `{}`", self.rest)
        }
    }

    fn take(&mut self, byte_count: usize) -> &'a str {
        let (taken, rest) = self.rest.split_at(byte_count);
        self.rest = rest.trim_start();
        taken
    }

    fn accept(&mut self, symbol: &str) -> bool {
        let is_next = self.rest.starts_with(symbol);
        if is_next {
            self.take(symbol.len());
        }
        is_next
    }

    fn require(&mut self, symbol: &str) -> Result<(), String> {
        if self.accept(symbol) { Ok(()) } else { Err(self.expected(&format!("`{symbol}`"))) }
    }

    /// Takes a name or the digits of a number.
    fn word(&mut self) -> Option<&'a str> {
        let len = self.rest.find(|letter: char| !letter.is_alphanumeric() && letter != '_').unwrap_or(self.rest.len());
        Some(self.take(len)).filter(|word| !word.is_empty())
    }

    fn expression(&mut self, level: usize) -> Parsed {
        let Some(operators) = LEVELS.get(level) else { return self.operand() };
        let mut left = self.expression(level + 1)?;
        while let Some((_, operator)) = operators.iter().find(|(symbol, _)| self.accept(symbol)) {
            left = Node::Binary(left.into(), *operator, self.expression(level + 1)?.into());
        }
        Ok(left)
    }

    fn operand(&mut self) -> Parsed {
        if self.accept("!") {
            return Ok(Node::Not(self.operand()?.into()));
        }
        if self.accept("-") {
            return Ok(match self.operand()? {
                Node::Literal(Scalar::Float(number)) => Node::Literal(Scalar::Float(number.copysign(-1.0))),
                other => Node::Binary(Node::Literal(Scalar::Integer(0)).into(), Operator::Subtract, other.into()),
            });
        }
        // The debugger follows pointers by itself, so `*` and `&` have no effect.
        if self.accept("*") || self.accept("&") {
            return self.operand();
        }

        let mut node = self.atom()?;
        loop {
            if self.accept("[") {
                node = Node::Index(node.into(), self.expression(0)?.into());
                self.require("]")?;
            } else if self.accept(".") {
                let name = self.word().ok_or_else(|| self.expected("the name of a field"))?;
                node = if !self.accept("(") {
                    Node::Field(node.into(), name.into())
                } else if name == "len" && self.accept(")") {
                    Node::Len(node.into())
                } else {
                    return Err(refusal_of_call(name));
                };
            } else {
                return Ok(node);
            }
        }
    }

    fn atom(&mut self) -> Parsed {
        if self.accept("(") {
            return self.rest_of_parentheses();
        }
        if self.rest.starts_with('"') {
            return self.string();
        }
        if self.rest.starts_with(|letter: char| letter.is_ascii_digit()) {
            return self.number();
        }

        // Only the last part of a path such as `Role::Leader` counts.
        let mut name = self.word().ok_or_else(|| self.expected("a variable, a number or a string"))?;
        while self.accept("::") {
            name = self.word().ok_or_else(|| self.expected("a name"))?;
        }
        Ok(match name {
            "true" | "false" => Node::Literal(Scalar::Bool(name == "true")),
            "nil" | "None" => Node::Literal(Scalar::Nil),
            "len" if self.accept("(") => Node::Len(self.rest_of_parentheses()?.into()),
            // `string(x)` and `Some(x)` mean just `x`: a comparison treats bytes as a string, and looks into an option.
            "string" | "Some" if self.accept("(") => self.rest_of_parentheses()?,
            _ if self.accept("(") => return Err(refusal_of_call(name)),
            _ => Node::Name(name.into()),
        })
    }

    fn rest_of_parentheses(&mut self) -> Parsed {
        let inner = self.expression(0)?;
        self.require(")")?;
        Ok(inner)
    }

    fn number(&mut self) -> Parsed {
        let whole = self.word().unwrap_or_default().replace('_', "");
        let has_fraction =
            self.rest.strip_prefix('.').is_some_and(|rest| rest.starts_with(|letter: char| letter.is_ascii_digit()));
        let scalar = if has_fraction {
            self.take(1);
            format!("{whole}.{}", self.word().unwrap_or_default()).parse().ok().map(Scalar::Float)
        } else if let Some(digits) = whole.strip_prefix("0x") {
            i128::from_str_radix(digits, 16).ok().map(Scalar::Integer)
        } else {
            whole.parse().ok().map(Scalar::Integer)
        };
        scalar.map(Node::Literal).ok_or_else(|| format!("`{whole}` is no number"))
    }

    /// Takes a string with the escapes of JSON.
    fn string(&mut self) -> Parsed {
        let mut strings = serde_json::Deserializer::from_str(self.rest).into_iter::<String>();
        let Some(Ok(text)) = strings.next() else { return Err("a string has no end, or a wrong escape".into()) };
        self.take(strings.byte_offset());
        Ok(Node::Literal(Scalar::Text(text.into())))
    }
}

fn refusal_of_call(name: &str) -> String {
    format!("the debugger runs no code of the program, so it cannot call `{name}`; name the field that it reads")
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use proptest::test_runner::{Config, RngSeed};

    #[test]
    fn spellings_of_both_languages_mean_the_same() {
        for (text, plain) in [
            ("a || b && c == d + 2 * 3", "a || (b && (c == (d + (2 * 3))))"),
            ("a - b - c <= -d", "((a - b) - c) <= (0 - d)"),
            ("self.log.len() > 0x10", "len(self.log) > 16"),
            ("(*r).role != Role::Leader", "r.role != Leader"),
            ("vote == Some(1_000) || vote == None", "vote == 1000 || vote == nil"),
            (r#"string(m["a\"b"].0.1)"#, r#"((m["a\"b"]).0).1"#),
        ] {
            assert_eq!(parse(text).unwrap(), parse(plain).unwrap(), "{text}");
        }
        assert_ne!(parse("a - b - c"), parse("a - (b - c)"));
    }

    #[test]
    fn a_mistake_names_its_place() {
        assert_eq!(parse("a = 1").unwrap_err(), "expected an operator such as `==` before `= 1`");
        assert_eq!(parse("a[1").unwrap_err(), "expected `]` at the end");
        assert!(parse("r.getState()").unwrap_err().contains("cannot call `getState`"));
        assert!(parse(&"(".repeat(10_000)).unwrap_err().contains("at most"));
    }

    proptest! {
        #![proptest_config(Config { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]
        #[test]
        fn no_text_makes_it_panic(text in r#"[a0-9é_ ."\\()\[\]!&|<>=*:x-]{0,24}"#) {
            drop(parse(&text));
        }
    }
}
