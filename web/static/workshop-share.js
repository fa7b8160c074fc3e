// The dialog with a link to the script, and to the moment of its run that is on the screen.

import { byId } from "./elements.js";
import { localLinkNote } from "./local.js";
import { Link } from "./worker.js";
import { reportError } from "./workshop-parts.js";

/** @import { Runner } from "./workshop-runner.js" */

const dialog = /** @type {HTMLDialogElement} */ (byId("sharing"));
const field = /** @type {HTMLInputElement} */ (byId("link"));

/** @param {Runner} runner @param {string} stage */
function fill({ editor, player, interpreter }, stage) {
  const shown = player.shown?.guest.text === editor.text ? player.shown : undefined;
  const digest = shown?.timeline?.digest;
  const link = new Link(editor.text, stage, shown?.guest.interpreter ?? interpreter);
  if (shown) link.set_run(shown.run.file, BigInt(shown.frame?.start ?? shown.run.finding?.event ?? 0), digest);

  field.value = new URL(`#${link.encode()}`, location.href).href;
  field.select();
  byId("copy").textContent = "Copy link";
  byId("link-content").textContent = shown
    ? "This link has the script and the run on the screen. It needs no account, and nothing is uploaded."
    : "This link has only the script. To share a run of this version too, press “Run” first.";
  byId("digest-line").hidden = !shown;
  byId("digest").textContent = digest ?? (player.isRecording ? "still being computed" : "unknown, because the run was not recorded to its end");
  byId("link-note").textContent = localLinkNote() ?? "";
}

async function copy() {
  field.select();
  try {
    await navigator.clipboard.writeText(field.value);
    byId("copy").textContent = "Copied";
  } catch {
    byId("copy").textContent = "Press Ctrl+C";
  }
}

/** @param {Runner} runner @param {() => string} currentStage */
export function connectSharing(runner, currentStage) {
  const show = () => {
    try {
      runner.player.pause();
      fill(runner, currentStage());
      if (!dialog.open) dialog.showModal();
    } catch (error) {
      reportError(error);
    }
  };
  byId("share").addEventListener("click", show);
  byId("copy").addEventListener("click", copy);
  byId("close-sharing").addEventListener("click", () => dialog.close());

  // The digest is known only at the end of the recording.
  document.addEventListener("recording", () => dialog.open && show());
}
