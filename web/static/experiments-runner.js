// Runs the seeds of the curves in several workers.
//
// Each curve gets its first hundred seeds in turn, so that its shape appears early. Then all grow together.

import { startWorker } from "./settings-form.js";
import { Stopped } from "./worker-client.js";

/** @import { StoredCurve } from "./experiments-address.js" */
/** @import { Client, Run } from "./settings-types.js" */

/** The number of runs that show the shape of a curve. */
export const FIRST_RUNS = 100;
/** The seeds of one call. Each call reads its scenario again. */
const BATCH = 10;
const WORKERS_MAX = 4;

let nextId = 0;

/** A scenario with its results. */
export class Curve {
  id = nextId++;
  /** @type {Map<number, Run>} */
  runs = new Map();
  /** The runs that the plot does not have yet. @type {Run[]} */
  fresh = [];
  /** The seeds that no worker has taken yet. @type {number[]} */
  waiting = [];
  /** The number of seeds that it should have. */
  wanted = 0;

  /** @param {StoredCurve} stored @param {Run[]} runs those that are known already */
  constructor(stored, runs) {
    this.stored = stored;
    for (const run of runs) this.add(run);
  }

  /** @param {Run} run */
  add(run) {
    this.runs.set(run.seed, run);
    this.fresh.push(run);
  }

  /** Returns the number of seeds that it gets if the user asks for `count`. @param {number} count */
  limitedCount(count) {
    return Math.min(count, this.stored.runsMax ?? count);
  }
}

export class Runner {
  /** @type {Client[]} */
  #workers = Array.from({ length: Math.min(navigator.hardwareConcurrency || 1, WORKERS_MAX) }, startWorker);
  /** Identifies the last start. The loops of an earlier one end. @type {object | undefined} */
  #job;

  /** @param {() => void} onChange @param {(error: unknown) => void} onError */
  constructor(onChange, onError) {
    this.onChange = onChange;
    this.onError = onError;
  }

  get isRunning() {
    return this.#job !== undefined;
  }

  /** Loads the workers while the user is still reading. */
  warmUp() {
    for (const worker of this.#workers) worker.call("run", { text: "", seeds: [] }).catch(() => {});
  }

  /** Runs the missing seeds of some curves, up to a number each. @param {Curve[]} curves @param {number} count */
  async start(curves, count) {
    if (this.isRunning) this.stop();
    const job = {};
    this.#job = job;

    for (const curve of curves) {
      curve.wanted = curve.limitedCount(count);
      curve.waiting = Array.from({ length: curve.wanted }, (_, seed) => seed).filter((seed) => !curve.runs.has(seed));
    }
    this.onChange();

    try {
      await Promise.all(this.#workers.map((worker) => this.#work(worker, curves, job)));
    } catch (error) {
      if (!(error instanceof Stopped)) this.onError(error);
    }
    if (this.#job === job) this.stop();
  }

  stop() {
    this.#job = undefined;
    for (const worker of this.#workers) worker.stop();
    this.onChange();
  }

  /** @param {Client} worker @param {Curve[]} curves @param {object} job */
  async #work(worker, curves, job) {
    while (this.#job === job) {
      const open = curves.filter(({ waiting }) => waiting.length);
      const curve = open.find(({ waiting }) => waiting[0] < FIRST_RUNS) ?? open.sort((a, b) => a.waiting[0] - b.waiting[0])[0];
      if (!curve) return;

      await worker.call("run", { text: curve.stored.text, seeds: curve.waiting.splice(0, BATCH) }, (run) => {
        curve.add(run);
        this.onChange();
      });
    }
  }
}
