// The dialog that previews a revert, commits it, and reports what it did.

import { latestOnly, Unavailable } from "./api.js";
import { badge, byId, escaped, html, update } from "./dom.js";
import { count, integer } from "./format.js";

const call = latestOnly();
const dialog = byId("revert-dialog");
const [error, cancel, confirm] = [".error", ".cancel", ".danger"].map(name => dialog.querySelector(name));
const allInput = byId("revert-all");

const actions = {
  restore: ["RESTORE", "good"], delete: ["DELETE", "bad"],
  skipChanged: ["CHANGED SINCE", "warning"], skipLeased: ["LEASED", "warning"],
};

let isWriting = false;

/** `onChange` is called when the history on the page is out of date. */
export function previewRevert(request, onChange) {
  if (isWriting) return dialog.showModal();
  const { key, prefix, revision, isUndo } = request;
  const [verb, title] = isUndo ? ["Take back", "Take back"]
    : key ? ["Restore", "Restore the value of"] : ["Return", "Return to"];
  update(confirm, verb);
  update(byId("revert-title"), `${title} revision ${revision}`);
  update(byId("revert-scope"), key ? escaped(key) : prefix ? ["Keys that start with ", escaped(prefix)] : "All keys");
  // An empty prefix means all keys only if the user says so.
  confirm.disabled = !key && !prefix;
  allInput.checked = false;
  confirm.onclick = () => run(false);
  dialog.showModal();
  run(true);

  async function run(isPreview) {
    isWriting = !isPreview;
    confirm.hidden = allInput.parentElement.hidden = true;
    update(cancel, isPreview ? "Cancel" : "Close");
    cancel.focus();
    update(error);
    update(byId("revert-keys"));
    update(byId("revert-summary"), isPreview ? "Preparing the preview…" : "Writing…");
    try {
      const outcome = await call("revert", { ...request, isPreview });
      show(outcome, isPreview);
      const isStale = !isPreview || (!isUndo && outcome.counts.changed !== "0");
      if (isStale && !byId("history-view").hidden) onChange();
    } catch (failure) {
      update(byId("revert-summary"));
      update(error, failure.message,
        !isPreview && failure instanceof Unavailable && " Some keys may have been written. Repeat this to finish.");
    }
    if (isPreview) return;
    isWriting = false;
    // The dialog may have been closed meanwhile, and the outcome must not be missed.
    if (!dialog.open) dialog.showModal();
  }
}

function show({ counts: { restored, deleted, changed, leased }, isAtomic, keys }, isPreview) {
  const writes = restored !== "0" || deleted !== "0";
  const leaves = isPreview ? "Leaves" : "Left";
  update(byId("revert-summary"), [
    !writes && (isPreview ? "There is nothing to write." : "Nothing was written."),
    restored !== "0" && `${isPreview ? "Restores" : "Restored"} ${count(restored, "key")}.`,
    deleted !== "0" && `${isPreview ? "Deletes" : "Deleted"} ${count(deleted, "key")}.`,
    changed !== "0" && `${leaves} ${count(changed, "key")} alone that changed since.`,
    leased !== "0" && `${leaves} ${count(leased, "key")} with a lease alone.`,
    isPreview && !isAtomic && "This takes several transactions, so clients can see it half done.",
  ].filter(Boolean).map(text => html("p", {}, text)));
  const total = [changed, leased, ...(isPreview ? [restored, deleted] : [])].reduce((sum, it) => sum + Number(it), 0);
  update(byId("revert-keys"),
    keys.map(({ key, action }) =>
      html("tr", {}, html("td", {}, badge(...actions[action])), html("td", { class: "clip fill" }, escaped(key)))),
    total > keys.length
      && html("tr", {}, html("td", { colspan: 2, class: "muted" }, `and ${integer(total - keys.length)} more`)));
  confirm.hidden = !isPreview || !writes;
  allInput.parentElement.hidden = confirm.hidden || !confirm.disabled;
  if (confirm.hidden) update(cancel, "Close");
}

allInput.addEventListener("change", () => (confirm.disabled = !allInput.checked));
cancel.addEventListener("click", () => dialog.close());
