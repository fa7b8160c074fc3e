// A challenge: nodes with a bug, few moves, and a promise to break. The checkers judge, and the address is the proof.

import { aim, moves, play, time, violated } from "./raftbox.js";
import { button, challenges, copy, done, element, keep } from "./lessons.js";

/** @import { Challenge } from "./lessons.js" */

/** Where the run begins to be interesting, in milliseconds: a leader works. */
const OPENS = 1000;
/** How often the page is asked how far it is, in milliseconds. */
const LOOK = 200;

export class Game {
  /** @param {Challenge} challenge */
  constructor(challenge) {
    this.challenge = challenge;
    this.name = challenge.name;
    this.hints = 0;
    this.drawn = "";
    /** The time of the violation, once the reader has seen it. Its picture leads back to earlier steps. @type {number | undefined} */
    this.seen = undefined;
    /** Whether the run was opened by a link: somebody else's proof. */
    this.given = false;
    this.aside = element("aside", { id: "lesson", className: "challenge", ariaLabel: "Challenge", tabIndex: -1 });
    this.timer = setInterval(() => this.draw(), LOOK);
  }

  end() {
    aim("");
    clearInterval(this.timer);
    this.aside.remove();
  }

  /** @param {boolean} begins whether the run is to be shown from its beginning */
  begin(begins) {
    aim(this.challenge.goal.violates ?? "");
    this.given = !begins;
    if (begins) this.again();
    this.draw();
  }

  again() {
    this.given = false;
    play(this.challenge.goal.scenario, OPENS, false);
  }

  /** How it stands: how many moves were made, and whether the promise is broken in what was seen. */
  get state() {
    const { goal, moves: most } = this.challenge;
    const made = moves();
    const at = violated(goal.scenario, goal.violates ?? "");
    const broken = made > 0 && at !== undefined && (time() >= at || this.seen === at);
    this.seen = broken ? at : undefined;
    return { made, broken, won: broken && made <= most };
  }

  draw() {
    const { made, broken, won } = this.state;
    const state = JSON.stringify([made, broken, this.hints, this.given]);
    if (state === this.drawn) return;
    this.drawn = state;
    const { title, bug, moves: most, rule, section, hints, goal } = this.challenge;
    if (won && !this.given) keep(this.name, { reached: true });
    const slots = Array.from({ length: Math.max(most, made) }, (_, index) => element("li", { className: index >= most ? "over" : index < made ? "used" : "" }, `${index + 1}`));
    const help = this.hints ? [element("p", { className: "hint" }, hints[this.hints - 1] ?? "")] : [];
    const place = challenges.indexOf(this.challenge);
    const next = challenges[place + 1];
    const acts = [button(this.given ? "Try it yourself" : "Start again", () => this.again())];
    if (won) acts.unshift(button("Copy the proof", (event) => copy(event.target), "act go"));
    else if (this.hints < hints.length) acts.push(button(this.hints ? "Another hint" : "Hint", () => this.help()));
    if (won && next) acts.push(element("a", { className: "act", href: `#lesson=${next.name}` }, `Next: ${next.title}`));
    const text = won
      ? [element("h2", {}, `Broken in ${made === 1 ? "one move" : `${made} moves`}`), element("p", { className: "promise" }, `This is no longer true: “${rule}”`, element("small", {}, `The rule that these servers break (${section}).`))]
      : [element("p", { className: "wait" }, broken ? `Broken, but it took ${made} moves. ${most === 1 ? "One is" : `${most} are`} enough.` : made >= most ? "Watch what happens. If nothing breaks, undo a move, and try another moment." : "Click a server, or draw a line through the network.")];
    this.aside.replaceChildren(
      element("p", { className: "where" }, element("a", { href: "lessons.html#challenges" }, "All challenges"), ` · ${place + 1} of ${challenges.length}`),
      element("h1", {}, title),
      element("p", { className: "why-so" }, `${goal.what} ${bug}`),
      element("ol", { className: "slots", ariaLabel: `${made} of ${most} moves made` }, ...slots),
      element("div", { role: "status" }, ...text),
      element("div", { className: "acts" }, ...acts),
      ...help,
    );
  }

  help() {
    this.hints++;
    this.draw();
  }
}
