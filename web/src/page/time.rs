//! The components that show and change the page's position in a run.
//!
//! | file | purpose |
//! |---|---|
//! | [`explanation`] | the caption below the cluster, and its button "Why?" |
//! | [`playback`] | the bar with the play button, the timeline and the clock |
//! | [`branch_list`] | the user's actions and their branches, in the menu |
//! | [`window`] | the span of time that the diagram and the clients' panel show |

pub(crate) mod branch_list;
pub(crate) mod explanation;
pub(crate) mod playback;
pub(crate) mod window;
