//! Takes the place of `tokio::signal`, which is missing on WASI. The host sends only SIGTERM.

/// Waits for ever: nobody presses Ctrl-C.
pub async fn ctrl_c() -> std::io::Result<()> {
    std::future::pending().await
}

/// The signals of Unix.
pub mod unix {
    use std::sync::{Arc, Mutex, Once, Weak};
    use std::task::{Context, Poll, Waker};

    /// Whether a signal has arrived, and the task that waits for one.
    type Inbox = Mutex<(bool, Option<Waker>)>;

    static LISTENERS: Mutex<Vec<Weak<Inbox>>> = Mutex::new(Vec::new());

    unsafe extern "C" {
        safe fn raftbox_handle_sigterm(handle: extern "C" fn());
    }

    extern "C" fn handle() {
        for inbox in LISTENERS.lock().unwrap().iter().filter_map(Weak::upgrade) {
            let (_, waker) = std::mem::replace(&mut *inbox.lock().unwrap(), (true, None));
            waker.into_iter().for_each(Waker::wake);
        }
    }

    /// The number of a signal.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
    pub struct SignalKind(i32);

    macro_rules! kinds {
        ($($name:ident $number:literal)*) => {$(
            pub const fn $name() -> Self {
                Self($number)
            }
        )*};
    }

    impl SignalKind {
        kinds!(hangup 1 interrupt 2 quit 3 user_defined1 10 user_defined2 12 pipe 13 alarm 14 terminate 15 child 17);
        kinds!(window_change 28 io 29);

        pub const fn from_raw(number: i32) -> Self {
            Self(number)
        }

        pub const fn as_raw_value(&self) -> i32 {
            self.0
        }
    }

    /// A listener for a signal.
    #[derive(Debug, Default)]
    pub struct Signal(Arc<Inbox>);

    /// Begins to listen for a signal.
    #[track_caller]
    pub fn signal(kind: SignalKind) -> std::io::Result<Signal> {
        // As on Linux, it panics unless a runtime with I/O is there.
        #[cfg(all(feature = "rt", feature = "net"))]
        crate::runtime::scheduler::Handle::current().driver().io();
        let signal = Signal::default();
        if kind == SignalKind::terminate() {
            static HANDLER: Once = Once::new();
            HANDLER.call_once(|| raftbox_handle_sigterm(handle));
            LISTENERS.lock().unwrap().push(Arc::downgrade(&signal.0));
        }
        Ok(signal)
    }

    impl Signal {
        pub async fn recv(&mut self) -> Option<()> {
            std::future::poll_fn(|cx| self.poll_recv(cx)).await
        }

        pub fn poll_recv(&mut self, cx: &mut Context<'_>) -> Poll<Option<()>> {
            let (has_arrived, _) = std::mem::replace(&mut *self.0.lock().unwrap(), (false, Some(cx.waker().clone())));
            if has_arrived { Poll::Ready(Some(())) } else { Poll::Pending }
        }
    }
}
