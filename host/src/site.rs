//! Turns raftbox's web application, the *page*, into files for other people: one HTML file, or a whole static site.
//!
//! | file | contents |
//! |---|---|
//! | `page_data`, `lessons`, `experiments` | run the lessons and the experiments that the page shows |
//! | `html` | writes the page and a run as one HTML file |
//! | `poster` | the picture that such a file shows while it loads |
//! | `shared_run` | hides the secrets of a cluster in such a file, and in a link |
//! | `published` | assembles the page for a static host, with a teacher's own lessons |
//! | `folder` | writes that site, without harm to other files in its folder |
//! | `address` | the public URL of that site |
//! | `repository` | its links to the source |
//! | `answers` | removes the answers of homework from it |

#[cfg(feature = "cli")]
pub(crate) mod address;
#[cfg(feature = "cli")]
mod answers;
#[cfg(feature = "cli")]
pub(crate) mod experiments;
#[cfg(feature = "cli")]
pub(crate) mod folder;
pub(crate) mod html;
#[cfg(feature = "cli")]
pub(crate) mod lessons;
#[cfg(feature = "cli")]
pub mod page_data;
mod poster;
#[cfg(feature = "cli")]
pub(crate) mod published;
#[cfg(feature = "cli")]
pub(crate) mod repository;
pub(crate) mod shared_run;
