// Answers the calls of `worker-client.js` inside a worker, one after the other.

/**
 * @param {(setup: any) => Promise<unknown>} prepare gets the first message. Calls wait for it.
 * @param {Record<string, (request: any, report: (progress: any) => void) => unknown>} handlers
 */
export function serve(prepare, handlers) {
  /** @type {Promise<unknown> | undefined} */
  let prepared;

  addEventListener("message", async ({ data }) => {
    if (!prepared) {
      prepared = prepare(data);
      return;
    }

    const { id, name, request } = data;
    try {
      await prepared;
      postMessage({ id, result: handlers[name](request, (progress) => postMessage({ id, progress })) });
    } catch (error) {
      postMessage({ id, error: error instanceof Error ? error.message : String(error) });
    }
  });
}

/**
 * Repeats `step` until it returns false, or the time is over. Returns whether the work is done.
 * @param {number} milliseconds
 * @param {() => boolean} step
 */
export function workFor(milliseconds, step) {
  const deadline = performance.now() + milliseconds;
  while (step()) {
    if (performance.now() >= deadline) return false;
  }
  return true;
}
