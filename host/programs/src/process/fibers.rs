//! Runs the threads of a Rust program one at a time, on one thread of the host.
//!
//! Each thread is a future of wasmtime, with its own native stack. A store runs only one call at a time, so each thread
//! also has its own store and instance. All instances share one [`memory`].
//!
//! A store owns its data, but there is only one [`Process`]. So the running thread's store has it, and the other stores
//! have an empty stand-in. A switch moves it through a shared slot, the [`Baton`]:
//!
//! ```text
//! thread 1, in a system call   the scheduler chooses thread 2; `switch` puts the process into the baton, and suspends
//! `run`                        finds thread 2 in the baton, and polls its future
//! thread 2                     takes the process out of the baton, and continues
//! ```

pub(crate) mod memory;

use super::Process;
use super::execution::EndOfTurn;
use crate::rewrite::lower::{STACK_END, STACK_MARGIN};
use crate::schedule::threads::{MAIN, Start, ThreadId};
use memory::SharedMemory;
use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::task::Poll;
use wasmtime::{AsContextMut, Caller, Error, Instance, InstancePre, Memory, Result, Store};

/// The state that one thread passes to the next.
pub(super) struct Handover {
    process: Process,
    /// The instructions that the process may still run, as wasmtime counts them.
    fuel: u64,
    /// The size of the memory. Each instance has its own idea of that size.
    memory_pages: u64,
    /// The thread that runs next. `None` if the running one has suspended because the whole process waits.
    next_thread: Option<ThreadId>,
}

#[derive(Clone)]
struct Baton(Arc<Mutex<Handover>>);

/// The process's reference to the baton. It is weak, because the baton holds the process during a switch.
pub(super) type WeakBaton = Weak<Mutex<Handover>>;

impl Baton {
    fn lock(&self) -> MutexGuard<'_, Handover> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Moves the process from a thread's store into the baton.
    fn give(&self, mut store: impl AsContextMut<Data = Process>, memory: Memory) -> Result<()> {
        let mut store = store.as_context_mut();
        let mut handover = self.lock();
        handover.fuel = store.get_fuel()?;
        handover.memory_pages = memory.size(&store);
        handover.next_thread = Some(store.data().threads.running());
        std::mem::swap(store.data_mut(), &mut handover.process);
        Ok(())
    }

    /// Moves the process from the baton into a thread's store.
    fn take(&self, mut store: impl AsContextMut<Data = Process>, memory: Memory) -> Result<()> {
        let mut store = store.as_context_mut();
        let mut handover = self.lock();
        std::mem::swap(store.data_mut(), &mut handover.process);
        store.data_mut().memory = Some(memory);

        // Other threads can have grown the memory meanwhile.
        let missing_pages = handover.memory_pages.saturating_sub(memory.size(&store));
        if missing_pages > 0 {
            memory.grow(&mut store, missing_pages)?;
        }
        store.set_fuel(handover.fuel)
    }
}

/// Passes the process to the thread that the scheduler has chosen, and returns when `this_thread` is chosen again.
pub(crate) async fn switch(caller: &mut Caller<'_, Process>, this_thread: ThreadId) -> Result<()> {
    let baton = Baton(caller.data().baton.upgrade().expect("only a program with threads switches"));
    let memory = caller.data().memory.expect("only a program with threads switches");

    baton.give(&mut *caller, memory)?;
    EndOfTurn::default().await;
    assert_eq!(baton.lock().process.threads.running(), this_thread, "only the chosen thread continues");
    baton.take(caller, memory)
}

/// The result of the call that has ended a process, and the store that has the process.
pub(crate) struct LastCall {
    pub(crate) result: Result<()>,
    pub(crate) store: Store<Process>,
}

type ThreadFuture = Pin<Box<dyn Future<Output = Result<Option<LastCall>>> + Send>>;

/// Creates the instance of a thread, and runs it to its end. Returns `None` if the process goes on.
async fn run_thread(
    program: InstancePre<Process>,
    shared_memory: SharedMemory,
    baton: Baton,
    id: ThreadId,
) -> Result<Option<LastCall>> {
    let mut store = Process::vacant().into_store(program.module().engine());
    store.set_fuel(u64::MAX)?;
    shared_memory.offer();
    let instance = program.instantiate_async(&mut store).await?;
    let memory = instance.get_memory(&mut store, "memory").ok_or_else(|| Error::msg("the program has no memory"))?;
    baton.take(&mut store, memory)?;

    // The end of the main thread is the end of the process.
    if id == MAIN {
        let result = instance.get_typed_func::<(), ()>(&mut store, "_start")?.call_async(&mut store, ()).await;
        return Ok(Some(LastCall { result, store }));
    }

    let start = store.data_mut().threads.current_mut().start;
    set_stack_end(&mut store, instance, memory, start)?;
    let entry_point = instance.get_typed_func::<(u32, u32), ()>(&mut store, "wasi_thread_start")?;
    let exit_thread = instance.get_typed_func::<(), ()>(&mut store, "raftbox_leave")?;
    let mut result = entry_point.call_async(&mut store, (id, start.argument)).await;
    if result.is_ok() {
        result = exit_thread.call_async(&mut store, ()).await;
    }

    // A trap in any thread ends the process.
    if result.is_err() {
        return Ok(Some(LastCall { result, store }));
    }
    baton.give(&mut store, memory)?;
    Ok(None)
}

/// Tells a new thread's instance the lowest address of its stack, below which it reports an overflow.
fn set_stack_end(store: &mut Store<Process>, instance: Instance, memory: Memory, start: Start) -> Result<()> {
    // The argument points to a struct that begins with the top of the stack.
    let mut top = [0; 4];
    memory.read(&*store, start.argument as usize, &mut top)?;
    let end = match start.stack {
        0 => 0,
        size => i32::from_le_bytes(top).wrapping_sub_unsigned(size).wrapping_add(STACK_MARGIN),
    };

    match instance.get_global(&mut *store, STACK_END) {
        Some(global) => global.set(store, end.into()),
        None => Ok(()),
    }
}

/// Runs a process to its end. The future is pending only while the whole process waits.
pub(crate) async fn run(program: &InstancePre<Process>, mut process: Process) -> Result<LastCall> {
    let shared_memory = SharedMemory::new()?;
    let fuel = process.work.renew();
    let baton = Baton(Arc::new(Mutex::new(Handover { process, fuel, memory_pages: 0, next_thread: None })));
    baton.lock().process.baton = Arc::downgrade(&baton.0);

    let mut futures = BTreeMap::<ThreadId, ThreadFuture>::new();
    let mut running = MAIN;
    let all_threads = std::future::poll_fn(|context| {
        loop {
            // A thread gets its future when it is first chosen.
            let future = futures.entry(running).or_insert_with(|| {
                Box::pin(run_thread(program.clone(), shared_memory.clone(), baton.clone(), running))
            });
            match future.as_mut().poll(context) {
                Poll::Ready(Ok(None)) => drop(futures.remove(&running)),
                Poll::Ready(Ok(Some(last_call))) => return Poll::Ready(Ok(last_call)),
                Poll::Ready(Err(error)) => return Poll::Ready(Err(error)),
                Poll::Pending => {}
            }

            let Some(next) = baton.lock().next_thread.take() else { return Poll::Pending };
            running = next;
        }
    });
    all_threads.await
}
