// Calls the functions of a worker, and ends the worker to stop them. `worker-server.js` is the other side.

/** The reason with which `stop` rejects the calls that are under way. */
export class Stopped extends Error {}

/** @typedef {{ resolve(result: any): void, reject(error: Error): void, onProgress?(progress: any): void }} Call */

/** @template {Record<string, (request: any, report: (progress: any) => void) => unknown>} Handlers */
export class WorkerClient {
  /** @type {Worker | undefined} */
  #worker;
  /** @type {Map<number, Call>} */
  #calls = new Map();
  #nextId = 0;

  /**
   * @param {string} path the worker's script
   * @param {unknown} setup the first message of each new worker
   */
  constructor(path, setup) {
    this.path = path;
    this.setup = setup;
  }

  /**
   * Calls a function. It starts a worker if none is running.
   * @template {keyof Handlers} Name
   * @param {Name} name
   * @param {Parameters<Handlers[Name]>[0]} request
   * @param {Parameters<Handlers[Name]>[1]} [onProgress]
   * @returns {Promise<ReturnType<Handlers[Name]>>}
   */
  call(name, request, onProgress) {
    return new Promise((resolve, reject) => {
      const id = this.#nextId++;
      this.#worker ??= this.#start();
      this.#calls.set(id, { resolve, reject, onProgress });
      this.#worker.postMessage({ id, name, request });
    });
  }

  /** Rejects all calls that are under way. An idle worker stays, with its state and its compiled code. */
  stop() {
    if (this.#calls.size) this.#end(new Stopped());
  }

  /** Rejects them too, but lets the worker finish them. That is cheaper than a new worker, if all calls are short. */
  abandon(reason = new Stopped()) {
    for (const call of this.#calls.values()) call.reject(reason);
    this.#calls.clear();
  }

  #start() {
    const worker = new Worker(this.path, { type: "module" });
    worker.onerror = (event) => this.#end(new Error(event.message || `${this.path} cannot be loaded`));
    worker.onmessage = ({ data }) => {
      const call = this.#calls.get(data.id);
      if ("error" in data) {
        // An exception can leave the worker's module in any state.
        this.#end(new Error(data.error));
      } else if ("progress" in data) {
        call?.onProgress?.(data.progress);
      } else {
        this.#calls.delete(data.id);
        call?.resolve(data.result);
      }
    };
    worker.postMessage(this.setup);
    return worker;
  }

  /** @param {Error} reason */
  #end(reason) {
    this.#worker?.terminate();
    this.#worker = undefined;
    this.abandon(reason);
  }
}
