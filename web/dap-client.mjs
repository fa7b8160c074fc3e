// Steps through a failing test as an editor does, with Microsoft's client for the Debug Adapter Protocol. Prints what it sees as JSON.
//
// `tests/system/debugger/editor.rs` runs it. It lies here because this folder has the packages of npm.

/// <reference types="node" />

import { DebugClient } from "@vscode/debugadapter-testsupport";
import { spawn } from "node:child_process";
import { dirname } from "node:path";
import { argv, stdout } from "node:process";

/** The first question builds Go's compiler, beside other tests. */
const TIMEOUT_MS = 1_200_000;

const [raftbox, path, breakpointLine] = argv.slice(2);
const adapter = spawn(raftbox, ["debug", "dap"], { stdio: ["pipe", "pipe", "ignore"] });

/** The client can start only an adapter without arguments by itself. */
class Client extends DebugClient {
  attach() {
    this.connect(adapter.stdout, adapter.stdin);
  }
}
const client = new Client("", "", "raftbox");
client.attach();
client.defaultTimeout = TIMEOUT_MS;

/**
 * Sends a request that moves, and returns the innermost frame at the next stop.
 * @param {() => Promise<unknown>} move
 */
async function frameAfter(move) {
  const [stop] = await Promise.all([client.waitForEvent("stopped"), move()]);
  const stack = await client.stackTraceRequest({ threadId: stop.body.threadId });
  return stack.body.stackFrames[0];
}

await client.initializeRequest();
await Promise.all([client.waitForEvent("initialized"), client.customRequest("launch", { cwd: dirname(path) })]);

const thread = { threadId: 1 };
const start = await frameAfter(() => client.configurationDoneRequest());
const afterStepBack = await frameAfter(() => client.stepBackRequest(thread));
const afterNext = await frameAfter(() => client.nextRequest(thread));

const watched = await client.dataBreakpointInfoRequest({ name: "node.role", frameId: afterNext.id });
await client.setDataBreakpointsRequest({ breakpoints: [{ dataId: watched.body.dataId ?? "" }] });
const atChange = await frameAfter(() => client.reverseContinueRequest(thread));

await client.setBreakpointsRequest({ source: { path }, breakpoints: [{ line: Number(breakpointLine), condition: "count == 2" }] });
const atBreakpoint = await frameAfter(() => client.reverseContinueRequest(thread));

const scopes = await client.scopesRequest({ frameId: atBreakpoint.id });
const locals = await client.variablesRequest({ variablesReference: scopes.body.scopes[0].variablesReference });
const next = await client.evaluateRequest({ expression: "node.next", frameId: atBreakpoint.id });
await client.disconnectRequest();

const seen = {
  start: start.line,
  afterStepBack: afterStepBack.line,
  afterNext: afterNext.line,
  atChange: atChange.line,
  atBreakpoint: atBreakpoint.line,
  count: locals.body.variables.find((variable) => variable.name === "count")?.value,
  next: next.body.result,
};
stdout.write(JSON.stringify(seen));
