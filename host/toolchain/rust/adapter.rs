//! The program around an adapter. It passes the calls of the built-in client to the functions of the user's library.
//!
//! raftbox appends a `main`, which gives those functions to [`listen`]. Each worker of the client has one connection to
//! this program, its *link*, and one thread here. `host/client/src/protocol/adapter.rs` describes the messages.

#![allow(dead_code, reason = "an adapter need not have all functions")]

use std::cell::RefCell;
use std::fmt::Display;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

/// The exit code of a Rust program that has panicked.
const PANICKED: i32 = 101;

struct Call<'a> {
    function: &'a str,
    address: &'a str,
    timeout: Duration,
    key: &'a str,
    old: &'a str,
    value: &'a str,
    /// The elements that a subscription has delivered. They outlive its future, which the deadline drops.
    delivered: RefCell<Vec<String>>,
}

impl<'a> Call<'a> {
    fn parse(line: &'a str) -> Option<Self> {
        let [function, address, micros, key, old, value] = Vec::from_iter(line.split(' ')).try_into().ok()?;
        let timeout = Duration::from_micros(micros.parse().ok()?);
        Some(Self { function, address, timeout, key, old, value, delivered: RefCell::default() })
    }

    /// Returns the keys that a call for several keys reads.
    fn keys(&self) -> Vec<&'a str> {
        list(self.key).collect()
    }

    /// Returns the keys and the values that a call for several keys writes.
    fn writes(&self) -> Vec<(&'a str, &'a str)> {
        list(self.old).zip(list(self.value)).collect()
    }

    fn deliver(&self, element: &str) {
        self.delivered.borrow_mut().push(element.to_owned());
    }
}

/// Returns the items of an argument such as `[k0,k1]`.
fn list(argument: &str) -> impl Iterator<Item = &str> {
    argument.split(['[', ',', ']']).filter(|item| !item.is_empty())
}

fn hex(bytes: impl AsRef<[u8]>) -> String {
    bytes
        .as_ref()
        .iter()
        .flat_map(|byte| [byte >> 4, byte & 15])
        .filter_map(|digit| char::from_digit(digit.into(), 16))
        .collect()
}

struct Reply {
    kind: &'static str,
    text: Vec<u8>,
}

impl Reply {
    fn done((): ()) -> Self {
        Self { kind: "ok", text: Vec::new() }
    }

    fn value(value: Option<impl AsRef<[u8]>>) -> Self {
        Self { kind: "value", text: value.map(|value| value.as_ref().to_vec()).unwrap_or_default() }
    }

    fn values(values: impl IntoIterator<Item = (impl AsRef<[u8]>, impl AsRef<[u8]>)>) -> Self {
        let pairs = Vec::from_iter(values.into_iter().map(|(key, value)| format!("{}={}", hex(key), hex(value))));
        Self { kind: "values", text: pairs.join(" ").into() }
    }

    fn keys(keys: impl IntoIterator<Item = impl AsRef<[u8]>>) -> Self {
        Self::values(keys.into_iter().map(|key| (key, "")))
    }

    /// Turns the end of a subscription into its reply. An SDK can wait for a server that is down, so silence is no
    /// empty log.
    fn subscribed(elements: &[String], result: Result<Self, Self>, is_due: bool) -> Self {
        match result {
            Err(error) if elements.is_empty() => error,
            Ok(_) if elements.is_empty() => Self::error(false, "no element has arrived"),
            Err(_) if !is_due => Self { kind: "partial", text: elements.join("\n").into() },
            _ => Self::value(Some(elements.join("\n"))),
        }
    }

    fn swapped(is_swapped: bool) -> Self {
        Self { kind: if is_swapped { "ok" } else { "mismatch" }, text: Vec::new() }
    }

    fn error(is_rejected: bool, error: impl Display) -> Self {
        // With `#`, anyhow also prints the causes.
        Self { kind: if is_rejected { "rejected" } else { "error" }, text: format!("{error:#}").into() }
    }

    fn unconnected(error: impl Display) -> Self {
        Self::error(true, format_args!("cannot connect: {error:#}"))
    }
}

/// Serves the client. Each thread calls `enter` first, and keeps the result: it is the context of the async runtime.
fn listen<Client, Guard>(
    enter: impl Fn() -> Guard + Sync,
    connect: impl AsyncFn(&Call<'_>) -> Result<Client, Reply> + Sync,
    dispatch: impl AsyncFn(&mut Client, &Call<'_>) -> Result<Reply, Reply> + Sync,
) {
    // A panic would end only its thread, and the worker would blame the server for the missing reply.
    let print_panic = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        print_panic(panic);
        std::process::exit(PANICKED);
    }));

    let listener = TcpListener::bind("127.0.0.1:7").expect("the port of the adapter is free");
    thread::scope(|scope| {
        for link in listener.incoming() {
            let link = link.expect("the client connects");
            let (enter, connect, dispatch) = (&enter, &connect, &dispatch);
            scope.spawn(move || {
                let _context = enter();
                serve(&link, connect, dispatch);
            });
        }
    });
}

/// Answers the calls of one worker, which all go to the same server.
fn serve<Client>(
    mut link: &TcpStream,
    connect: &impl AsyncFn(&Call<'_>) -> Result<Client, Reply>,
    dispatch: &impl AsyncFn(&mut Client, &Call<'_>) -> Result<Reply, Reply>,
) {
    let mut kept_client = None;
    for line in BufReader::new(link).lines().map_while(Result::ok) {
        let call = Call::parse(&line).expect("the client sends calls");
        let deadline = Instant::now() + call.timeout;

        // The client is kept only after a success. After an error, it can get a late reply, or wait long before it
        // dials again. Both would look like bugs of the servers.
        let mut attempt = || {
            let mut client = match kept_client.take() {
                Some(client) => client,
                None => block_on(connect(&call), deadline).ok_or_else(|| Reply::unconnected("timeout"))??,
            };
            let reply =
                block_on(dispatch(&mut client, &call), deadline).ok_or_else(|| Reply::error(false, "timeout"))??;
            kept_client = Some(client);
            Ok::<Reply, Reply>(reply)
        };
        let Reply { kind, text } = match attempt() {
            result if call.function == "subscribe" => {
                Reply::subscribed(&call.delivered.borrow(), result, Instant::now() >= deadline)
            }
            Ok(reply) | Err(reply) => reply,
        };

        let head = format!("{kind} {}\n", text.len());
        if link.write_all(&[head.as_bytes(), &text].concat()).is_err() {
            return;
        }
    }
}

struct Unparker(Thread);

impl Wake for Unparker {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

/// Runs a future on this thread, and drops it at the deadline. So it need not be `Send`, and tokio needs no timers.
fn block_on<T>(future: impl Future<Output = T>, deadline: Instant) -> Option<T> {
    let mut future = std::pin::pin!(future);
    let waker = Waker::from(Arc::new(Unparker(thread::current())));
    loop {
        if let Poll::Ready(result) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
            return Some(result);
        }
        let remaining = deadline.checked_duration_since(Instant::now()).filter(|time| !time.is_zero())?;
        thread::park_timeout(remaining);
    }
}
