// Shows each server's variables and the output of its `console.log`. All of it comes from the script, and stays text.

import { button, byId, make, seconds } from "./elements.js";
import { paragraphs, redraw } from "./workshop-parts.js";

/** @import { Server } from "./workshop-types.js" */

/** A guest describes each variable in a line `name = value`. @param {string} line @returns {[string, string]} */
function splitVariable(line) {
  const [name, ...value] = line.split(" = ");
  return [name, value.join(" = ")];
}

export class ServerPanels {
  /** @type {Server[]} */
  #servers = [];
  #shownOutput = "";
  #filter = /** @type {HTMLSelectElement} */ (byId("server"));

  /** @param {(event: number) => void} seek */
  constructor(seek) {
    this.seek = seek;
    this.#filter.addEventListener("change", () => this.#drawConsole());
    byId("tab-console").addEventListener("click", () => this.#scrollToLatest());
  }

  get isVisible() {
    return !byId("variables").hidden || !byId("console").hidden;
  }

  /** Lists the servers of a run in the console's filter. @param {{ id: number }[]} servers */
  setChoices(servers) {
    if (this.#filter.length === servers.length + 1) return;
    this.#filter.replaceChildren(new Option("All servers", ""), ...servers.map(({ id }) => new Option(`S${id}`, `${id}`)));
  }

  /** @param {Server[]} servers */
  show(servers) {
    const previous = this.#servers;
    this.#servers = servers;
    this.#drawVariables(previous);
    this.#drawConsole();
  }

  /** Marks the values that differ from those that were shown before. @param {Server[]} previous */
  #drawVariables(previous) {
    const toMap = (/** @type {Server} */ server) => new Map(server.variables?.map(splitVariable));
    const columns = this.#servers.map(toMap);
    const oldColumns = previous.map(toMap);
    const names = new Set(columns.flatMap((column) => [...column.keys()]));

    const rows = [...names].map((name) => {
      const cells = columns.map((column, index) => {
        const value = column.get(name) ?? "";
        const isChanged = value !== "" && (oldColumns[index]?.get(name) ?? value) !== value;
        return make("td", { className: isChanged ? "changed" : "", title: value }, value);
      });
      return make("tr", {}, make("th", { scope: "row", title: name }, name), ...cells);
    });
    const titles = this.#servers.map(({ id, variables, omittedVariables, hasFailed }) => {
      const state = hasFailed ? " before this step" : variables ? "" : " is down";
      return make("th", {}, `S${id}`, state, omittedVariables ? ` (${omittedVariables} more not shown)` : "");
    });
    byId("variables").style.setProperty("--name-length", `${Math.max(0, ...[...names].map((name) => name.length))}`);
    byId("variables").replaceChildren(make("table", {}, make("thead", {}, make("tr", {}, make("td", {}), ...titles)), make("tbody", {}, ...rows)));
  }

  #drawConsole() {
    const servers = this.#servers.filter(({ id }) => ["", `${id}`].includes(this.#filter.value));
    const lines = servers.flatMap(({ id, lines }) => lines.map((line) => ({ ...line, id }))).sort((a, b) => a.event - b.event);
    const output = JSON.stringify(lines);
    if (output === this.#shownOutput) return;
    this.#shownOutput = output;

    const rows = lines.map(({ id, event, at, text }) => {
      return make("li", {}, button("", seconds(at), "link", () => this.seek(event)), make("b", {}, `S${id}`), make("span", {}, text));
    });
    const omitted = servers.reduce((sum, server) => sum + server.omittedLines, 0);
    const notes = [];
    if (omitted) notes.push(`${omitted} earlier lines are not shown. Go back in time for earlier output.`);
    if (!lines.length) notes.push("No output up to this moment. Call `console.log(…)` in the script, and press “Run”.");
    redraw(byId("console"), ...notes.flatMap(paragraphs), make("ol", {}, ...rows));
    this.#scrollToLatest();
  }

  #scrollToLatest() {
    byId("console").scrollTop = byId("console").scrollHeight;
  }
}
