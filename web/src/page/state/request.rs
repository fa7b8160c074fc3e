//! What a client is to ask next, as a form holds it.

use raftbox_scenario::step::{Act, Ask, Question, ReadMode, Target};

/// What stands in the form.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Request {
    pub(crate) client: u32,
    pub(crate) what: &'static str,
    pub(crate) key: String,
    pub(crate) value: String,
    pub(crate) expect: String,
    /// 0 for whom the client likes.
    pub(crate) node: u32,
}

impl Default for Request {
    fn default() -> Self {
        let [key, value, expect] = ["k", "1", ""].map(str::to_owned);
        Self { client: 1, what: QUESTIONS[1], key, value, expect, node: 0 }
    }
}

/// What can be asked.
pub(crate) const QUESTIONS: [&str; 9] = [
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
    /// The step that asks it.
    ///
    /// # Errors
    /// If a number is wanted, and there is none.
    pub(crate) fn act(&self) -> Result<Act, String> {
        let value = || self.value.clone();
        let what =
            match self.what {
                "get" => Question::Get(ReadMode::Log),
                "get by read index" => Question::Get(ReadMode::Index),
                "get by lease" => Question::Get(ReadMode::Lease),
                "get local value" => Question::Get(ReadMode::Local),
                "delete" => Question::Delete,
                "append" => Question::Append(value()),
                "increment" => Question::Increment(self.value.trim().parse().map_err(|_| {
                    format!("An increment takes a whole number, for example 5, and not {:?}.", self.value)
                })?),
                "compare-and-set" => {
                    Question::CompareAndSet(Some(self.expect.clone()).filter(|expect| !expect.is_empty()), value())
                }
                _ => Question::Put(value()),
            };
        let node = (self.node > 0).then_some(Target::Node(self.node));
        Ok(Act::Request(self.client, Ask::new(&self.key, what), node))
    }
}
