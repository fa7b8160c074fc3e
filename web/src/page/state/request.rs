//! The values of the web page's form in which the user writes a client's request, and their conversion to an action of
//! the run.

use raftbox_scenario::step::{Act, Ask, Question, ReadMode, Target};

/// The fields of the form.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Request {
    pub(crate) client: u32,
    /// One of [`OPERATIONS`].
    pub(crate) operation: &'static str,
    pub(crate) key: String,
    pub(crate) value: String,
    /// The value that a compare-and-set expects. If it is empty, the key must not exist.
    pub(crate) expected: String,
    /// The node that gets the request. With 0, the client chooses one.
    pub(crate) node: u32,
}

impl Default for Request {
    fn default() -> Self {
        Self { client: 1, operation: "put", key: "k".into(), value: "1".into(), expected: String::new(), node: 0 }
    }
}

/// The operations on the key/value store, as the form names them.
pub(crate) const OPERATIONS: [&str; 9] = [
    "get",
    "put",
    "delete",
    "append",
    "increment",
    "compare-and-set",
    "get by read index",
    "get by lease",
    "get local value",
];

impl Request {
    /// Returns the action that sends this request.
    ///
    /// # Errors
    /// If the value of an increment is not a number.
    pub(crate) fn to_action(&self) -> Result<Act, String> {
        let question = match self.operation {
            "get" => Question::Get(ReadMode::Log),
            "get by read index" => Question::Get(ReadMode::Index),
            "get by lease" => Question::Get(ReadMode::Lease),
            "get local value" => Question::Get(ReadMode::Local),
            "delete" => Question::Delete,
            "append" => Question::Append(self.value.clone()),
            "increment" => {
                let Ok(amount) = self.value.trim().parse() else {
                    return Err(format!("An increment takes a whole number, for example 5, and not {:?}.", self.value));
                };
                Question::Increment(amount)
            }
            "compare-and-set" => {
                let expected = if self.expected.is_empty() { None } else { Some(self.expected.clone()) };
                Question::CompareAndSet(expected, self.value.clone())
            }
            _ => Question::Put(self.value.clone()),
        };

        let node = if self.node == 0 { None } else { Some(Target::Node(self.node)) };
        Ok(Act::Request(self.client, Ask::new(&self.key, question), node))
    }
}
