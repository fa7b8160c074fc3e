//! Keeps the promises of earlier releases: their run files and links still open, and their users' code still compiles.
//!
//! # Why `Scenario` exists twice
//!
//! Released versions of `raftbox` export `Scenario`, `Plan`, `Step` and others with only public fields. Users build
//! them with struct literals and match on all their variants, so a new field or variant would break their code. The
//! JSON of these types also begins the digest of each run, so its form must stay too.
//!
//! But scenarios keep getting new keys and verbs. So each of these types exists in two forms with the same name:
//!
//! | form | example | can change | used by |
//! |---|---|---|---|
//! | *open* | [`crate::Scenario`] | yes | the reader of TOML files, the scheduler, and all other code of raftbox |
//! | *stored* | [`stored::Scenario`] | never | run files, links, digests, and users of the crate `raftbox` |
//!
//! ```text
//! TOML file ──read──▶ open Scenario ──store──▶ stored Scenario ◀──▶ run file, link, user's code
//!                                   ◀──load───
//! ```
//!
//! The conversion loses nothing. If the stored type has no field for a key, the key travels as JSON in one of its maps.
//!
//! To add a key, give the open type a field, and append its name to `later_keys` in `stored/convert.rs`. A new verb
//! needs no change here. Some tables, such as [`Network`](crate::Network), have never changed and so have only one
//! form. Copy such a table to [`stored`] before you add a key to it.
//!
//! | module | content |
//! |---|---|
//! | [`stored`] | the stored types, with `load` and `store` |
//! | [`released`] | released functions and types that raftbox exports, but does not use itself |
//! | [`kept_releases`] | the built-in scenarios and guests of each release |
//! | [`lesson`] | lessons in the format of release 0.1.3 |
//! | `formats` | the identity of a run in each format of run files and links |
//! | [`schedule_flag`] | drops the flag `--schedule` from stored commands |

pub(crate) mod formats;
pub mod kept_releases;
pub mod lesson;
pub mod released;
pub mod schedule_flag;
pub mod stored;
