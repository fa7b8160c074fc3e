// What the engine needs of JavaScript: to compile and instantiate, to enter a guest so that whatever it throws ends here,
// and to reach its memory and globals. It decides nothing.
//
// A guest's imports are functions that the page's own module exports, so they are called without passing through here.
// One that ends the turn traps; the trap unwinds the guest and arrives in `Instance.caught`. What it leaves behind is
// the page's shadow stack, as deep as it was in the import, so that is put back as it was.

// How a call ended. The numbers are `engine.rs`'s.
const RETURNED = 0;
const TRAPPED = 1;
const FAILED = 2;

// The page's module: its exports, its memory, its stack pointer.
let page;
// The compiled copier, where this browser can run it.
let copier;
// What was last thrown.
let thrown;

// The names of the globals in which a user's guest counts down its loops and its stack, as `gate::budget` has them. Their first
// values are the budget of a call. The built-in guest has none.
const LOOPS = "raftbox loops left";
const STACK = "raftbox stack left";

export function prepare(exports, memory, bytes) {
  page = { exports, memory, stack: exports.__stack_pointer };
  // A panic of Rust needs some functions for itself.
  Error.stackTraceLimit = 32;
  copier = WebAssembly.validate(bytes) ? new WebAssembly.Module(bytes) : undefined;
}

// The usual trap has the words of the command.
export function why() {
  return String(thrown).replace(/.*unreachable.*/, "wasm trap: wasm `unreachable` instruction executed");
}

// The functions that have names, the innermost first, a line each. Browsers write "at f (…:wasm-function[1]:0x2)" or
// "f@…:wasm-function[1]:0x2".
export function functions() {
  return Array.from(thrown.stack.matchAll(/^(?: *at )?(.+?)(?: \(|@)\S*wasm-function/gm), (call) => call[1]).join("\n");
}

export function text(error) {
  return String(error);
}

// Copies where no module can: a view for each side. A view of the page's memory dies when that grows, so it is made anew.
function copyByViews(guest) {
  const there = new Uint8Array(guest.buffer);
  const words = new Uint32Array(guest.buffer);
  return {
    read: (into, at, len) => new Uint8Array(page.memory.buffer, into, len).set(there.subarray(at, at + len)),
    write: (at, from, len) => there.set(new Uint8Array(page.memory.buffer, from, len), at),
    used: (at, end) => {
      while (at < end && words[at / 4] === 0) at += 4;
      return at;
    },
  };
}

// The last interpreter of a script, compiled. An edit of the script leaves it as it is.
let interpreter;

function compileInterpreter(bytes) {
  const isSame = interpreter?.bytes.length === bytes.length && interpreter.bytes.every((byte, index) => byte === bytes[index]);
  if (!isSame) interpreter = { bytes: bytes.slice(), module: new WebAssembly.Module(bytes) };
  return interpreter.module;
}

export class Guest {
  constructor(bytes, script) {
    this.module = script === undefined ? new WebAssembly.Module(bytes) : compileInterpreter(bytes);
    this.script = script?.slice();
    this.imports = {};
    for (const { module, name } of WebAssembly.Module.imports(this.module)) {
      (this.imports[module] ??= {})[name] = page.exports[`raftbox_${name}`];
    }
  }
}

export class Instance {
  constructor(guest, globals) {
    const { exports } = new WebAssembly.Instance(guest.module, guest.imports);
    this.exports = exports;
    this.script = guest.script;
    this.globals = globals.map((name) => exports[name]);
    this.copy = copier
      ? new WebAssembly.Instance(copier, { page: { memory: page.memory }, guest: { memory: exports.memory } }).exports
      : copyByViews(exports.memory);
    this.failed = RETURNED;
    this.counters = [exports[LOOPS], exports[STACK]].filter((counter) => counter !== undefined);
    this.budget = this.counters.map(({ value }) => value);
  }

  // A call begins; what stands here is what the page's stack has to be again if it throws.
  begin() {
    this.counters.forEach((counter, index) => (counter.value = this.budget[index]));
    return page.stack.value;
  }

  // The same for a text, which people wait for.
  beginText() {
    const stack = this.begin();
    if (this.counters.length) this.counters[0].value = this.budget[0] / 10n;
    return stack;
  }

  // What is left of the budget after a trap: loops and stack.
  left() {
    return BigInt64Array.from(this.counters, ({ value }) => BigInt(value));
  }

  caught(error, stack) {
    page.stack.value = stack;
    thrown = error;
    return error instanceof WebAssembly.RuntimeError ? TRAPPED : FAILED;
  }

  initialize() {
    const stack = this.begin();
    try {
      if (this.script) new Uint8Array(this.exports.memory.buffer).set(this.script, this.exports.script_buffer(this.script.length));
      this.exports._initialize?.();
      return RETURNED;
    } catch (error) {
      return this.caught(error, stack);
    }
  }

  version() {
    const stack = this.begin();
    try {
      return this.exports.abi_version();
    } catch (error) {
      this.caught(error, stack);
      return undefined;
    }
  }

  // Where there is room for an argument: nowhere in a memory, if the guest does not say; `failure` then tells how.
  buffer(len) {
    const stack = this.begin();
    try {
      return this.exports.buffer(len);
    } catch (error) {
      this.failed = this.caught(error, stack);
      return 0xffffffff;
    }
  }

  failure() {
    const failed = this.failed;
    this.failed = RETURNED;
    return failed;
  }

  boot(len) {
    const stack = this.begin();
    try {
      this.exports.boot(len);
      return RETURNED;
    } catch (error) {
      return this.caught(error, stack);
    }
  }

  deliver(from, len) {
    const stack = this.begin();
    try {
      this.exports.deliver(from, len);
      return RETURNED;
    } catch (error) {
      return this.caught(error, stack);
    }
  }

  wake() {
    const stack = this.begin();
    try {
      this.exports.wake();
      return RETURNED;
    } catch (error) {
      return this.caught(error, stack);
    }
  }

  request(client, operation, len) {
    const stack = this.begin();
    try {
      this.exports.request(client, operation, len);
      return RETURNED;
    } catch (error) {
      return this.caught(error, stack);
    }
  }

  synced(ticket, status) {
    const stack = this.begin();
    try {
      this.exports.synced(ticket, status);
      return RETURNED;
    } catch (error) {
      return this.caught(error, stack);
    }
  }

  // The place of a text, or nothing if the guest has none to tell.
  inspect() {
    const stack = this.beginText();
    try {
      return BigInt.asUintN(64, this.exports.inspect());
    } catch (error) {
      this.caught(error, stack);
      return undefined;
    }
  }

  describe(len) {
    const stack = this.beginText();
    try {
      return BigInt.asUintN(64, this.exports.describe(len));
    } catch (error) {
      this.caught(error, stack);
      return undefined;
    }
  }

  size() {
    return this.exports.memory.buffer.byteLength;
  }

  read(into, at, len) {
    this.copy.read(into, at, len);
  }

  write(at, from, len) {
    this.copy.write(at, from, len);
  }

  used(at, end) {
    return this.copy.used(at, end);
  }

  state() {
    return BigUint64Array.from(this.globals, ({ value }) => BigInt.asUintN(64, BigInt(value)));
  }

  set_state(values) {
    this.globals.forEach((global, index) => {
      const value = values[index];
      global.value = typeof global.value === "bigint" ? BigInt.asIntN(64, value) : Number(BigInt.asIntN(32, value));
    });
  }
}
