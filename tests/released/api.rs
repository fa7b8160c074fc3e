//! Every documented item of `raftbox` and `raftbox-abi`, with the types that it was released with.
//!
//! The compiler is the test: [`released!`] turns each line into code that compiles only while the line is true. A change
//! of a line breaks users' programs, and needs an upgrade step in the changelog.
//!
//! The lines read like Rust, but generic parameters stand in square brackets.
//!
//! | line | promise |
//! |---|---|
//! | `fn name[A: Bound](a: A) -> B;` | exactly these types. Without brackets, the function is not generic |
//! | `const A, B: Type;` | constants of this type |
//! | `type A = B;` | both names mean one type |
//! | `struct A { b: B }`, `enum A { B(C) }` | exactly these fields or variants, or more if the list ends with `..` |
//! | `impl A: Trait, Trait { … }` | these traits, methods and constants |
//! | `trait A { … } provided { … }` | users implement the first block, and may implement the second |
//! | `use A;` | only the name |
//!
//! `_` stands for a type that users cannot name.

#![allow(
    dead_code,
    unused_variables,
    unused_qualifications,
    clippy::all,
    clippy::needless_pass_by_value,
    reason = "this code only compiles"
)]

#[macro_use]
mod macros;

mod abi;
mod root;

use std::fmt::Debug;

/// The traits that most types have.
trait Data: Clone + Debug + Eq + Send + Sync {}

impl<T: Clone + Debug + Eq + Send + Sync> Data for T {}
