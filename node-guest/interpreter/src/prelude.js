// Defines the globals of a script, and watches the variables of figure 2. `docs/scripts.md` describes both.
//
// The value of this file is one function. It returns the functions that `node.rs` calls. A *location* is the number of a
// call stack in the script, or 0 for none. A name that ends with `At` holds one.

/* global onStart, onMessage, onCommand */

/**
 * The native functions of `steps.rs`.
 * @typedef {object} Host
 * @property {() => number} location
 * @property {() => number} now
 * @property {() => number} random53Bits
 * @property {(line: string) => void} print
 * @property {(text: string) => void} describe
 * @property {(location: number, reason: string) => never} fail
 * @property {(location: number, role: string, term: number, leader: number) => void} setRole
 * @property {(location: number, removedAt: number, index: number, term: number, command: string, json: string) => void} setEntry
 * @property {(location: number, lastIndex: number) => void} endLog
 * @property {(changedAt: number, term: number, vote: number) => void} persist
 * @property {(location: number, index: number) => void} commit
 * @property {(index: number) => void} apply
 * @property {(location: number, time: number) => void} setAlarm
 * @property {(to: number, json: string, term: number, lastIndex: number, lastTerm: number) => void} sendVoteRequest
 * @property {(to: number, json: string, term: number, isGranted: boolean) => void} sendVote
 * @property {(to: number, json: string, term: number, prevIndex: number, prevTerm: number, count: number, commit: number) => void} sendAppend
 * @property {(to: number, json: string, term: number, index: number) => void} sendAcknowledgement
 * @property {(to: number, json: string, term: number) => void} sendRejection
 */

/**
 * A timer, with its times in microseconds. The interval of a `setTimeout` is 0.
 * @typedef {{ id: number, time: number, interval: number, callback: Function, values: unknown[] }} Timer
 */

/**
 * @param {Host} host
 * @param {Record<string, unknown>} lexicals The script's top-level variables of `let` and `const`.
 */
(host, lexicals) => {
  const NOBODY = 0;
  const TIMERS_MAX = 1_000;
  const OUTPUTS_MAX = 1_000;
  const LINE_LENGTH_MAX = 1_000;
  const SHOWN_ITEMS_MAX = 10;
  const SHOWN_DEPTH_MAX = 3;
  const WATCHED_NAMES = ["role", "currentTerm", "votedFor", "commitIndex", "log"];

  const { stringify, parse } = JSON;
  const { isSafeInteger } = Number;
  const { freeze, keys } = Object;
  const { isArray } = Array;

  // ---- Values as text

  /**
   * Formats a value on one line. Of a long list it shows the end, because a log changes there.
   * @param {any} value
   * @returns {string}
   */
  function show(value, depth = 0) {
    if (typeof value === "string") return stringify(shorten(value));
    if (typeof value === "function") return "a function";
    if (typeof value !== "object" || value === null || value instanceof Error || value instanceof Date) return String(value);
    if (depth === SHOWN_DEPTH_MAX) return "…";

    const showItem = (/** @type {unknown} */ item) => show(item, depth + 1);
    if (isArray(value)) return `[${showList(value, showItem)}]`;
    if (value instanceof Set) return `Set {${showList([...value], showItem)}}`;
    if (value instanceof Map) return `Map {${showList([...value], (pair) => pair.map(showItem).join(": "))}}`;

    const className = value.constructor && value.constructor !== Object ? `${value.constructor.name} ` : "";
    return `${className}{${showList(keys(value), (key) => `${key}: ${showItem(value[key])}`)}}`;
  }

  /**
   * @template Item
   * @param {Item[]} items
   * @param {(item: Item) => string} showItem
   */
  function showList(items, showItem) {
    const shown = items.slice(-SHOWN_ITEMS_MAX).map(showItem).join(", ");
    return items.length > SHOWN_ITEMS_MAX ? `… ${items.length - SHOWN_ITEMS_MAX} more, ${shown}` : shown;
  }

  // The newest entry comes first, so that even a narrow column shows where two logs differ.
  function showLog() {
    const firstShown = Math.max(1, entries.length - SHOWN_ITEMS_MAX);
    const shown = entries.slice(firstShown).map(({ term, command }, offset) => `${firstShown + offset}@${term} ${show(command)}`);
    if (shown.length === 0) return "only log[0]";
    return `ends with ${shown.reverse().join(" after ")}${firstShown > 1 ? " after …" : ""}`;
  }

  /** @param {string} text */
  function shorten(text) {
    return text.length > LINE_LENGTH_MAX ? `${text.slice(0, LINE_LENGTH_MAX)}…` : text;
  }

  // ---- Mistakes. They stop the server at once, so no `catch` can hide one.

  /** @type {(reason: string) => never} */
  const fail = (reason) => host.fail(host.location(), reason);

  /** @type {(name: string, expected: string, value: unknown, location?: number) => never} */
  const refuse = (name, expected, value, location = host.location()) =>
    host.fail(location, `${name} must be ${expected}, but it is ${show(value)}`);

  /** @type {(name: string, value: any) => number} */
  const checkNumber = (name, value) => (isSafeInteger(value) && value >= 0 ? value : refuse(name, "a whole number, 0 or more", value));

  /** @type {(name: string, value: unknown) => boolean} */
  const checkBoolean = (name, value) => (typeof value === "boolean" ? value : refuse(name, "true or false", value));

  /** @type {(name: string, get: () => unknown, set: (value: any) => void) => void} */
  const defineGlobal = (name, get, set) => void Object.defineProperty(globalThis, name, { get, set });

  // ---- The term, the vote, the role and the commit index

  let hasStarted = false;
  let term = 0;
  /** @type {number | null} */
  let vote = null;
  let hardStateChangedAt = 0;

  let currentRole = "follower";
  let leader = NOBODY;
  let isRoleReported = false;
  let roleChangedAt = 0;

  let commit = 0;
  let reportedCommit = 0;
  let commitChangedAt = 0;

  defineGlobal("currentTerm", () => term, (value) => {
    if (value === term) return;
    term = checkNumber("currentTerm", value);
    hardStateChangedAt = host.location();
    leader = NOBODY;
    isRoleReported = false;
    roleChangedAt ||= hardStateChangedAt;
  });

  defineGlobal("votedFor", () => vote, (value) => {
    if (value === vote) return;
    if (value !== null && value !== me && !peers.includes(value)) refuse("votedFor", "null, me or one of peers", value);
    vote = value;
    hardStateChangedAt = host.location();
  });

  defineGlobal("role", () => currentRole, (value) => {
    if (value === currentRole) return;
    if (!["follower", "candidate", "leader"].includes(value)) refuse("role", '"follower", "candidate" or "leader"', value);
    currentRole = value;
    isRoleReported = false;
    roleChangedAt = host.location();
  });

  defineGlobal("commitIndex", () => commit, (value) => {
    if (value === commit) return;
    commit = checkNumber("commitIndex", value);
    commitChangedAt = host.location();
  });

  // ---- The log. The script sees `entries` through a proxy, which finds the first index that has changed.

  /** @type {Entry[]} */
  let entries = [{ term: 0, command: null }];
  let firstChanged = Infinity;
  let logChangedAt = 0;
  let removedAt = 0;

  /** @type {ProxyHandler<any>} */
  const logTraps = {
    set(array, key, value) {
      if (array === entries && array[key] !== value) markChanged(Number(key === "length" ? value : String(key)));
      array[key] = value;
      return true;
    },
    deleteProperty(array, key) {
      if (array === entries) markChanged(Number(String(key)));
      return delete array[key];
    },
  };
  let watchedLog = new Proxy(entries, logTraps);

  defineGlobal("log", () => watchedLog, (value) => {
    if (!isArray(value)) refuse("log", "an array", value);
    checkPlaceholder(value, host.location());

    const newEntries = value.slice();
    let index = 1;
    while (index < newEntries.length && newEntries[index] === entries[index]) index += 1;
    markChanged(index);

    entries = newEntries;
    watchedLog = new Proxy(entries, logTraps);
  });

  /** @param {number} index `NaN` for a property that is no entry. */
  function markChanged(index) {
    if (!(index >= 0)) return;
    logChangedAt = host.location();
    if (index < entries.length) removedAt ||= logChangedAt;
    firstChanged = Math.min(firstChanged, index, entries.length);
  }

  /** @type {(array: Entry[], location: number) => void} */
  function checkPlaceholder(array, location) {
    if (array[0]?.term !== 0) refuse("real entries begin at index 1, so log[0]", "{ term: 0, command: null }", array[0], location);
  }

  /** @param {number} index */
  function reportEntry(index) {
    // No proxy would see a later change inside the entry.
    const entry = freeze(entries[index]);
    if (!isSafeInteger(entry?.term) || entry.term < 1) refuse(`log[${index}]`, "{ term, command } with a term above 0", entry, logChangedAt);

    const { command } = entry;
    const fieldCount = keys(entry).length;
    if (typeof command !== "string" && command !== null && fieldCount > 1) {
      refuse(`log[${index}].command`, "the text that onCommand got, or null", command, logChangedAt);
    }

    const isPlain = typeof command === "string" && fieldCount === 2;
    host.setEntry(logChangedAt, removedAt, index, entry.term, command ?? "", isPlain ? "" : stringify(entry));
  }

  // Reports the log and the commit index. Their values count only when something depends on them, such as a message.
  function reportChanges() {
    if (!hasStarted) fail("the top level runs before the saved state is back; move this call into onStart");

    if (firstChanged !== Infinity) {
      checkPlaceholder(entries, logChangedAt);
      for (let index = firstChanged || 1; index < entries.length; index++) reportEntry(index);
      host.endLog(removedAt, entries.length - 1);
      firstChanged = Infinity;
      removedAt = 0;
    }

    if (commit !== reportedCommit) {
      reportedCommit = commit;
      host.commit(commitChangedAt, commit);
    }
  }

  function persist() {
    reportChanges();
    host.persist(hardStateChangedAt, term, vote ?? NOBODY);
  }

  /** @param {number} index */
  function apply(index) {
    if (!isSafeInteger(index) || index < 1) refuse("the argument of apply", "the index of an entry, 1 or more", index);
    if (index >= entries.length) fail(`cannot apply entry ${index}, because the log ends at index ${entries.length - 1}`);
    reportChanges();
    host.apply(index);
  }

  // ---- Messages and output

  /**
   * The AppendEntries that the script is handling.
   * @type {{ from: number, term: number, lastIndex: number } | undefined}
   */
  let handledAppend;
  let sentCount = 0;
  let printedCount = 0;

  /** @type {(to: number, message: Message) => void} */
  function send(to, message) {
    if (!peers.includes(to)) refuse("the first argument of send", `one of peers, ${show(peers)}`, to);
    if (typeof message !== "object" || message === null) refuse("the second argument of send", "a message", message);
    if (++sentCount > OUTPUTS_MAX) fail("the script sends more than 1,000 messages at once; does this loop end?");
    reportChanges();

    const json = stringify(message);
    const type = message.type;
    switch (type) {
      case "AppendEntries": {
        const prevIndex = checkNumber("prevLogIndex", message.prevLogIndex);
        const prevTerm = checkNumber("prevLogTerm", message.prevLogTerm);
        const leaderCommit = checkNumber("leaderCommit", message.leaderCommit);
        if (!isArray(message.entries)) refuse("entries", "an array, which is empty in a heartbeat", message.entries);
        return host.sendAppend(to, json, checkRequestTerm(message), prevIndex, prevTerm, message.entries.length, leaderCommit);
      }
      case "AppendEntriesReply": {
        const replyTerm = checkNumber("term", message.term);
        if (!checkBoolean("success", message.success)) return host.sendRejection(to, json, replyTerm);
        return host.sendAcknowledgement(to, json, replyTerm, checkNumber("matchIndex", message.matchIndex ?? handledAppend?.lastIndex));
      }
      case "RequestVote": {
        const lastIndex = checkNumber("lastLogIndex", message.lastLogIndex);
        return host.sendVoteRequest(to, json, checkRequestTerm(message), lastIndex, checkNumber("lastLogTerm", message.lastLogTerm));
      }
      case "RequestVoteReply":
        return host.sendVote(to, json, checkNumber("term", message.term), checkBoolean("voteGranted", message.voteGranted));
      default:
        // A message of another type would escape all rules about votes and replies.
        refuse("type", '"RequestVote", "RequestVoteReply", "AppendEntries" or "AppendEntriesReply"', type);
    }
  }

  /**
   * Finds a script that keeps its term where nobody watches it, for example in the field of a class.
   * @param {Message} request
   */
  function checkRequestTerm(request) {
    if (checkNumber("term", request.term) > term) {
      fail(`this ${request.type} has term ${request.term}, but the global variable currentTerm is ${term}`);
    }
    return request.term;
  }

  /**
   * Returns the fields of figure 2 in the words that raftbox's pictures read, and the remaining fields.
   * @type {(type: Message["type"], fields: any) => [string, Record<string, unknown>]}
   */
  function summarize(type, fields) {
    switch (type) {
      case "RequestVote": {
        const { lastLogIndex, lastLogTerm, ...rest } = fields;
        return [`last=${lastLogIndex}@${lastLogTerm}`, rest];
      }
      case "RequestVoteReply": {
        const { voteGranted, ...rest } = fields;
        return [voteGranted ? "granted" : "refused", rest];
      }
      case "AppendEntries": {
        const { prevLogIndex, prevLogTerm, entries, leaderCommit, ...rest } = fields;
        return [`prev=${prevLogIndex}@${prevLogTerm} entries=${entries.length} commit=${leaderCommit}`, rest];
      }
      case "AppendEntriesReply": {
        const { success, matchIndex, ...rest } = fields;
        return [`${success ? "ok" : "refused"}${matchIndex === undefined ? "" : ` match=${matchIndex}`}`, rest];
      }
    }
  }

  /** @param {unknown[]} values */
  function print(...values) {
    // A debugging line must not fail a correct script, such as one that prints each entry after a restart.
    printedCount += 1;
    if (printedCount <= OUTPUTS_MAX) {
      host.print(shorten(values.map((value) => (typeof value === "string" ? value : show(value))).join(" ")));
    } else if (printedCount === OUTPUTS_MAX + 1) {
      host.print("raftbox drops the further lines of this call");
    }
  }

  // ---- Timers. A node has one alarm, which is that of the first timer.

  /** @type {Timer[]} */
  const timers = [];
  /** @type {Map<unknown, Timer>} */
  const timersById = new Map();
  let lastTimerId = 0;
  let alarmTime = Infinity;
  let timersChangedAt = 0;

  /** @type {(name: string, parameters: any[]) => number} */
  function startTimer(name, parameters) {
    const callback = parameters[0];
    const milliseconds = parameters.length > 1 ? parameters[1] : 0;
    if (typeof callback !== "function") refuse(`the first argument of ${name}`, "a function, without () behind it", callback);
    if (!Number.isFinite(milliseconds)) refuse(`the second argument of ${name}`, "a number of milliseconds", milliseconds);
    if (timers.length >= TIMERS_MAX) fail("1,000 timers are waiting; is a clearTimeout missing?");

    // Without a least delay, a timer that starts itself again would stop the clock.
    const delay = Math.ceil(Math.max(milliseconds, 1) * 1000);
    const interval = name === "setInterval" ? delay : 0;
    insertTimer({ id: ++lastTimerId, time: host.now() + delay, interval, callback, values: parameters.slice(2) });
    timersChangedAt = host.location();
    return lastTimerId;
  }

  /**
   * Returns the index that a timer has in `timers`, or would have. A script without `clearTimeout` can have hundreds.
   * @param {Timer} timer
   */
  function searchTimer({ time, id }) {
    let low = 0;
    let high = timers.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      const other = timers[middle];
      if (other.time < time || (other.time === time && other.id < id)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** @param {Timer} timer */
  function insertTimer(timer) {
    // `splice` is slow in QuickJS if it has to lengthen the array.
    const index = searchTimer(timer);
    timers.push(timer);
    timers.copyWithin(index + 1, index);
    timers[index] = timer;
    timersById.set(timer.id, timer);
  }

  /** @param {unknown} id */
  function clearTimer(id) {
    const timer = timersById.get(id);
    if (!timer) return;
    timers.splice(searchTimer(timer), 1);
    timersById.delete(id);
    timersChangedAt = host.location();
  }

  // ---- The script's globals, and the node's entry points

  Object.assign(globalThis, {
    setTimeout: (/** @type {unknown[]} */ ...parameters) => startTimer("setTimeout", parameters),
    setInterval: (/** @type {unknown[]} */ ...parameters) => startTimer("setInterval", parameters),
    clearTimeout: clearTimer,
    clearInterval: clearTimer,
    console: { log: print, info: print, debug: print, warn: print, error: print },
  });
  // QuickJS seeds its own generator before the boot, so all servers would get the same numbers.
  Math.random = () => host.random53Bits() / 2 ** 53;
  const builtInNames = keys(globalThis);

  return {
    /** @param {string} json */
    defineGlobals(json) {
      const constants = { ...parse(json), send, persist, apply };
      for (const [name, value] of Object.entries(constants)) Object.defineProperty(globalThis, name, { value: freeze(value) });
    },

    /** @param {string} json */
    restoreState(json) {
      const [savedTerm, savedVote] = parse(json);
      term = savedTerm;
      vote = savedVote === NOBODY ? null : savedVote;
      roleChangedAt = 0;

      if (entries.length !== 1) refuse("at the top level, log", "[{ term: 0, command: null }]", entries, logChangedAt);
      firstChanged = Infinity;
    },

    /** @type {(command: string, term: number) => void} */
    restorePlainEntry(command, term) {
      entries.push(freeze({ term, command }));
    },

    /** @param {string} json */
    restoreEntry(json) {
      entries.push(freeze(parse(json)));
    },

    start() {
      hasStarted = true;
      if (typeof onStart !== "function") fail("the script needs a function onStart()");
      onStart();
    },

    /** @type {(json: string, from: number) => void} */
    deliverMessage(json, from) {
      const message = parse(json);
      if (message.type === "AppendEntries") {
        handledAppend = { from, term: message.term, lastIndex: message.prevLogIndex + message.entries.length };
      }
      if (typeof onMessage !== "function") fail("the script needs a function onMessage(from, message)");
      onMessage(from, message);
    },

    /** @param {string} command */
    deliverCommand(command) {
      if (typeof onCommand !== "function") fail("the script needs a function onCommand(command)");
      onCommand(command);
    },

    runTimer() {
      // An alarm rings only once.
      alarmTime = Infinity;
      const timer = timers[0];
      if (!timer || timer.time > host.now()) return;

      timers.shift();
      timersById.delete(timer.id);
      if (timer.interval > 0) insertTimer({ ...timer, time: host.now() + timer.interval });
      timer.callback.apply(undefined, timer.values);
    },

    endHandler() {
      reportChanges();

      // A follower redirects clients to its leader.
      if (handledAppend?.term === term && handledAppend.from !== leader && currentRole === "follower") {
        leader = handledAppend.from;
        isRoleReported = false;
      }

      // Only the last role counts. Between two assignments, an old leader seems to lead the new term.
      if (!isRoleReported) host.setRole(roleChangedAt, currentRole, term, leader);

      const nextTime = timers[0]?.time ?? Infinity;
      if (nextTime !== alarmTime) host.setAlarm(timersChangedAt, nextTime);

      alarmTime = nextTime;
      isRoleReported = true;
      handledAppend = undefined;
      roleChangedAt = timersChangedAt = sentCount = printedCount = 0;
    },

    /** @param {string} json */
    describeMessage(json) {
      const { type, term, ...fields } = parse(json);
      const [summary, ownFields] = summarize(type, fields);
      const own = keys(ownFields).map((name) => ` ${name}=${show(ownFields[name])}`);
      host.describe(shorten(`${type} term=${term} ${summary}${own.join("")}`));
    },

    describeVariables() {
      const globalNames = [...WATCHED_NAMES, ...keys(globalThis).filter((name) => !builtInNames.includes(name))];
      const variables = [...globalNames.map((name) => [name, Reflect.get(globalThis, name)]), ...Object.entries(lexicals)];
      const data = variables.filter(([, value]) => typeof value !== "function");
      const lines = data.map(([name, value]) => shorten(`${name} = ${name === "log" ? showLog() : show(value)}`));
      host.describe(lines.map((line) => line.replaceAll("\n", " ")).join("\n"));
    },
  };
};
