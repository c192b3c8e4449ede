// The selected key: its revisions, its lease and its value.

import { latestOnly } from "./api.js";
import { button, byId, escaped, fact, html, setAttributes } from "./dom.js";
import { deleteKey, editKey } from "./edit.js";
import { bytes, integer, wholeDuration } from "./format.js";
import { link } from "./route.js";
import { fromBase64, isNull, renderings } from "./value.js";

const call = latestOnly();
const panel = byId("key");

// A browser takes seconds to lay out a megabyte of text.
const charactersPerStep = 64 * 1024;

/** Shows a key, now or as of a revision. `onChange` shows its latest version, here and in the list. */
export async function showKey(key, onChange, revision) {
  if (key === undefined) return show(message("Select a key to see its value."));
  const latest = revision && button("Latest version", () => onChange(key));
  let result;
  try {
    result = await call("get", { key, revision });
  } catch (error) {
    return show(head(key, latest), message(error.message));
  }
  if (result.isCompacted) return show(head(key, latest), message("Earlier versions have been compacted."));
  if (!result.item) return show(head(key), message("This key does not exist."));

  const item = { ...result.item, key, value: fromBase64(result.item.value) };
  const earlier = item.version !== "1"
    && button("Earlier version", () => showKey(key, onChange, String(BigInt(item.modRevision) - 1n)));
  const actions = latest || result.mayWrite && [
    button("Edit", () => editKey(item, onChange), { class: "edit-only" }),
    button("Delete", () => deleteKey(item, onChange), { class: "edit-only" }),
  ];
  const rendered = renderings(item.value);
  show(
    head(key, actions),
    revision && html("p", { class: "notice" }, `This is the version as of revision ${revision}.`),
    facts(item, rendered.lineEnds, revision),
    ...valueView(item.value, rendered, earlier));
}

function show(...children) {
  const hadFocus = panel.contains(document.activeElement);
  panel.replaceChildren(...children.filter(Boolean));
  if (hadFocus) panel.querySelector("h2")?.focus();
}

const message = text => html("p", { class: "empty" }, text);

function head(key, actions) {
  const name = html("h2", { class: "data wrapped", tabindex: -1 }, [...escaped(key, Infinity).childNodes]);
  const history = html("a", { class: "button", href: link("history", { key }) }, "History");
  return html("div", { class: "panel-head" }, name, history, actions);
}

function facts(item, lineEnds, revision) {
  const left = item.isLeaseHidden ? "with keys that you may not read"
    : item.leaseLeft === null ? (revision ? "ended" : "expiring") : `${wholeDuration(item.leaseLeft)} left`;
  // A key with a time to live of its own has a negative lease id.
  const lease = item.lease === "0" ? "none" : `${item.lease.startsWith("-") ? "own TTL" : item.lease}, ${left}`;
  return html("dl", {},
    fact("Size", bytes(item.value.length)),
    fact("Version", integer(item.version)),
    fact("Create revision", item.createRevision),
    fact("Mod revision", item.modRevision),
    fact("Lease", lease),
    lineEnds && fact("Line ends", lineEnds));
}

function valueView(value, { formats, preferred }, earlier) {
  const text = html("pre", { tabindex: 0, role: "group", "aria-label": "Value" });
  const more = button("Show more", showMore);
  const foot = html("div", { class: "toolbar" }, more);
  const choices = Object.entries(formats)
    .map(([name, render]) => button(name, () => choose(name), { disabled: !render }));
  let rest;

  function choose(name) {
    for (const choice of choices) setAttributes(choice, { "aria-pressed": String(choice.textContent === name) });
    text.className = `data ${name.toLowerCase()}`;
    text.classList.toggle("null", name === "Text" && isNull(value));
    text.replaceChildren();
    rest = formats[name]();
    showMore();
  }

  function showMore() {
    let piece = "";
    let next;
    while (piece.length < charactersPerStep && !(next = rest.next()).done) piece += next.value;
    if (piece) text.append(piece);
    foot.hidden = next.done;
  }

  choose(preferred);
  const toolbar = html("div", { class: "toolbar" },
    html("div", { class: "formats", role: "group", "aria-label": "Format" }, choices),
    earlier,
    button("Download", () => download(value)));
  return [toolbar, text, foot];
}

function download(value) {
  const href = URL.createObjectURL(new Blob([value], { type: "application/octet-stream" }));
  html("a", { href, download: "value.bin" }).click();
  setTimeout(() => URL.revokeObjectURL(href), 10_000);
}
