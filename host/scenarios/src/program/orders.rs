//! Turns the scripted step `request` into an operation of the *built-in client*, which raftbox runs against real
//! servers.
//!
//! That client has registers named `k0`, `k1` and so on, and writes only numbers. So `ask = "put"` with `key = "k2"`
//! and `value = "900"` becomes a write of 900 to register 2.

use crate::step::{Ask, Question, ReadMode};
use crate::{Program, Scenario, Workload};
use raftbox_event::{Access, ClientId, Endpoint, NodeId};

/// The number of the built-in client's registers, unless the file has one.
pub const DEFAULT_KEYS: u32 = 3;

impl Scenario {
    /// Returns the number of registers of a client, if it is the built-in one and has registers. Only it performs the
    /// step `request`.
    #[must_use]
    pub fn registers_of(&self, client: ClientId) -> Option<u32> {
        let has_registers = self.client.as_ref()?.workload.unwrap_or_default() == Workload::Register;
        if !has_registers || client > self.client_programs() {
            return None;
        }

        Some(self.built_in_program_of(client)?.keys.unwrap_or(DEFAULT_KEYS))
    }

    /// Returns the machines of the clients that are the built-in one.
    #[must_use]
    pub fn built_in_client_machines(&self) -> Vec<NodeId> {
        let clients = (1..=self.client_programs()).filter(|client| self.built_in_program_of(*client).is_some());
        clients.map(|client| Endpoint::Client(client).program()).collect()
    }

    /// Returns the program of a client, if that is the built-in one.
    pub(crate) fn built_in_program_of(&self, client: ClientId) -> Option<&Program> {
        let program = self.possible_programs(Endpoint::Client(client).program()).next()?;
        self.built_in_clients().find(|built_in| std::ptr::eq(*built_in, program))
    }

    /// Returns the register and the operation of a request.
    ///
    /// # Errors
    /// If this client cannot send it.
    pub fn access_of(&self, client: ClientId, ask: &Ask) -> Result<(u32, Access), String> {
        let Some(key_count) = self.registers_of(client) else {
            return Err(format!(
                "C{client} must be the built-in client with registers; otherwise use the step \"send\""
            ));
        };
        let Some(key) = (0..key_count).find(|key| ask.key == format!("k{key}")) else {
            return Err(format!("the built-in client has no key {:?}; its keys are k0 to k{}", ask.key, key_count - 1));
        };

        let number = |value: &String| match value.parse::<u32>() {
            Ok(number @ 1..) => Ok(u64::from(number)),
            _ => Err(format!("the value is {value:?}; the built-in client writes numbers from 1, such as \"900\"")),
        };
        let access = match &ask.what {
            Question::Get(ReadMode::Log) => Access::Read,
            Question::Get(_) => return Err("only Raft guests have a `mode`; servers choose how they read".into()),
            Question::Put(value) => Access::Write(number(value)?),
            Question::Delete => Access::Delete,
            Question::CompareAndSet(Some(old), new) => Access::Cas(number(old)?, number(new)?),
            Question::CompareAndSet(None, _) => return Err("a compare-and-set of servers needs `expect`".into()),
            _ => return Err("servers take only \"get\", \"put\", \"delete\" and \"compare-and-set\"".into()),
        };
        Ok((key, access))
    }
}

#[cfg(test)]
mod tests {
    use crate::Scenario;

    #[test]
    fn a_request_that_the_client_cannot_send_is_a_mistake() {
        let check = |client: &str, request: &str| {
            let step = format!("step = [{{ at = '1s', do = 'request', client = 'C1', {request} }}]");
            Scenario::read("a", &format!("program.go = '.'\n{client}\n{step}"), None).map_err(|wrong| wrong.to_string())
        };
        let http = "client.protocol = 'http'";
        assert!(check(http, "ask = 'put', key = 'k2', value = '900', node = 'follower'").is_ok());

        for (client, request, reason) in [
            (http, "ask = 'get', key = 'k3'", "its keys are k0 to k2"),
            (http, "ask = 'put', key = 'k0', value = 'pear'", "writes numbers from 1"),
            (http, "ask = 'increment', key = 'k0'", "servers take only"),
            (http, "ask = 'get', key = 'k0', mode = 'lease'", "only Raft guests have a `mode`"),
            ("client.go = '.'", "ask = 'get', key = 'k0'", "must be the built-in client"),
        ] {
            assert!(check(client, request).unwrap_err().contains(reason), "{request}");
        }
    }
}
