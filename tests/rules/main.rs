//! Tests that read the sources and the manual, and hold them to the rules of ARCHITECTURE.md.

mod boundary;
mod command_flow;
mod docs;
mod example_commands;
mod example_files;
mod example_rust;
mod flags;
mod generated;
mod help_words;
mod keys;
mod machine;
mod properties;
mod reference;
mod schema;
mod source;
mod tables;
mod tidy;
