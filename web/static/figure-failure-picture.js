// Fits the picture of a failure into an element. The sandbox and the workshop both show it.

/** The least width in which time runs to the right. */
export const WIDE = 700;
/** The scales that a picture tries, to fit its window. Below the last one, its text would be too small. */
const SCALES = [1, 0.9, 0.8, 0.72, 0.65];

/**
 * Draws an account at the largest scale that fits a height. A smaller scale also leaves more room for each label.
 * On a phone, time runs down and all lanes are in view, so that picture keeps its size.
 * @type {(element: HTMLElement, account: { picture(width: number): string }, width: number, height: number, isPhone?: boolean) => void}
 */
export function fit(element, account, width, height, isPhone = width < WIDE) {
  for (const scale of isPhone ? [1] : SCALES) {
    element.innerHTML = account.picture(Math.round(width / scale));
    const svg = /** @type {SVGSVGElement} */ (element.firstElementChild);
    svg.style.width = `${width}px`;
    if (svg.viewBox.baseVal.height * scale <= height) return;
  }
}
