// The history of a prefix or of one key: its revisions, and the keys that the selected revision changed.

import { latestOnly } from "./api.js";
import { showVersions } from "./compare.js";
import { badge, byId, emptyRow, escaped, fact, html, update, withVisibleEnds } from "./dom.js";
import { count, dateTime } from "./format.js";
import { Pager } from "./pager.js";
import { previewRevert } from "./revert.js";
import { link } from "./route.js";

const [callHistory, callChanges] = [latestOnly(), latestOnly()];
const pager = new Pager(byId("history-newer"), byId("history-older"), load);
const keyPager = new Pager(byId("changed-previous"), byId("changed-next"), loadKeys);
const [input, exactInput, filterInput, rows] = ["history-prefix", "history-exact", "changed-prefix", "history"]
  .map(byId);
const tones = { created: "good", changed: "info", deleted: "bad" };
const nameless = { unknown: "user unknown", noLogin: "no login", node: "the cluster" };

// Either { prefix } or { key }.
let scope = {};
let wanted;
let selected;
// The revision at which the newest changes were listed. A revert overwrites nothing that came later.
let seen;

export function openHistory({ prefix = "", key, revision }) {
  const next = key ? { key } : { prefix };
  if (next.key !== scope.key || next.prefix !== scope.prefix) resetHistory();
  scope = next;
  wanted = /^[1-9]\d{0,17}$/.test(revision) ? revision : undefined;
  input.value = key ? withVisibleEnds(key) : prefix;
  exactInput.checked = Boolean(key);
  load();
}

/** Removes what was shown for another user or for other keys. */
export function resetHistory() {
  pager.reset();
  selected = undefined;
  for (const id of ["history", "history-window", "changed", "versions"]) update(byId(id));
  byId("history-split").hidden = true;
}

function showNewest(next = scope) {
  pager.reset();
  if (location.hash === link("history", next)) load();
  else location.hash = link("history", next);
}

async function load() {
  let page, entry;
  try {
    page = await callHistory("history", { ...scope, before: pager.start });
    const revision = wanted ?? (pager.start ? selected : page.entries[0])?.revision;
    const find = entries => entries.find(it => it?.revision === revision);
    // A link can name a revision of any page.
    entry = revision && (find([...page.entries, selected])
      ?? find((await callHistory("history", { ...scope, before: String(BigInt(revision) + 1n) })).entries));
  } catch (error) {
    resetHistory();
    return update(byId("history-error"), error.message);
  }
  if (!pager.start) seen = page.revision;
  const isOther = entry?.revision !== selected?.revision;
  selected = entry;
  pager.setNext(page.next);
  update(byId("history-error"), wanted && !entry && `Revision ${wanted} `
    + (BigInt(wanted) <= BigInt(page.oldestRevision) ? "has been compacted." : "did not change these keys."));
  update(byId("history-window"), `The history goes back to revision ${page.oldestRevision}`,
    page.oldestTime && ` (${dateTime(page.oldestTime)})`, ".");
  update(rows, page.entries.length ? page.entries.map(row) : emptyRow(3, "No changes since then."));
  update(byId("history-status"), `Page ${pager.number}, ${count(page.entries.length, "revision")}`);
  byId("history-split").hidden = false;
  byId("revision").hidden = !entry;
  byId("revision").classList.toggle("read-only", !page.mayWrite);
  if (entry) showRevision(page.entries, isOther);
}

function row(entry) {
  const isOneKey = kindsOf(entry).map(kind => entry[kind]).join() === "1";
  const attributes = {
    href: link("history", { ...scope, revision: entry.revision }),
    "aria-current": entry.revision === selected?.revision && "true",
  };
  return html("tr", {},
    html("td", { class: "number" }, html("a", attributes, entry.revision)),
    html("td", { class: "clip" }, kindsOf(entry).map(kind => html("div", {},
      kindBadge(kind), " ", !scope.key && (isOneKey ? escaped(entry.firstKey) : count(entry[kind], "key"))))),
    html("td", { class: "stamp" }, html("div", {}, authorOf(entry)), html("div", { class: "muted" }, timeOf(entry))));
}

const kindsOf = entry => Object.keys(tones).filter(kind => entry[kind] !== "0");

const kindBadge = kind => badge(kind.toUpperCase(), tones[kind]);

const timeOf = ({ time }) => (time ? dateTime(time) : "time unknown");

function authorOf({ user, author, cause }) {
  if (cause === "leaseExpired") return badge("EXPIRED", "warning");
  const name = user ? escaped(user) : html("i", { class: "muted" }, nameless[author]);
  return cause === "leaseRevoked" ? [badge("REVOKED", "warning"), " ", name] : name;
}

function showRevision(entries, isOther) {
  update(byId("revision-title"), `Revision ${selected.revision}`);
  update(byId("revision-facts"), fact("Time", timeOf(selected)), fact("By", authorOf(selected)));
  byId("changed-keys").hidden = byId("revision-return").hidden = Boolean(scope.key);
  byId("versions").hidden = !scope.key;
  if (scope.key) {
    const restore = revision => previewRevert({ ...scope, revision, seen, isUndo: false }, showNewest);
    showVersions(scope.key, entries, isOther && selected.revision, restore);
  } else if (isOther) {
    filterInput.value = scope.prefix;
    update(byId("changed"));
    keyPager.reset();
    loadKeys();
  }
}

async function loadKeys() {
  const { revision } = selected;
  const keyRow = ({ key, kind }) => html("tr", {}, html("td", {}, kindBadge(kind)),
    html("td", { class: "clip fill" }, html("a", { href: link("history", { key, revision }) }, escaped(key))));
  const typed = filterInput.value.toWellFormed();
  // The list stays within the prefix, as a revert does.
  const prefix = typed.startsWith(scope.prefix) ? typed : scope.prefix.startsWith(typed) ? scope.prefix
    : scope.prefix + typed;
  const { keys = [], next = null, message } =
    await callChanges("changes", { prefix, revision, from: keyPager.start }).catch(error => error);
  update(byId("changed"), keys.length ? keys.map(keyRow) : emptyRow(2, message ?? "No such keys in this revision."));
  update(byId("changed-status"), `Page ${keyPager.number}, ${count(keys.length, "key")}`);
  byId("changed").closest(".scroll").scrollTop = 0;
  keyPager.setNext(next);
}

byId("history-form").addEventListener("submit", event => {
  event.preventDefault();
  showNewest({ [exactInput.checked ? "key" : "prefix"]: input.value.toWellFormed() });
});

byId("changed-form").addEventListener("submit", event => {
  event.preventDefault();
  keyPager.reset();
  loadKeys();
});

byId("revision-undo").addEventListener("click", () =>
  previewRevert({ ...scope, revision: selected.revision, seen, isUndo: true }, showNewest));

byId("revision-return").addEventListener("click", () =>
  previewRevert({ ...scope, revision: selected.revision, seen, isUndo: false }, showNewest));

rows.addEventListener("click", event => {
  if (!event.target.closest("a")) event.target.closest("tr")?.querySelector("a")?.click();
});
