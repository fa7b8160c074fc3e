// The search field of the manual. The search itself and its index load when the reader first uses the field.

const field = /** @type {HTMLInputElement} */ (document.getElementById("query"));
const statusLine = /** @type {HTMLElement} */ (document.getElementById("search-status"));
const results = /** @type {HTMLElement} */ (document.getElementById("search-results"));

/** Shows the results in the place of the page's text. An empty field brings the text back. */
async function update() {
  const query = field.value.trim();
  document.body.classList.toggle("searching", query !== "");
  results.hidden = true;
  statusLine.textContent = query ? "Searching…" : "";
  if (!query) return;

  try {
    const { search } = await import("./manual-search.js");
    const { summary, items } = await search(query);

    // The reader may have typed on while the index was loading.
    if (query !== field.value.trim()) return;
    statusLine.textContent = summary;
    results.replaceChildren(...items);
    results.hidden = false;
    scrollTo(0, 0);
  } catch (error) {
    if (query !== field.value.trim()) return;
    statusLine.textContent = `The search can’t be loaded: ${error instanceof Error ? error.message : error}`;
  }
}

function clear() {
  field.value = "";
  update();
}

field.addEventListener("input", update);

field.form?.addEventListener("submit", async (event) => {
  event.preventDefault();
  await update();
  if (!results.hidden) results.querySelector("a")?.click();
});

// A result on this very page loads nothing, so its text must be visible before the browser scrolls to it.
results.addEventListener("click", (event) => {
  const link = event.target instanceof Element ? event.target.closest("a") : null;
  const opensNewTab = event.ctrlKey || event.metaKey || event.shiftKey;
  if (link?.pathname === location.pathname && !opensNewTab) clear();
});

addEventListener("keydown", (event) => {
  if (event.key === "Escape" && field.value) {
    clear();
    field.focus();
  } else if (event.key === "/" && event.target !== field && !event.ctrlKey && !event.metaKey) {
    event.preventDefault();
    field.focus();
  }
});

// The reader can type before this script runs.
if (field.value) update();
