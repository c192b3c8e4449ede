// The live watch: the latest changes under a prefix, newest first.

import { sleep, stream, Unavailable } from "./api.js";
import { badge, byId, escaped, html, update } from "./dom.js";
import { bytes, count } from "./format.js";
import { keyLink, link } from "./route.js";
import { nullLabel } from "./value.js";

const maxRows = 500;
const [prefixInput, stopButton, rows] = ["watch-prefix", "watch-stop", "changes"].map(byId);

let running = null;

export function openWatch({ prefix = "" }) {
  if (prefix === prefixInput.value) return;
  resetWatch();
  prefixInput.value = prefix;
}

/** Ends the watch of a previous user or prefix, and removes what it showed. */
export function resetWatch() {
  if (running) stop();
  update(byId("watch-error"));
  update(rows);
}

const setStatus = (state, tone, ...text) => update(byId("watch-status"), badge(state, tone), " ", ...text);

/** Follows the changes until it is stopped. After a broken connection, it resumes where it was. */
async function watch(prefix, signal) {
  let after;
  while (!signal.aborted) {
    let reason;
    try {
      for await (const batch of stream("watch", { prefix, after }, signal)) {
        after = batch.revision;
        setStatus("LIVE", "good", "Watching ", prefix ? escaped(prefix) : "all keys");
        show(batch);
      }
    } catch (error) {
      if (!(error instanceof Unavailable)) {
        update(byId("watch-error"), error.message);
        return stop();
      }
      reason = error.message;
    }
    if (signal.aborted) return;
    setStatus("WAITING", "warning", "Reconnecting… ", reason);
    await sleep(1000);
  }
}

function stop() {
  running?.abort();
  if (document.activeElement === stopButton) prefixInput.focus();
  stopButton.disabled = true;
  setStatus("STOPPED", "neutral");
}

function show({ changes, skipped }) {
  if (skipped !== "0") {
    const text = `${count(skipped, "change")} not shown: they came faster than this page displays them.`;
    rows.prepend(html("tr", {}, html("td", { colspan: 4, class: "muted" }, text)));
  }
  rows.prepend(...changes.map(row).reverse());
  while (rows.childElementCount > maxRows) rows.lastChild.remove();
}

function row({ revision, isDelete, key, isKeyCut, value, isValueCut, size }) {
  return html("tr", {},
    html("td", { class: "number muted" }, revision),
    html("td", {}, isDelete ? badge("DELETE", "bad") : badge("PUT", "info")),
    html("td", { class: "clip" }, isKeyCut ? [escaped(key), "…"] : html("a", { href: keyLink(key) }, escaped(key))),
    html("td", { class: "clip" }, preview(value, isValueCut, size)));
}

function preview(value, isCut, size) {
  if (value === "\\xff") return html("span", { class: "null" }, nullLabel);
  const isBinary = value.replaceAll("\\\\", "").includes("\\x");
  if (isBinary) return html("span", { class: "muted" }, `${bytes(size)} of binary data`);
  return isCut ? [html("span", { class: "muted" }, `${bytes(size)}: `), escaped(value), "…"] : escaped(value);
}

byId("watch-form").addEventListener("submit", event => {
  event.preventDefault();
  running?.abort();
  running = new AbortController();
  stopButton.disabled = false;
  update(byId("watch-error"));
  update(rows);
  setStatus("WAITING", "warning", "Starting…");
  const prefix = prefixInput.value = prefixInput.value.toWellFormed();
  location.hash = link("watch", { prefix });
  watch(prefix, running.signal);
});

// A watch runs only on the prefix that the field shows.
prefixInput.addEventListener("input", () => running && stop());

stopButton.addEventListener("click", stop);
byId("watch-clear").addEventListener("click", () => update(rows));
