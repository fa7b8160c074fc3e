// Says how an early reply can do harm. raftbox reports that step without a crash, so the run itself often shows no harm.

import { make } from "./elements.js";

/**
 * Returns the box with the possible harm of a failure, or nothing for any other rule.
 * @param {{ property?: string, server?: string | null, spans?: { phase: { unsaved?: string } }[] }} account
 */
export function risk({ property, server, spans = [] }) {
  if (property !== "saved-before-reply" || !server) return [];

  const isVote = spans.some(({ phase }) => phase.unsaved === "vote");
  const [cause, harm] = isVote
    ? ["its vote is on disk, it can vote again in the same term.", "Two leaders can then win that term, and lose committed writes."]
    : ["its state is on disk, it forgets what it has confirmed.", "The cluster can then lose a committed write."];
  const text = make("p", {}, `If ${server} crashes before ${cause} `, make("b", {}, harm));

  // A saved page has no lessons, and hides links of this class.
  const lesson = make("a", { className: "course-link", href: "lesson.html#lesson=vote-lost", target: "_blank" }, "See it happen in a lesson →");
  return [make("div", { id: "risk" }, make("h2", {}, "Why this is dangerous"), text, ...(isVote ? [lesson] : []))];
}
