// The offer to switch a rule of Raft off, on the first screen. `front.js` loads it at the reader's first attempt to lose a word.
//
// The offer takes the place of the introduction, so the buttons below it hardly move. With the rule off, the question above those
// buttons becomes a hint. `web/intro/src/rule_off.rs` runs the broken cluster, and names the reader's progress.

import { button, make } from "./elements.js";

/** The offer comes after this number of attempts, and these seconds in which the reader sees the last one fail. */
const ATTEMPTS = 3;
const SECONDS_AFTER_ATTEMPTS = 3;
/** A reader who tries less often gets the offer this many seconds after the first attempt. */
const SECONDS_MAX = 20;

/** The next step, for each kind of progress. @type {Record<string, string>} */
const HINTS = {
  safe: "Now split the network.",
  "cut-off": "Watch the next word.",
  exposed: "Let the other three elect a leader.",
  doomed: "Now repair everything.",
  lost: "You won: they lost a word.",
};

/** The heading, the text and the button of the card in each state. */
const CARDS = {
  offer: ["No word lost.", "A rule protects them: say “done” only when 3 of 5 servers have the word.", "Switch this rule off"],
  off: ["The rule is off.", "These servers say “done” when only 2 of 5 have the word.", "Switch the rule on"],
  lost: ["Two copies were too few.", "The other three elected a leader without your word, and all copied its log.", "Switch the rule on"],
  on: ["The rule is on.", "Try the same again. With only 2 copies, the leader never says “done”.", "Switch this rule off"],
};

const rules = new CSSStyleSheet();
rules.replaceSync(`
#dare { padding: 10px 14px 12px; border: 1.5px solid var(--accent); border-radius: 14px; background: var(--surface); font-size: .88em; line-height: 1.35; animation: dare-appears .5s; }
#dare:is(.off, .lost) { border-color: var(--bad); }
#dare:is(.off, .lost) b, #welcome:has(#dare.lost) .ask { color: var(--bad); }
#dare div { display: flex; flex-wrap: wrap; align-items: center; gap: 0 16px; margin-top: 8px; }
#dare a { color: var(--accent); font-weight: 600; text-underline-offset: 4px; padding: 8px 0; }
#welcome #dare .act { flex: none; min-height: 40px; padding: 0 16px; }
main:has(#dare.lost) .stage.rule-off .receipt { border-color: var(--bad); }
main:has(#dare.lost) .stage.rule-off .receipt .word { background: var(--bad); color: var(--on-bad); text-decoration: line-through; }
@keyframes dare-appears { from { opacity: 0; } }
`);
document.adoptedStyleSheets.push(rules);

export class Dare {
  /**
   * @param {HTMLElement} section the first screen
   * @param {() => void} restart begins the first screen again, with the rule as `isRuleOff` says
   */
  constructor(section, restart) {
    this.introduction = /** @type {HTMLElement} */ (section.querySelector("h1 + p"));
    this.question = /** @type {HTMLElement} */ (section.querySelector(".ask"));
    this.firstQuestion = this.question.textContent;

    this.isRuleOff = false;
    this.attempts = 0;
    /** The time of the offer, on the clock of the picture. */
    this.dueAt = Infinity;

    this.text = make("p", { role: "status" });
    this.toggle = button("rule", "", "act you", () => {
      // The button does what it says, also if the reader presses it twice while the broken node loads.
      this.isRuleOff = ["offer", "on"].includes(this.card.className);
      restart();
    });
    this.more = make("a", { href: "lessons.html#challenges" }, "More challenges");
    this.card = make("div", { id: "dare" }, this.text, make("div", {}, this.toggle, this.more));
  }

  /** Counts an attempt to lose a word. @param {number} now the seconds on the clock of the picture */
  countAttempt(now) {
    this.attempts++;
    const delay = this.attempts >= ATTEMPTS ? SECONDS_AFTER_ATTEMPTS : SECONDS_MAX;
    this.dueAt = Math.min(this.dueAt, now + delay);
  }

  /**
   * Shows the card and the hint, once the offer is due.
   * @param {number} now the seconds on the clock of the picture
   * @param {string | null} progress the progress in the broken cluster, or `null` while the correct one runs
   */
  show(now, progress) {
    if (now < this.dueAt) return;
    if (!this.card.isConnected) {
      this.introduction.replaceWith(this.card);
      this.question.ariaLive = "polite";
    }

    const hint = progress ? HINTS[progress] : this.firstQuestion;
    if (this.question.textContent !== hint) this.question.textContent = hint;

    const state = this.stateAt(progress);
    if (this.card.className === state) return;
    const [heading, text, action] = CARDS[state];
    this.card.className = state;
    this.text.replaceChildren(make("b", {}, heading), " ", text);
    this.toggle.textContent = action;
    this.more.hidden = state !== "lost";
  }

  /** The card describes the cluster that runs, which is the old one while the broken node loads. @param {string | null} progress */
  stateAt(progress) {
    if (progress) return progress === "lost" ? "lost" : "off";
    const wasRuleOff = ["off", "lost", "on"].includes(this.card.className);
    return wasRuleOff ? "on" : "offer";
  }
}
