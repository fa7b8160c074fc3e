// A worker of the workshop. Only here does a script run, and only inside its guest: for this file, it is a string.
//
// The page has two such workers. One judges and shrinks, and the other replays the run on the screen.

import init, { Account, Script, admit } from "./worker.js";
import { serve, workFor } from "./worker-server.js";

/** @import { Beat, Frame, Guest, Run, Server, Timeline } from "./workshop-types.js" */

/** After this time, a replay returns to the page, so that requests for frames need not wait. */
const SLICE_MS = 40;

/** @type {Script} */
let script;
/** @type {import("./worker.js").Replay} */
let replay;

/** @param {import("./worker.js").Run} run @returns {Run} */
function toPlain(run) {
  const plain = { file: run.file, ...JSON.parse(run.json) };
  run.free();
  return plain;
}

/** @param {number} events @param {number} milliseconds @returns {Server[] | null} */
function serversAfter(events, milliseconds) {
  return workFor(milliseconds, () => replay.approach(BigInt(events))) ? JSON.parse(replay.servers()) : null;
}

export const handlers = {
  admit,

  /** Sets the script of all later calls. @param {Guest} guest */
  load({ interpreter, admitted, text }) {
    script?.free();
    script = new Script(interpreter, admitted, text);
  },

  /** @param {string} stage */
  runs: (stage) => script.runs(stage).map(toPlain),

  /** @param {Uint8Array} file */
  judge: (file) => toPlain(script.judge(file)),

  /** @param {null} _ @param {(trials: number) => void} report */
  shrink(_, report) {
    const smaller = script.shrink({ report: (trials) => report(Number(trials)) });
    return smaller && toPlain(smaller);
  },

  /** Sets the run of all later calls. @param {Uint8Array} file */
  open(file) {
    replay?.free();
    replay = script.replay(file);
  },

  record() {
    const isOver = workFor(SLICE_MS, () => replay.advance());
    return { isOver, events: Number(replay.events()) };
  },

  /** @returns {Timeline} */
  timeline: () => JSON.parse(replay.timeline()),

  /** @param {string} account @returns {Beat[]} */
  beats: (account) => JSON.parse(replay.beats(new Account(account))),

  /** @param {number} seconds on the screen @returns {Frame} */
  frameAt: (seconds) => JSON.parse(replay.frame_at(BigInt(Math.round(seconds * 1e6)))),

  /** @param {number} event @returns {Frame} */
  frameAfter: (event) => JSON.parse(replay.frame_after(BigInt(event))),

  /**
   * Returns the servers after a step, or null if it needs another call to get there.
   * @param {{ start: number, end: number, trapped: number[] }} step
   */
  servers({ start, end, trapped }) {
    // An error destroys a server's variables just when its author wants to see them.
    const before = trapped.length ? serversAfter(start, SLICE_MS) : [];
    const after = before && serversAfter(end, trapped.length ? Infinity : SLICE_MS);
    if (!after) return null;

    return after.map((server, index) => {
      const variables = trapped.includes(server.id) && before[index].variables;
      return variables ? { ...server, variables, hasFailed: true } : server;
    });
  },
};

serve((module) => init({ module_or_path: module }), handlers);
