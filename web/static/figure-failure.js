// The figure of a failure, in place of the ring: one beat for each line of the account. The run and the beat move together.

import { FigureView } from "./figure.js";
import { make, seconds } from "./inspector-lines.js";
import { seek } from "./raftbox.js";
import { save } from "./studio-svg.js";

/** @typedef {import("./inspector-lines.js").Line & { figure: import("./figure-layout.js").Figure }} Beat */

// The first load of the page has a budget, so these rules come with this module.
const rules = new CSSStyleSheet();
rules.replaceSync(`
#failure > .act { position: absolute; top: 8px; right: 12px; min-height: 36px; color: var(--bad); }
#failure section { position: absolute; inset: 0; z-index: 2; display: grid; grid-template: auto minmax(0, 1fr) auto / minmax(0, 1fr); gap: 6px; padding: 12px 20px 8px; background: var(--paper); }
#failure .line { min-height: 2.7em; font-size: 19px; line-height: 1.35; font-weight: 600; overflow-wrap: anywhere; }
#failure .line b { margin-right: .4em; padding: .1em .5em; border-radius: .35em; background: var(--bad); color: var(--on-bad); font-size: .8em; white-space: nowrap; }
#failure .line small { display: block; color: var(--bad); font-size: .82em; font-weight: 500; }
#failure .line time { margin-right: .5em; color: var(--faint); font-weight: 400; }
#failure .figure { width: 100%; height: 100%; }
#failure .figure > g { transition: transform .3s, opacity .2s; }
#failure nav { display: flex; flex-wrap: wrap; align-items: center; gap: 4px; }
#failure nav .quiet { color: var(--faint); font-size: 14px; padding: 0 8px; }
#failure nav .beat { width: 32px; height: 32px; border: 1px solid var(--edge); border-radius: 50%; background: var(--surface); font-size: 14px; font-weight: 600; }
#failure nav .wrong { border: 2px solid var(--bad); color: var(--bad); }
#failure nav [aria-current="step"] { background: var(--ink); color: var(--paper); }
#failure nav .wrong[aria-current="step"] { background: var(--bad); color: var(--on-bad); }
#failure #show-cluster { margin-left: auto; }
.stage:has(#failure:not([hidden]) section:not([hidden])) .own { visibility: hidden; }
.stage:has(#failure:not([hidden]) section:not([hidden])) :is(.caption, .event, .offers) { display: none; }
.presenter #failure .line { font-size: 28px; }
@media (max-width: 860px) {
  #failure section { padding: 8px 8px 0; }
  #failure .line { font-size: 15px; }
  #save-figure { display: none; }
}
`);
document.adoptedStyleSheets.push(rules);

/** @type {(id: string, text: string, className: string, act: () => void) => HTMLButtonElement} */
function button(id, text, className, act) {
  const made = make("button", { type: "button", id, className }, text);
  made.addEventListener("click", act);
  return made;
}

/**
 * Shows the beats of a failure in an element. Returns the function that follows the run: the figure is shown at each line of the account, and
 * after the violation.
 * @param {HTMLElement} element
 * @param {{ event: number, broken: string }} violation
 * @param {Beat[]} beats
 */
export function failureView(element, violation, beats) {
  const [view, figures, line] = [new FigureView(), beats.map((beat) => beat.figure), make("p", { className: "line", role: "status" })];
  // Several beats can end with one event, so the reader's choice among them is kept.
  let [events, chosen, isWanted] = [0, -1, true];
  const draw = () => {
    const place = beats[chosen]?.event === events - 1 ? chosen : beats.findLastIndex(({ event }) => event < events);
    const isDue = place >= 0 && (events > violation.event || beats[place].event === events - 1);
    [section.hidden, opener.hidden] = [!isDue || !isWanted, !isDue || isWanted];
    if (section.hidden) return;
    const { mark, text, at_us, figure } = beats[place];
    line.replaceChildren(...(mark === "!" ? [make("b", {}, "! Examine this step")] : []), make("time", {}, seconds(at_us)), text);
    if (place === beats.length - 1) line.append(make("small", {}, `✗ ${violation.broken}`));
    steps.forEach((step, own) => (step.ariaCurrent = own === place ? "step" : null));
    view.show(figure, figures);
  };
  const want = (/** @type {boolean} */ is) => {
    isWanted = is;
    draw();
    (is ? closer : opener).focus();
  };
  const steps = beats.map(({ event, mark }, place) => {
    const step = button(`beat-${place + 1}`, mark === "!" ? "!" : `${place + 1}`, mark === "!" ? "beat wrong" : "beat", () => {
      chosen = place;
      seek(BigInt(event));
      draw();
    });
    step.ariaLabel = `Step ${place + 1} of ${beats.length}${mark === "!" ? ", the one to examine" : ""}`;
    return step;
  });
  const [opener, closer] = [button("show-failure", "Show the failure", "act", () => want(true)), button("show-cluster", "Show the cluster", "quiet", () => want(false))];
  const saver = button("save-figure", "Save as SVG", "quiet", () => save(view.svg, "failure"));
  const section = make("section", { ariaLabel: "The failure" }, line, view.svg, make("nav", { ariaLabel: "Steps of the failure" }, ...steps, closer, saver));
  element.replaceChildren(section, opener);
  new ResizeObserver(draw).observe(section);
  return (/** @type {number} */ now) => {
    events = now;
    draw();
  };
}
