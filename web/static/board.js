// The board below the cluster: the subject of a step or of a violation as a table, as in the figures of the Raft paper, and its closing sentence.
// It is one SVG picture, so it fits any screen, and a teacher can save it for slides.

import { board } from "./raftbox.js";
import { save, shape } from "./studio-svg.js";

/**
 * @typedef {{ term: number, label: string, committed: boolean }} Cell
 * @typedef {{ id: number, role: string, up: boolean, term: number, cells: (Cell | null)[], texts: string[] }} Row
 * @typedef {{ id: number, asks: string, answer: string, done: boolean }} Request
 * @typedef {{ indexes: number[], marked: number | null, heads: string[], rows: Row[], clients: Request[] }} Table
 */

/** How often the board is compared with the run, in milliseconds. */
const LOOK = 60;
/** The heights of the titles, of a node and of a client. */
const [HEAD, ROW, CLIENT] = [22, 34, 27];
/** The places of the role, the term and the log. */
const [ROLE, TERM, LOG] = [34, 158, 186];
/** The width of a letter of 15 px, with room to spare. */
const LETTER = 8.1;
/** The most indexes whose entries have room for their labels. */
const LABELLED = 7;

/** @type {(words: string | number, x: number, y: number, style?: string) => SVGElement} */
const text = (words, x, y, style = "") => shape("text", { x, y, class: style }, `${words}`);

/** @param {number} term */
const hue = (term) => `term-${term && ((term - 1) % 6) + 1}`;

/** @type {(cell: Cell, x: number, y: number, width: number) => SVGElement} */
function entry({ term, label, committed }, x, y, width) {
  const box = shape("rect", { x: x + 2, y: y + 3, width: width - 4, height: ROW - 6, rx: 6 });
  const middle = y + ROW / 2 + 6;
  const isWide = width > ROW + 4;
  const words = isWide ? [text(term, x + 9, middle, "number"), text(label === "♛" ? "no-op" : label, x + width - 8, middle - 2, label.length > 6 ? "label long" : "label")] : [text(term, x + width / 2, middle, "number centre")];
  return shape("g", { class: `entry ${hue(term)}${committed ? " committed" : ""}` }, box, ...(term ? words : []));
}

/** @type {(row: Row, y: number, width: number, columns: number[]) => SVGElement} */
function node({ id, role, up, term, cells, texts }, y, width, columns) {
  const middle = y + ROW / 2 + 5;
  // The entries of a snapshot are one block.
  const folded = cells.filter((cell) => cell?.term === 0).length;
  const snapshot = folded ? [entry({ term: 0, label: "", committed: true }, LOG, y, folded * width), text(folded * width > 70 ? "snapshot" : "…", LOG + (folded * width) / 2, middle, "folded centre")] : [];
  return shape("g", { class: `row ${role === "leader" ? "leads" : ""} ${up ? "" : "down"}` },
    text(`S${id}`, 0, middle, "name"),
    text(role === "leader" ? "♛ leader" : role, ROLE, middle, "role"),
    text(term, TERM, middle, `term centre ${hue(term)}`),
    ...snapshot,
    ...cells.flatMap((cell, place) => (cell?.term ? [entry(cell, LOG + place * width, y, width)] : [])),
    ...texts.map((words, place) => text(words, columns[place], middle)));
}

/** Returns the table in words, for people who do not see it. @param {Table} table */
function described({ indexes, heads, rows, clients }) {
  const cell = (/** @type {Cell | null} */ cell, /** @type {number} */ place) => (cell?.term ? [`entry ${indexes[place]} of term ${cell.term}, ${cell.label}${cell.committed ? ", committed" : ""}`] : []);
  const row = (/** @type {Row} */ { id, role, term, cells, texts }) => [`S${id}, ${role}, term ${term}`, ...cells.flatMap(cell), ...texts.map((words, place) => `${heads[place]}: ${words}`)].join("; ");
  return [...rows.map(row), ...clients.map(({ id, asks, answer }) => `C${id} ${asks}: ${answer}`)].join(". ");
}

/** @param {Table} table */
function picture(table) {
  const { indexes, marked, heads, rows, clients } = table;
  const width = indexes.length <= LABELLED ? 84 : ROW + 2;
  const columns = [LOG + indexes.length * width + (indexes.length ? 14 : 4)];
  heads.forEach((head, place) => columns.push(columns[place] + 18 + LETTER * Math.max(head.length, ...rows.map(({ texts }) => texts[place].length))));
  const bottom = HEAD + rows.length * ROW;
  const answers = ROLE + 20 + LETTER * Math.max(0, ...clients.map(({ asks }) => asks.length));
  const right = Math.max(columns[heads.length] - 6, ...clients.map(({ answer }) => answers + 1.12 * LETTER * (answer.length + 3)));
  const place = marked === null ? -1 : indexes.indexOf(marked);
  const svg = shape("svg", { viewBox: `-4 0 ${right + 8} ${bottom + 4 + (clients.length ? 8 + clients.length * CLIENT : 0)}`, role: "img", "aria-label": described(table) },
    ...(place < 0 ? [] : [shape("rect", { class: "marked", x: LOG + place * width - 1, y: 1, width: width + 2, height: bottom + 1, rx: 8 })]),
    text("term", TERM, 16, "head centre"),
    ...indexes.map((index, place) => text(width > ROW + 4 ? `entry ${index}` : index, LOG + (place + 0.5) * width, 16, "head centre")),
    ...heads.map((head, place) => text(head, columns[place], 16, "head")),
    ...rows.map((row, place) => node(row, HEAD + place * ROW, width, columns)),
    ...clients.flatMap(({ id, asks, answer, done }, place) => {
      const y = bottom + 28 + place * CLIENT;
      return [text(`C${id}`, 0, y, "name"), text(asks, ROLE, y), text(`→ ${answer}`, answers, y, done ? "done" : "open")];
    }));
  svg.style.setProperty("--width", `${right + 8}`);
  return svg;
}

export class Board {
  /** @param {() => { shows: string, says: string, name: string } | undefined} wanted the subject, the sentence, and a name for its file */
  constructor(wanted) {
    this.wanted = wanted;
    this.drawn = "";
    /** @type {SVGElement} */
    this.svg = shape("svg", {});
    this.says = Object.assign(document.createElement("p"), { className: "says", role: "status" });
    this.legend = document.createElement("span");
    const button = Object.assign(document.createElement("button"), { type: "button", id: "save-board", textContent: "Save as SVG" });
    button.addEventListener("click", () => save(this.svg, wanted()?.name ?? "board"));
    const foot = Object.assign(document.createElement("p"), { className: "legend" });
    foot.append(this.legend, button);
    this.foot = foot;
    this.figure = Object.assign(document.createElement("div"), { id: "board" });
    this.figure.append(this.svg, foot, this.says);
    this.timer = setInterval(() => this.draw(), LOOK);
  }

  draw() {
    const wanted = this.wanted();
    const json = wanted && board(wanted.shows);
    const stage = document.querySelector(".app:not(#first) .stage > .runs");
    if (!wanted || !json || !stage) return this.figure.remove();
    if (!this.figure.isConnected) stage.after(this.figure);
    if (this.says.textContent !== wanted.says) this.says.textContent = wanted.says;
    if (json === this.drawn) return;
    this.drawn = json;
    /** @type {Table} */
    const table = JSON.parse(json);
    const svg = picture(table);
    this.svg.replaceWith(svg);
    this.svg = svg;
    this.legend.textContent = table.indexes.length ? "Each entry shows its term. Filled: the node knows that it is committed. " : "";
  }

  end() {
    clearInterval(this.timer);
    this.figure.remove();
  }
}

/** @type {Board | undefined} */
let ofViolation;

/** Shows the subject of a violation, unless a lesson has the board. An empty text hides it. @param {string} shows */
export function violation(shows) {
  ofViolation?.end();
  ofViolation = shows ? new Board(() => (document.body.classList.contains("taught") ? undefined : { shows, says: "", name: "violation" })) : undefined;
  ofViolation?.foot.append(Object.assign(document.createElement("button"), { type: "button", id: "hide-board", textContent: "Hide", onclick: () => violation("") }));
}
