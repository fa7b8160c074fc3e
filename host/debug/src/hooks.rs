//! The functions of Go's runtime and libraries at which the debugger learns for which goroutine a program works.
//!
//! Only the debugger's build gets a probe at their start, so they cost an ordinary run nothing. `origins` has the
//! rules that use them.

use serde::{Deserialize, Serialize};

/// The meaning of a call of such a function.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Hook {
    /// The scheduler runs the goroutine in the first argument.
    Switch,
    /// The goroutine begins to panic.
    Panic,
    /// It has recovered from its panic.
    Recovery,
    /// It turns to its next request, so its earlier lines have no part in its next reply.
    Request,
    /// It passes a reply to the library.
    Reply,
    /// It does the same for the goroutine that has started it.
    ReplyForParent,
    /// It adds a message to the queue of the connection in the first argument.
    Enqueue,
    /// It is the goroutine that writes the messages in the queue of that connection.
    Dequeue,
}

impl Hook {
    /// Returns the hook of a function, by its name as the linker writes it.
    pub(crate) fn of_function(name: &str) -> Option<Self> {
        let (package, function) = name.rsplit_once(".__").or_else(|| name.split_once('.'))?;
        Some(match (package, function) {
            ("runtime", "execute") => Self::Switch,
            ("runtime", "gopanic") => Self::Panic,
            ("runtime", "recovery") => Self::Recovery,

            ("net_http", "conn_.readRequest") | ("google.golang.org_grpc", "Server_.handleStream") => Self::Request,
            ("net_http", "response_.Write" | "response_.WriteHeader" | "response_.WriteString")
            | ("google.golang.org_grpc", "Server_.sendResponse" | "serverStream_.SendMsg") => Self::Reply,
            ("net_http", "timeoutWriter_.Write" | "timeoutWriter_.WriteHeader") => Self::ReplyForParent,

            ("net_http", "persistConn_.roundTrip" | "http2serverConn_.writeFrameFromHandler")
            | ("google.golang.org_grpc_internal_transport", "controlBuffer_.executeAndPut") => Self::Enqueue,
            ("net_http", "persistConn_.writeLoop" | "http2serverConn_.writeFrameAsync")
            | ("google.golang.org_grpc_internal_transport", "controlBuffer_.get") => Self::Dequeue,
            _ => return None,
        })
    }
}
