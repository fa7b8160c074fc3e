//! Blocking work without threads. This file becomes a module of tokio's scheduler for one thread.
//!
//! Blocking work runs as a task. While it waits for a future, it runs the other tasks and the main future on its own stack.

use super::Handle;
use crate::runtime::{context, scheduler};
use crate::task::coop::budget;
use std::cell::Cell;
use std::future::{Future, poll_fn};
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};
use std::time::Duration;

type Main = *mut dyn FnMut(&mut Context<'_>);

thread_local! {
    /// Polls the future of `block_on`. It is missing while that future runs.
    static MAIN: Cell<Option<Main>> = const { Cell::new(None) };
}

impl Handle {
    /// Whether the program has asked for a runtime with several threads.
    pub(crate) fn has_threads(&self) -> bool {
        self.shared.has_threads
    }
}

/// Runs the future of `block_on`, and lets [`run_others`] poll it too.
pub(super) async fn share<F: Future>(future: F) -> F::Output {
    let (mut future, output) = (std::pin::pin!(future), Cell::new(None));
    let mut poll = |cx: &mut Context<'_>| {
        let main = MAIN.take();
        match crate::raftbox::in_task(false, || future.as_mut().poll(cx)) {
            Poll::Ready(value) => {
                output.set(Some(value));
                cx.waker().wake_by_ref();
            }
            Poll::Pending => MAIN.set(main),
        }
    };
    // SAFETY: Only the lifetime changes. `block_on` runs this function to its end, which takes the pointer out again.
    let main: Main = unsafe { std::mem::transmute(&mut poll as &mut dyn FnMut(&mut Context<'_>)) };
    let outer = MAIN.replace(Some(main));
    let value = poll_fn(|cx| {
        poll_main(cx);
        output.take().map_or(Poll::Pending, Poll::Ready)
    })
    .await;
    MAIN.set(outer);
    value
}

fn poll_main(cx: &mut Context<'_>) {
    if let Some(main) = MAIN.get() {
        // SAFETY: See `share`. The pointer is missing during this call, so there is no second borrow.
        unsafe { (*main)(cx) }
    }
}

/// Does one step of the scheduler for blocking work that waits. Returns `false` outside a scheduler.
pub(crate) fn run_others() -> bool {
    context::raftbox_run(true, step)
}

fn step() -> bool {
    context::with_scheduler(|scheduler| {
        let Some(scheduler::Context::CurrentThread(own)) = scheduler else { return None };
        let handle = &own.handle;
        let (task, is_due) = own.core.borrow_mut().as_mut().map(|core| {
            core.tick();
            (core.next_task(handle), core.tick % handle.shared.config.event_interval == 0)
        })?;
        let mut has_worked = task.is_some();
        if let Some(task) = task {
            budget(|| handle.shared.owned.assert_owner(task).run());
        }
        if MAIN.get().is_some() && handle.shared.woken.load(Ordering::Acquire) {
            let waker = Handle::waker_ref(handle);
            has_worked = handle.reset_woken();
            budget(|| poll_main(&mut Context::from_waker(&waker)));
        }
        if is_due || !has_worked {
            let mut driver = own.core.borrow_mut().as_mut()?.driver.take()?;
            if has_worked || !own.defer.is_empty() {
                driver.park_timeout(&handle.driver, Duration::ZERO);
            } else {
                driver.park(&handle.driver);
            }
            own.core.borrow_mut().as_mut()?.driver = Some(driver);
            own.defer.wake();
        }
        Some(())
    })
    .is_some()
}
