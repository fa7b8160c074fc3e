// The cluster after an event, as the engine describes it, and the map between the time of a run and the time on the screen.
// All times in a picture are microseconds of the run.

/**
 * @typedef {object} Node
 * @property {number} id
 * @property {"up" | "down" | "paused" | "halted" | "trapped"} state
 * @property {string} status its term, or why it does nothing
 * @property {"" | "follower" | "pre-candidate" | "candidate" | "leader" | "learner"} role
 * @property {"voter" | "learner" | "spare"} member
 * @property {number} term
 * @property {[number, number]} votes what it has, and what it needs
 * @property {[number, number] | null} timer when it was set, and when it runs out
 * @property {[[number, boolean], [number, number], [number, number]]} changed when role, log and commit index changed, and what was before
 * @property {string} note
 * @property {string[]} [more] lines about a program
 * @property {number} last
 * @property {number} durable the last entry on its disk
 * @property {number} commit
 *
 * @typedef {object} Client
 * @property {number} id
 * @property {number} node
 * @property {[number, number]} moved which node it asked before, and until when
 * @property {boolean} waits
 * @property {string} words
 *
 * @typedef {object} Flight
 * @property {string} name
 * @property {string} from
 * @property {string} to
 * @property {string} shape
 * @property {string} text
 * @property {boolean | null} grants
 * @property {number} term
 * @property {boolean} flies
 * @property {number} sent
 * @property {number | null} ends
 * @property {"cut" | "down" | "lost" | null} lost
 * @property {boolean} again
 * @property {boolean} overtaken
 *
 * @typedef {object} Picture
 * @property {boolean} [programs] whether the nodes are programs, without roles, terms and logs
 * @property {number} events
 * @property {number} at
 * @property {number} first
 * @property {Node[]} nodes
 * @property {Client[]} clients
 * @property {number[][]} sides
 * @property {[number, number][]} cuts
 * @property {Flight[]} flights
 */

/** @type {Picture} */
export const EMPTY = { events: 0, at: 0, first: 1, nodes: [], clients: [], sides: [], cuts: [], flights: [] };

/** The note of the server that the account of a failure blames. */
export const SUSPECT = "suspect";

/** Some nodes by their names. @param {number[]} nodes */
export const names = (nodes) => nodes.map((node) => `S${node}`).join(", ").replace(/, (\S+)$/, " and $1");

/** Whether a node runs, paused or not. @param {Node} node */
export const isUp = ({ state }) => state === "up" || state === "paused";

/** Whether a node wants to lead. @param {Node} node */
export const asks = (node) => isUp(node) && /candidate/.test(node.role);

/** What a node is in the cluster: its role, the votes that it has, or that it has none. @param {Node} node */
export function role(node) {
  if (!isUp(node)) return "";
  const [votes, need] = node.votes;
  // Some programs do not print their votes.
  if (asks(node) && need) return `${node.role === "candidate" ? "votes" : "pre-votes"}: ${votes}, needs ${need}`;
  return node.member === "voter" ? node.role : node.member;
}

/** The words on a message; those that are a sign alone have none. @param {Flight} flight */
export function label({ shape, text, grants }) {
  if (shape === "vote" || shape === "prevote") return "vote?";
  if (shape === "answer") return grants ? "yes" : "no";
  if (shape === "lead") return "lead!";
  // These labels are those of `view::label` and `view::entry`. The rows hide sessions too.
  if (text === "session") return "";
  if (text === "♛" && shape === "append") return "no-op";
  if (shape === "ask") return text || "?";
  return ["append", "reply", "data"].includes(shape) ? text : "";
}

/** @param {Node} node */
function tell(node) {
  const is = [role(node), node.status, isUp(node) || node.note === SUSPECT ? node.note : "", ...(node.more ?? [])];
  return `S${node.id}: ${is.filter(Boolean).join(", ")}.`;
}

/**
 * A picture in words, for people who do not see it; with its messages, if they stand still.
 * @type {(picture: Picture, stands: boolean) => string}
 */
export function describe({ nodes, clients, sides, cuts, flights }, stands) {
  const told = [...nodes.map(tell), ...clients.map(({ id, node, words }) => (node ? `C${id} asks S${node}.` : `C${id}: ${words}.`))];
  if (sides.length) told.push(`The network is split: ${sides.map(names).join(" | ")}.`);
  else told.push(...cuts.map(([from, to]) => `S${from} can't reach S${to}.`));
  const seen = stands ? flights.filter((flight) => flight.flies && label(flight)) : [];
  if (seen.length) told.push(`On their way: ${seen.map((flight) => `${label(flight)} from ${flight.from} to ${flight.to}`).join(", ")}.`);
  return told.join(" ");
}

/** The map between the time of a run and the time on the screen: pairs of both, between which both go on evenly. */
export class Pace {
  /**
   * @param {ArrayLike<number>} run
   * @param {ArrayLike<number>} film
   */
  constructor(run, film) {
    this.times = { run, film };
  }

  /** @type {(from: "run" | "film", value: number, to: "run" | "film") => number} */
  convert(from, value, to) {
    const [one, other] = [this.times[from], this.times[to]];
    let low = 0;
    let high = one.length - 1;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (one[middle] < value) low = middle + 1;
      else high = middle;
    }
    if (!low || value >= one[low]) return other[low] ?? 0;
    const part = (value - one[low - 1]) / (one[low] - one[low - 1]);
    return other[low - 1] + (other[low] - other[low - 1]) * part;
  }

  /**
   * When a time of the run is on the screen, in seconds.
   * @param {number} run
   */
  film(run) {
    return this.convert("run", run, "film") / 1e6;
  }

  /**
   * The time of the run that is on the screen after so many seconds.
   * @param {number} seconds
   */
  run(seconds) {
    return this.convert("film", seconds * 1e6, "run");
  }
}
