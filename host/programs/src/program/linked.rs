//! Links the machine code of a program to the system calls, and creates its instances.
//!
//! Most programs are one module. A Go program can be [split](crate::split) into three, so that an edit compiles little:
//! the *data* with its memory, a *base* with the functions of an earlier build, and a *delta* with the changed ones.
//! Each of those imports from the ones before it, so they are instantiated in that order.

use super::bases::SplitCode;
use super::engines::Form;
use crate::calls;
use crate::process::Process;
use crate::split::encode::{BASE, DATA, GO_TABLE};
use wasmtime::{Error, Instance, InstancePre, Linker, Module, Ref, Result, Store, TypedFunc};

/// A program that is ready to start.
pub(super) struct Linked {
    /// The module with the imports and the memory of the program. Unless the program is split, it has the code too.
    pub(super) main: InstancePre<Process>,
    pub(super) split: Option<SplitCode>,
    pub(super) form: Form,
    linker: Linker<Process>,
}

impl Linked {
    pub(super) fn new(main: &Module, split: Option<SplitCode>, form: Form, in_cluster: bool) -> Result<Self> {
        let mut linker = Linker::new(main.engine());
        calls::define(&mut linker, in_cluster)?;
        crate::compat::calls::define(&mut linker)?;
        if form == Form::Threads {
            calls::define_for_threads(&mut linker)?;
        }
        calls::rust::define(&mut linker, main)?;
        Ok(Self { main: linker.instantiate_pre(main)?, split, form, linker })
    }

    /// Instantiates a program without threads, and gives the store its fuel: the instructions that it may run. Returns
    /// the function `_start`.
    pub(super) async fn instantiate(&self, store: &mut Store<Process>, fuel: u64) -> Result<TypedFunc<(), ()>> {
        // A run must be the same whichever earlier build is its base. But the fuel that instantiation uses depends on
        // the base. So a split program is instantiated with unlimited fuel, and gets its real amount afterwards.
        store.set_fuel(if self.split.is_some() { u64::MAX } else { fuel })?;
        let main = self.main.instantiate_async(&mut *store).await?;
        store.data_mut().memory = main.get_memory(&mut *store, "memory");
        let Some(split) = &self.split else { return main.get_typed_func(store, "_start") };

        let base = self.instantiate_part(store, &split.base, &[(DATA, main)]).await?;
        self.instantiate_part(store, &split.delta, &[(DATA, main), (BASE, base)]).await?;
        store.set_fuel(fuel)?;

        let table = base.get_table(&mut *store, GO_TABLE).expect("a base exports Go's table");
        match table.get(&mut *store, split.entry_slot.into()) {
            Some(Ref::Func(Some(entry))) => entry.typed(store),
            _ => Err(Error::msg("Go's table lacks the function `_start`")),
        }
    }

    /// Instantiates a module that imports from the host, and from these named instances.
    async fn instantiate_part(
        &self,
        store: &mut Store<Process>,
        module: &Module,
        instances: &[(&str, Instance)],
    ) -> Result<Instance> {
        let mut imports = Vec::new();
        for import in module.imports() {
            imports.push(match instances.iter().find(|(name, _)| *name == import.module()) {
                Some((_, instance)) => {
                    instance.get_export(&mut *store, import.name()).expect("the modules of a split fit together")
                }
                None => self.linker.get(&mut *store, import.module(), import.name())?,
            });
        }
        Instance::new_async(store, module, &imports).await
    }
}
