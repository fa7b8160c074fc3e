// The first screen of a failure, in place of the ring: its picture, and the logs and the source of one step. The run follows that step.

import { FigureView } from "./figure.js";
import { button, make, seconds } from "./elements.js";
import { WIDE, fit } from "./figure-failure-picture.js";
import { risk } from "./figure-failure-risk.js";
import { followTitle } from "./figure-failure-title.js";
import { seek } from "./raftbox.js";
import { download } from "./studio-svg.js";

/**
 * @typedef {{ function: string, file: string, line: number }} Frame
 * @typedef {{ frame: Frame, lines: [number, string][] }} Excerpt
 * @typedef {{ action: string, earlier: boolean, stack: Frame[], excerpts?: (Excerpt | null)[] }} Source
 * @typedef {Omit<import("./inspector-lines.js").Line, "source"> & { is_harm?: boolean, moment?: string, lane?: { server?: number } | string, source?: Source[], excerpt?: Excerpt, figure: import("./figure-layout.js").Figure }} Beat
 * @typedef {{ event: number, at_us: number, mark: string, text: string }} Printed a line, with its machine as `mark`
 * @typedef {{ picture(width?: number): string, markdown(): string, account(): string, output(): string }} Account
 */

/** The most width that a picture uses. */
const WIDTH_MAX = 1800;
/** The height of the bar below the picture, with two lines of text. */
const BAR_HEIGHT = 52;
/** The number of a server's lines beside a step: up to that step, and after it. */
const LINES_BEFORE = 7;
const LINES_AFTER = 2;

// The first load of the page has a budget, so these rules come with this module.
const rules = new CSSStyleSheet();
rules.replaceSync(`
#failure > .act { position: absolute; top: 8px; left: 12px; z-index: 2; min-height: 36px; color: var(--bad); }
#failure section { position: absolute; inset: 0; z-index: 2; display: flex; flex-direction: column; overflow: hidden scroll; scroll-padding-bottom: 130px; background: var(--paper); }
#failure .account { display: block; margin: auto; height: auto; }
#failure [data-step] { cursor: pointer; outline: none; }
#failure :is([aria-current], [data-step]:is(:hover, :focus-visible)) circle { stroke: var(--accent); stroke-width: 7; paint-order: stroke; }
#failure nav { position: sticky; bottom: 0; display: flex; flex-wrap: wrap; align-items: center; gap: 0 4px; padding: 4px 16px 4px 24px; border-top: 1px solid var(--line); background: var(--surface); }
#failure nav .quiet { min-width: 36px; padding: 0 8px; font-size: 14px; }
#failure .line { flex: 1 1 300px; font-size: 16px; line-height: 1.3; font-weight: 600; overflow-wrap: anywhere; }
#failure .line b { margin-right: .4em; padding: .1em .5em; border-radius: .35em; background: var(--ink); color: var(--surface); font-size: .85em; white-space: nowrap; }
#failure .line .wrong { background: var(--bad); color: var(--on-bad); }
#failure .line time { margin-right: .5em; color: var(--faint); font-weight: 400; }
#failure .panes { flex: 1; display: flex; flex-wrap: wrap; gap: 8px 24px; padding: 0 24px 12px; background: var(--surface); }
#failure .panes > * { flex: 1 1 400px; min-width: 0; max-width: 1000px; }
#failure .panes > div { flex-basis: 480px; }
#failure .panes > .notes { flex-basis: 340px; }
#failure .panes > div:empty, #failure .notes:not(:has(#risk, details)) { display: none; }
#failure summary { padding: 6px 0; color: var(--faint); font-size: 14px; cursor: pointer; }
#failure summary:hover { color: var(--ink); }
#risk { margin-bottom: 4px; padding: 12px 16px; border-left: 4px solid var(--bad); border-radius: 8px; background: var(--bad-soft); }
#failure #risk :is(h2, p) { margin-bottom: 4px; color: var(--ink); font-size: 15px; line-height: 1.4; }
#risk a { color: var(--ink); font-size: 14px; text-underline-offset: 3px; }
#failure-title { overflow: hidden; color: var(--bad); font-weight: 600; text-overflow: ellipsis; white-space: nowrap; }
#failure-title + .run b { display: none; }
#failure .panes p { color: var(--faint); font-size: 13px; overflow-wrap: anywhere; }
#failure .call { min-height: 24px; padding: 0 4px; border: 0; border-radius: 4px; background: none; color: var(--accent); text-align: left; text-decoration: underline; }
#failure .call[aria-pressed="true"] { background: var(--mark); color: var(--ink); text-decoration: none; }
#failure pre { display: grid; padding: 6px 0; font: 13px/1.5 var(--mono); border: 1px solid var(--line); border-radius: 8px; background: var(--paper); overflow-x: auto; }
#failure pre > * { padding-right: 2ch; }
#failure pre mark { background: var(--mark); color: inherit; font-weight: 700; }
#step-output pre > * { padding-left: 3ch; text-indent: -3ch; white-space: pre-wrap; overflow-wrap: anywhere; }
#failure .later { color: var(--faint); }
#failure .debug { display: flex; flex-wrap: wrap; align-items: center; gap: 0 8px; }
#failure .debug code { color: var(--ink); font: 13px/1.5 var(--mono); user-select: all; }
#failure .debug .quiet { min-height: 28px; padding: 0 8px; font-size: 13px; }
#failure .figure > g { transition: transform .3s, opacity .2s; }
main:has(#failure:not([hidden]) section:not([hidden])) { &:not(.taught *, :has(.side.open)) .stage { grid-column: 1 / -1; } .side .drawer { display: inline-flex; } .own { visibility: hidden; } .say:not(:has(.decide)) { padding: 0; } .side:not(.open), .caption, .event, .offers { display: none; } }
main:has(#failure:not([hidden]) section:not([hidden])) .say:has(.decide) { padding-block: 4px; border-top: 1px solid var(--line); .decide { gap: 4px 12px; padding: 0; font-size: 14px; } .decide p { flex-basis: auto; } .act { min-height: 36px; } }
.presenter #failure .line { font-size: 28px; }
@media (max-width: 860px) {
  #failure :is(nav, .panes) { padding-inline: 8px; }
  #failure .line { flex-basis: 100%; font-size: 14px; }
  #failure .notes:has(#risk) { order: -1; }
  #failure-title { font-size: 14px; }
  #copy-report { display: none; }
  body:not(.taught) main:has(#failure:not([hidden]) section:not([hidden])) .say { display: none; }
  .taught .app > main:has(#failure:not([hidden]) section:not([hidden])):not(:has(.beside)) { grid-template-rows: 92% max-content; overflow-y: auto; }
}
`);
document.adoptedStyleSheets.push(rules);

/** @param {Frame} frame */
const callName = (frame) => `${frame.function} (${frame.file}:${frame.line})`;

/** Returns a folded part. @type {(title: string, ...children: Node[]) => HTMLElement} */
const folded = (title, ...children) => make("details", {}, make("summary", {}, title), ...children);

/** Shows the parts of another step in a pane. If the reader has unfolded the old ones, the new ones are open too. @type {(pane: HTMLElement, parts: HTMLElement[]) => void} */
function fill(pane, parts) {
  if (pane.firstChild === (parts[0] ?? null)) return;
  const isOpen = Boolean(pane.querySelector("details")?.open);
  pane.replaceChildren(...parts);
  pane.querySelector("details")?.toggleAttribute("open", isOpen);
}

/** Returns the code of a step's deciding call, and its stacks. Each call whose code is known is a button that shows it. @param {Beat} beat */
function code({ source = [], excerpt }) {
  const listing = make("pre", { tabIndex: "0" });
  /** @type {HTMLButtonElement[]} */
  const buttons = [];
  const show = (/** @type {Excerpt} */ { frame, lines }) => {
    listing.replaceChildren(...lines.map(([number, text]) => make(number === frame.line ? "mark" : "span", {}, `${`${number}`.padStart(5)}  ${text}`)));
    for (const one of buttons) one.ariaPressed = `${one.textContent === callName(frame)}`;
  };

  /** @type {(frame: Frame, known?: Excerpt | null) => HTMLElement | string} */
  const call = (frame, known) => {
    if (!known) return callName(frame);
    const made = make("button", { type: "button", className: "call" }, callName(frame));
    made.addEventListener("click", () => show(known));
    buttons.push(made);
    return made;
  };
  const stacks = source.map(({ action, earlier, stack, excerpts = [] }) => {
    const calls = stack.flatMap((frame, index) => [index ? " ← " : " ", call(frame, excerpts[index])]);
    return make("p", {}, `${action} ${earlier ? "after" : "in"}`, ...calls);
  });

  // If the deciding call and its callers are in a library, the user's code is further in.
  const shown = excerpt ?? source.flatMap(({ excerpts = [] }) => excerpts).find(Boolean);
  if (shown) show(shown);
  // Without any code, the stack is the only hint at the place, so it is not folded.
  return buttons.length ? [listing, folded("Call stack", ...stacks)] : stacks;
}

/**
 * Returns the lines that the server of a step has printed around it. There are none for a step of the network.
 * @param {Beat} beat
 * @param {Printed[]} printed the lines of all machines
 */
function serverOutput({ event, moment, lane }, printed) {
  const server = typeof lane === "object" ? `S${lane.server}` : undefined;
  const own = printed.filter((line) => line.mark === server);
  if (!own.length) return [];

  const stepEvent = moment ? Number(moment.slice(1)) : event;
  const count = own.findLastIndex((line) => line.event <= stepEvent) + 1;
  const rows = own.slice(Math.max(0, count - LINES_BEFORE), count + LINES_AFTER).map((line) => {
    const className = line.event > stepEvent ? "later" : "";
    return make(line.event === stepEvent ? "mark" : "span", { className }, ` ${seconds(line.at_us)}  ${line.text}`);
  });
  return [folded(`Output of ${server} around this step`, make("pre", { tabIndex: "0" }, ...rows))];
}

/**
 * Returns the command that shows a step in the debugger, if it has a moment.
 * @param {Beat} beat
 * @param {string | undefined} debuggerCommand the words before the question
 */
function debugOffer({ moment }, debuggerCommand) {
  if (!moment || !debuggerCommand) return [];

  const command = `${debuggerCommand} at ${moment}`;
  const copier = make("button", { type: "button", className: "quiet" }, "Copy");
  copier.addEventListener("click", () => copy(command, copier));
  return [make("p", { className: "debug" }, "See its variables:", make("code", {}, command), copier)];
}

/** Copies a text, and shows the result on its button. @type {(text: string, copier: HTMLElement) => Promise<void>} */
async function copy(text, copier) {
  const copied = navigator.clipboard?.writeText(text).then(() => "Copied", () => undefined);
  copier.textContent = (await copied) ?? "Could not copy";
}

/** Returns the buttons that save an account. @param {Account} account */
function savers(account) {
  /** @type {HTMLElement} */
  const copier = button("copy-report", "Copy as Markdown", "quiet", () => copy(account.markdown(), copier));
  return [copier, button("save-figure", "Save as SVG", "quiet", () => download(account.picture(), "failure"))];
}

/** Takes a key while a failure is shown. @type {(event: KeyboardEvent) => void} */
let takeKey = () => {};
addEventListener("keydown", (event) => takeKey(event), true);

/**
 * Shows a failure in an element. Returns the function that follows the run: the failure is shown at each of its steps, and after the violation.
 * @param {HTMLElement} element
 * @param {number} violation its event
 * @param {Beat[]} beats
 * @param {Account} account
 */
export function failureView(element, violation, beats, account) {
  const [view, figures, line] = [new FigureView(), beats.map((beat) => beat.figure), make("p", { className: "line", role: "status" })];
  const [picture, source, wrong] = [make("div", {}), make("div", {}), beats.findIndex(({ mark }) => mark === "!")];
  const first = wrong < 0 ? beats.findIndex((beat) => beat.is_harm) : wrong;
  let [events, chosen, width, isWanted, wasDue] = [0, first, 0, true, false];
  let windowHeight = 0;
  const facts = JSON.parse(account.account()) ?? {};
  const codes = beats.map((beat) => [...code(beat), ...debugOffer(beat, facts.debugger)]);
  /** @type {Printed[]} */
  const printed = JSON.parse(account.output());
  const outputs = beats.map((beat) => serverOutput(beat, printed));
  const output = make("div", { id: "step-output" });
  const isDue = () => events > violation || beats[chosen].event === events - 1;
  const go = (/** @type {number} */ place) => {
    if (!beats[place]) return;
    [chosen, events] = [place, beats[place].event + 1];
    seek(BigInt(events - 1));
    draw();
    picture.querySelector("[aria-current]")?.scrollIntoView({ block: "nearest" });
  };
  const steps = () => [...picture.querySelectorAll("[data-step]")];
  const draw = () => {
    wasDue ||= isDue();
    section.hidden = !isDue() || !isWanted;
    opener.hidden = !wasDue || !section.hidden;
    updateTitle();
    if (!section.checkVisibility()) return;
    // The height of the section also changes from step to step, with the question below it. The picture must not jump then.
    if (width !== section.clientWidth || windowHeight !== innerHeight) {
      [width, windowHeight] = [section.clientWidth, innerHeight];
      fit(picture, account, Math.min(width, WIDTH_MAX), section.clientHeight - BAR_HEIGHT);
      steps().forEach((step, place) => Object.assign(step, { role: "button", tabIndex: 0, onclick: () => go(place), onfocus: () => go(place) }));
    }
    const { text, at_us, figure, is_harm } = beats[chosen];
    const tag = make("b", { className: chosen === wrong ? "wrong" : "" }, `${chosen + 1}${chosen === wrong ? " · Wrong step" : is_harm ? " · The harm" : ""}`);
    line.replaceChildren(tag, make("time", {}, seconds(at_us)), text);
    steps().forEach((step, own) => (step.ariaCurrent = own === chosen ? "step" : null));
    fill(source, codes[chosen]);
    fill(output, outputs[chosen]);
    view.svg.style.height = `${(width < WIDE ? 70 : 44) * (figure.rows.length + figure.requests.length + 1)}px`;
    view.show(figure, figures, 11.5);
  };
  const want = (/** @type {boolean} */ is) => {
    isWanted = is;
    if (isDue()) draw();
    else go(chosen);
    (is ? closer : opener).focus();
  };
  takeKey = (event) => {
    const place = { ArrowLeft: chosen - 1, ArrowRight: chosen + 1, "!": first }[event.key] ?? parseInt(event.key) - 1;
    const isElsewhere = event.target instanceof Element && !event.target.matches("body, header button, #failure *");
    if (Number.isNaN(place) || isElsewhere || event.altKey || event.ctrlKey || event.metaKey || !section.checkVisibility()) return;
    event.stopPropagation();
    go(place);
  };
  const [opener, closer] = [button("show-failure", "Show the failure", "act", () => want(true)), button("show-cluster", "Show the cluster", "quiet", () => want(false))];
  const [back, next] = [button("step-back", "←", "quiet", () => go(chosen - 1)), button("step-on", "→", "quiet", () => go(chosen + 1))];
  [back.ariaLabel, next.ariaLabel] = ["Previous step", "Next step"];
  const notes = make("div", { className: "notes" }, ...(beats.some((beat) => beat.is_harm) ? [] : risk(facts)), output);
  const panes = make("div", { className: "panes" }, ...(figures.some(({ columns }) => columns.length) ? [view.svg] : []), source, notes);
  const section = make("section", { ariaLabel: "The failure" }, picture, make("nav", { ariaLabel: "Steps of the failure" }, line, back, next, closer, ...savers(account)), panes);
  const updateTitle = followTitle(section, facts);
  element.replaceChildren(section, opener);
  new ResizeObserver(draw).observe(section);
  return (/** @type {number} */ now) => {
    // It follows the run to the steps before the violation. From there on it has the wrong step.
    const place = beats.findLastIndex(({ event }) => event === now - 1 && event < violation);
    if (now !== events) [chosen, events] = [place < 0 ? first : place, now];
    draw();
  };
}
