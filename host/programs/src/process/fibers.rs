//! Runs each thread as a future of wasmtime. A store runs one call at a time, so each has its own store and instance.
//!
//! The running thread's store holds the `Process`, and the others hold a vacant one. A `Baton` carries it and the fuel to the next thread.

pub(crate) mod memory;

use super::Process;
use super::execution::EndOfTurn;
use crate::rewrite::lower::{STACK_END, STACK_MARGIN};
use crate::schedule::threads::{MAIN, Start};
use memory::Shared;
use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::task::Poll;
use wasmtime::{AsContextMut, Caller, Error, InstancePre, Memory, Result, Store};

pub(super) struct Passed {
    process: Process,
    fuel: u64,
    /// The pages of the memory.
    pages: u64,
    /// The thread that runs next. Without one, the running thread has ended a turn.
    next: Option<u32>,
}

/// What one thread passes to the next.
#[derive(Clone)]
struct Baton(Arc<Mutex<Passed>>);

/// The process's reference to the baton. It is weak, because the baton holds the process during a switch, which would form a cycle.
pub(super) type WeakBaton = Weak<Mutex<Passed>>;

impl Baton {
    fn lock(&self) -> MutexGuard<'_, Passed> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn give(&self, mut store: impl AsContextMut<Data = Process>, memory: Memory) -> Result<()> {
        let (mut store, mut passed) = (store.as_context_mut(), self.lock());
        (passed.fuel, passed.pages, passed.next) =
            (store.get_fuel()?, memory.size(&store), Some(store.data().threads.running()));
        std::mem::swap(store.data_mut(), &mut passed.process);
        Ok(())
    }

    fn take(&self, mut store: impl AsContextMut<Data = Process>, memory: Memory) -> Result<()> {
        let (mut store, mut passed) = (store.as_context_mut(), self.lock());
        std::mem::swap(store.data_mut(), &mut passed.process);
        store.data_mut().memory = Some(memory);
        if let missing @ 1.. = passed.pages.saturating_sub(memory.size(&store)) {
            memory.grow(&mut store, missing)?;
        }
        store.set_fuel(passed.fuel)
    }
}

/// Passes the process to the thread that the scheduler has chosen, and returns when the thread `own` is chosen again.
pub(crate) async fn switch(caller: &mut Caller<'_, Process>, own: u32) -> Result<()> {
    let both = caller.data().baton.upgrade().map(Baton).zip(caller.data().memory);
    let (baton, memory) = both.expect("only a program with threads switches");
    baton.give(&mut *caller, memory)?;
    EndOfTurn::default().await;
    assert_eq!(baton.lock().process.threads.running(), own, "only the chosen thread continues");
    baton.take(caller, memory)
}

/// The result of the call that has ended a process, and the store that has the process.
pub(crate) struct LastCall {
    pub(crate) result: Result<()>,
    pub(crate) store: Store<Process>,
}

/// Runs a thread to its end. Returns `None` if the process goes on.
async fn thread(ready: InstancePre<Process>, shared: Shared, baton: Baton, number: u32) -> Result<Option<LastCall>> {
    let mut store = Process::vacant().into_store(ready.module().engine());
    store.set_fuel(u64::MAX)?;
    shared.offer();
    let instance = ready.instantiate_async(&mut store).await?;
    let memory = instance.get_memory(&mut store, "memory").ok_or_else(|| Error::msg("the program has no memory"))?;
    baton.take(&mut store, memory)?;
    if number == MAIN {
        let result = instance.get_typed_func::<(), ()>(&mut store, "_start")?.call_async(&mut store, ()).await;
        return Ok(Some(LastCall { result, store }));
    }
    // The argument begins with the top of the stack.
    let (Start { argument, stack }, mut top) = (store.data_mut().threads.current_mut().start, [0; 4]);
    memory.read(&store, argument as usize, &mut top)?;
    let end =
        if stack == 0 { 0 } else { i32::from_le_bytes(top).wrapping_sub_unsigned(stack).wrapping_add(STACK_MARGIN) };
    instance.get_global(&mut store, STACK_END).map_or(Ok(()), |global| global.set(&mut store, end.into()))?;
    let run = instance.get_typed_func::<(u32, u32), ()>(&mut store, "wasi_thread_start")?;
    let leave = instance.get_typed_func::<(), ()>(&mut store, "raftbox_leave")?;
    let result = match run.call_async(&mut store, (number, argument)).await {
        Ok(()) => leave.call_async(&mut store, ()).await,
        failed => failed,
    };
    if result.is_err() { Ok(Some(LastCall { result, store })) } else { baton.give(&mut store, memory).map(|()| None) }
}

/// Runs a process to its end.
pub(crate) async fn run(ready: &InstancePre<Process>, mut process: Process) -> Result<LastCall> {
    let (shared, fuel) = (Shared::new()?, process.work.renew());
    let baton = Baton(Arc::new(Mutex::new(Passed { process, fuel, pages: 0, next: None })));
    baton.lock().process.baton = Arc::downgrade(&baton.0);
    let mut futures = BTreeMap::<u32, Pin<Box<dyn Future<Output = Result<Option<LastCall>>> + Send>>>::new();
    let mut running = MAIN;
    let poll = std::future::poll_fn(|context| {
        loop {
            let new = || Box::pin(thread(ready.clone(), shared.clone(), baton.clone(), running)) as _;
            match futures.entry(running).or_insert_with(new).as_mut().poll(context) {
                Poll::Ready(Ok(None)) => drop(futures.remove(&running)),
                Poll::Ready(Ok(Some(last))) => return Poll::Ready(Ok(last)),
                Poll::Ready(Err(error)) => return Poll::Ready(Err(error)),
                Poll::Pending => {}
            }
            let Some(next) = baton.lock().next.take() else { return Poll::Pending };
            running = next;
        }
    });
    poll.await
}
