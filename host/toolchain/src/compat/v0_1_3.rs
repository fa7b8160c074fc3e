//! The network code that raftbox 0.1.3 put into Go's standard library. Schedules 1 to 3 are built with it.

use crate::edit_list::EditList;

/// The edits that take the place of `go/network.edits`.
pub(crate) const NETWORK_EDITS: EditList<'_> =
    EditList { name: "v0_1_3/network.edits", text: include_str!("../../go/v0_1_3/network.edits") };

/// The name and the text of each file that those edits add.
pub(crate) const ADDED_FILES: [(&str, &str); 4] = [
    ("v0_1_3/calls_sockets.go", include_str!("../../go/v0_1_3/calls_sockets.go")),
    ("v0_1_3/network.go", include_str!("../../go/v0_1_3/network.go")),
    ("v0_1_3/options.go", include_str!("../../go/v0_1_3/options.go")),
    ("v0_1_3/udp.go", include_str!("../../go/v0_1_3/udp.go")),
];
