// One page of the leases, and the locks and elections.

import { latestOnly, Unavailable } from "./api.js";
import { bar, byId, emptyRow, escaped, html, update } from "./dom.js";
import { count, duration, integer, wholeDuration } from "./format.js";
import { Pager } from "./pager.js";
import { keyLink, link } from "./route.js";

const call = latestOnly();
const pager = new Pager(byId("leases-previous"), byId("leases-next"), openLeases);

let timer;

/** Loads the page, and reloads it for as long as it is visible. */
export async function openLeases() {
  clearTimeout(timer);
  if (byId("leases-view").hidden) return;
  const start = performance.now();
  try {
    if (!document.hidden) show(await call("leases", { from: pager.start }));
  } catch (error) {
    update(byId("leases-error"), error.message);
    if (!(error instanceof Unavailable)) resetLeases();
  }
  // Many leases take the sequencer a while to list, so they are listed less often.
  timer = setTimeout(openLeases, Math.min(30_000, Math.max(1000, 10 * (performance.now() - start))));
}

export function resetLeases() {
  for (const id of ["locks", "locks-note", "leases", "leases-status"]) update(byId(id));
}

function show({ leases, locks, hasAllLocks, total, next }) {
  if (leases.length === 0 && next === null && pager.stepBack()) return;
  const isPartial = leases.length < total;
  update(byId("leases-error"));
  update(byId("locks-note"), !hasAllLocks && "There may be more. The search starts at this page of the leases.");
  update(byId("locks"), locks.length ? locks.map(lockRow)
    : emptyRow(4, hasAllLocks ? "No locks or elections." : "None found among the leases that were searched."));
  update(byId("leases"), leases.length ? leases.map(leaseRow) : emptyRow(4, "No leases."));
  update(byId("leases-status"), isPartial && `Page ${pager.number} of `, count(total, "lease"));
  pager.setNext(next);
}

const lockRow = ({ name, holder, value, token, waiting, hasMoreWaiting }) => html("tr", {},
  html("td", { class: "clip" }, html("a", { href: link("keys", { prefix: `${name}/` }) }, escaped(name))),
  html("td", { class: "clip" },
    hasMoreWaiting ? "too many keys to tell" : [`lease ${holder}`, value && ": ", escaped(value)]),
  html("td", { class: "number" }, !hasMoreWaiting && token),
  html("td", { class: "number" }, integer(waiting), hasMoreWaiting && "+"));

function leaseRow({ id, timeToLive, left, keys, keyCount, hasMoreKeys }) {
  const others = keyCount - keys.length;
  return html("tr", {},
    html("td", {}, id),
    html("td", { class: "number" }, duration(timeToLive)),
    html("td", {}, bar(left / timeToLive, left < timeToLive / 4 ? "warning" : "info"), wholeDuration(left)),
    html("td", { class: "clip" },
      keys.map(key => html("a", { href: keyLink(key) }, escaped(key))),
      others > 0 && html("span", { class: "muted" }, `and ${hasMoreKeys ? "over " : ""}${integer(others)} more`),
      keyCount === 0 && html("span", { class: "muted" }, "none")));
}
