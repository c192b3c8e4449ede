// The key browser: one page of the keys under a prefix.

import { latestOnly } from "./api.js";
import { byId, emptyRow, escaped, html, setAttributes, update } from "./dom.js";
import { editKey } from "./edit.js";
import { count, integer } from "./format.js";
import { showKey } from "./key.js";
import { Pager } from "./pager.js";
import { keyLink, link, partsOf } from "./route.js";

const call = latestOnly();
const pager = new Pager(byId("keys-previous"), byId("keys-next"), load);
const [prefixInput, groupedInput, rows] = ["keys-prefix", "keys-grouped", "keys"].map(byId);

let prefix = null;
let selected;
let shownPage;

export function openKeys(parameters) {
  selected = parameters.key;
  if (prefix !== (parameters.prefix ?? "")) {
    prefix = prefixInput.value = parameters.prefix ?? "";
    pager.reset();
  }
  byId("keys-watch").href = link("watch", { prefix });
  byId("keys-history").href = link("history", { prefix });
  showPath();
  showKey(selected, () => goTo(link("keys", { prefix, key: selected })), parameters.revision);
  load();
}

/** Removes what a previous user saw. */
export function resetKeys() {
  pager.reset();
  byId("key-new").hidden = true;
  update(rows);
  showKey();
}

function refresh() {
  showKey(selected, refresh);
  load();
}

async function load() {
  let page;
  try {
    page = await call("keys", { prefix, from: pager.start, isGrouped: groupedInput.checked });
  } catch (error) {
    update(byId("keys-error"), error.message);
    update(byId("keys-status"));
    byId("key-new").hidden = true;
    update(rows);
    return;
  }
  if (page.entries.length === 0 && pager.stepBack()) return load();
  byId("key-new").hidden = !page.mayWrite;
  const hadFocus = rows.contains(document.activeElement);
  update(byId("keys-error"));
  update(rows, page.entries.length ? page.entries.map(row) : emptyRow(3, prefix ? "No such keys." : "No keys yet."));
  update(byId("keys-status"), `Page ${pager.number}, ${count(page.entries.length, "row")}`);
  pager.setNext(page.next);

  const thisPage = JSON.stringify([prefix, pager.start]);
  const isOtherPage = thisPage !== shownPage;
  shownPage = thisPage;
  if (isOtherPage) rows.closest(".scroll").scrollTop = 0;
  // The list is one stop of the Tab key, and the arrow keys move within it.
  const current = rows.querySelector("[aria-current]") ?? rows.querySelector("a");
  if (current) current.tabIndex = 0;
  if (hadFocus && (isOtherPage || !rows.contains(document.activeElement))) current?.focus();
}

function showPath() {
  let path = "";
  const parts = partsOf(prefix).slice(0, 32);
  update(byId("keys-path"),
    html("a", { href: link("keys") }, "All keys"),
    parts.map(part => html("a", { href: link("keys", { prefix: path += part }) }, escaped(part))));
}

function row({ key, name, isGroup, version, modRevision }) {
  const attributes = isGroup
    ? { href: link("keys", { prefix: key }), class: "group" }
    : { href: link("keys", { prefix, key }), "aria-current": key === selected && "true" };
  return html("tr", {},
    html("td", { class: "clip" }, html("a", { ...attributes, tabindex: -1 }, escaped(name))),
    html("td", { class: "number muted" }, !isGroup && integer(version)),
    html("td", { class: "number muted" }, !isGroup && modRevision));
}

function goTo(hash) {
  if (hash === location.hash) refresh();
  else location.hash = hash;
}

byId("keys-form").addEventListener("submit", event => {
  event.preventDefault();
  pager.reset();
  goTo(link("keys", { prefix: prefixInput.value.toWellFormed(), key: selected }));
});

groupedInput.addEventListener("change", () => {
  pager.reset();
  load();
});

byId("key-new").addEventListener("click", () => editKey({ key: prefix }, key => goTo(keyLink(key))));

rows.addEventListener("click", event => {
  if (!event.target.closest("a")) event.target.closest("tr").querySelector("a")?.click();
});

rows.addEventListener("keydown", event => {
  const links = [...rows.querySelectorAll("a")];
  const at = links.indexOf(event.target);
  const target = links[{ ArrowDown: at + 1, ArrowUp: at - 1, Home: 0, End: links.length - 1 }[event.key]];
  if (!target) return;
  event.preventDefault();
  for (const other of links) setAttributes(other, { tabindex: other === target ? 0 : -1 });
  target.focus();
});
