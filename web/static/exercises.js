// The printable exercises: the question of each lesson that has one, and then all answers.

import { FigureView } from "./figure.js";
import { fetchBeats, sentence, withWord } from "./lesson-words.js";
import { element, lessons } from "./lessons.js";

/** The number of lines for an answer. */
const LINES = 6;

const asked = lessons.filter((lesson) => lesson.exercise);
const exercises = await Promise.all(asked.map(async (lesson) => withWord(await fetchBeats(lesson), lesson, "").exercise));

["questions", "answers"].forEach((id, part) => {
  asked.forEach((lesson, place) => {
    const [beat, view] = [exercises[place][part], new FigureView()];
    const title = element("h2", {}, `${part ? "Answer" : "Exercise"} ${place + 1}: ${lesson.rule?.name ?? lesson.title}`, element("small", {}, lesson.read.join(" · ")));
    const section = element("section", {}, title, element("p", {}, ...sentence(beat, [])), view.svg, ...Array.from({ length: part ? 0 : LINES }, () => element("hr")));
    document.getElementById(id)?.append(section);
    new ResizeObserver(() => view.show(beat.figure, [beat.figure], 11)).observe(section);
  });
});
document.getElementById("print")?.addEventListener("click", () => print());
