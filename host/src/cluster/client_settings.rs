//! Reads and changes the settings of the built-in client in compiled programs, for the explanation of a wrong answer.

use super::servers::Servers;
use raftbox_client::Config;
#[cfg(feature = "cli")]
use {crate::Error, crate::environment::Environment, raftbox_programs::engine::Programs, std::rc::Rc};

impl Servers {
    /// Returns the bytes that the clients send for a value of their history. The built-in client adds padding.
    pub(super) fn stored_form(&self) -> impl Fn(&[u8]) -> Vec<u8> + use<> {
        let configs = self.modules.iter().filter_map(|module| Config::split(module)).map(|(config, _)| config);
        let padding = configs.map(|config| config.padding).max().unwrap_or(0);
        move |value| match str::from_utf8(value).ok().and_then(|text| text.parse().ok()) {
            Some(number) if padding > 0 => raftbox_client::padded_value(number, padding).into_bytes(),
            _ => value.to_vec(),
        }
    }

    /// Returns an engine whose built-in clients have `stale_reads = true`.
    #[cfg(feature = "cli")]
    pub(super) fn engine_with_stale_reads(&self, environment: &Environment) -> Result<Rc<Programs>, Error> {
        let mut kinds = self.kinds(&self.disk);
        for (kind, module) in kinds.iter_mut().zip(&self.modules) {
            if let Some((config, adapter)) = Config::split(module) {
                let changed = [&Config { stale_reads: true, ..config }.encode(), adapter].concat();
                kind.program = environment.compile("client", &changed)?;
            }
        }
        Ok(Rc::new(Programs::new(kinds)))
    }
}
