// Asks the user to predict a result that the plot does not show yet. The choice starts the runs that answer it.

import { button, byId, make } from "./elements.js";

/** @import { Prediction } from "./settings-types.js" */

/**
 * Shows the question of an experiment, without an answer.
 *
 * @param {Prediction | null} prediction
 * @param {(prediction: Prediction) => Promise<void>} addCurve adds the curve that answers it
 * @param {(error: unknown) => void} fail
 */
export function showPrediction(prediction, addCurve, fail) {
  byId("prediction").hidden = !prediction;
  byId("show-curve").hidden = true;
  byId("verdict").replaceChildren();
  if (!prediction) return;

  const { question, choices, correct, explanation, curve } = prediction;

  /** @param {string} chosen */
  const choose = async (chosen) => {
    await addCurve(prediction);

    // The buttons stay enabled, because a disabled one would lose the focus.
    for (const element of buttons) {
      element.ariaPressed = String(element.textContent === chosen);
      element.classList.toggle("correct", element.textContent === correct);
    }
    const verdict = chosen === correct ? "✓ Correct." : `✗ No, the answer is “${correct}”.`;
    byId("verdict").replaceChildren(make("b", {}, verdict), ` ${explanation} See the new curve “${curve.label}”.`);
    byId("show-curve").hidden = false;
  };
  const buttons = choices.map((choice) => Object.assign(button("", choice, "act", () => choose(choice).catch(fail)), { ariaPressed: "false" }));

  byId("prediction-question").textContent = question;
  byId("choices").replaceChildren(...buttons);
}
