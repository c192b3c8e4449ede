// The key spaces of the pool. Opening one by its name needs no login to the default space.

import { latestOnly } from "./api.js";
import { byId, emptyRow, html, update } from "./dom.js";
import { bytes, duration, integer } from "./format.js";
import { needsLogin } from "./login.js";
import { space, spaceLink } from "./route.js";

const call = latestOnly();

const tones = { degraded: "warning", unavailable: "bad" };

const badge = (text, tone) => html("div", {}, tone ? html("span", { class: "badge", "data-tone": tone }, text) : text);

const size = value => (value === null ? "unknown" : bytes(value));

// A duration arrives as "hh:mm:ss.fffffff".
const latency = text =>
  (text === null ? "–" : duration(1000 * text.split(":").reduce((sum, part) => 60 * sum + Number(part), 0)));

function row(info) {
  const { name, state, replicas, hasFigures, isOrphaned, missingReplicas } = info;
  const figures = [
    hasFigures ? integer(info.keys) : "unknown",
    `${size(hasFigures ? info.usedBytes : null)} of ${size(info.options.quotaBytes)}`,
    `${size(info.diskBytes)} of ${size(info.diskReservedBytes)}`,
    hasFigures ? `${latency(info.readLatency)} / ${latency(info.writeLatency)}` : "unknown",
  ];
  return html("tr", {},
    // The name of an orphan may lead to another space.
    html("td", {}, isOrphaned ? name : html("a", { href: spaceLink(name) }, name)),
    html("td", {},
      state === "ready" && info.isFull ? "" : badge(isOrphaned ? "orphaned" : state, tones[state]),
      info.isFull ? badge("full", "warning") : "",
      state === "moving" && missingReplicas > 0 ? badge("degraded", "warning") : "",
      hasFigures && !info.isAuthEnabled ? badge("no authentication", "warning") : "",
      info.isArchiveBehind ? badge("archive behind", "bad") : ""),
    html("td", {}, replicas.map(({ node, problem }) => (problem ? `${node} (${problem})` : node)).join(", ")),
    ...figures.map(text => html("td", { class: "number" }, text)));
}

const note = content => update(byId("spaces"), emptyRow(7, content));

export const resetSpaces = () => update(byId("spaces"));

export async function openSpaces() {
  if (space !== "default") {
    note(html("a", { href: `${spaceLink("default")}#spaces` }, "The default space has the list."));
  } else if (needsLogin()) {
    note(html("a", { href: "#keys" }, "Log in with the role root to list the spaces."));
  } else {
    try {
      const spaces = await call("spaces", {});
      if (spaces.length === 0) note("There is only the default space.");
      else if (!needsLogin()) update(byId("spaces"), spaces.map(row));
    } catch (error) {
      note(error.message);
    }
  }
}

update(byId("space"), `Space ${space}`);
byId("space").hidden = space === "default";
byId("spaces-refresh").addEventListener("click", openSpaces);
byId("spaces-form").addEventListener("submit", event => {
  event.preventDefault();
  location.assign(spaceLink(byId("spaces-name").value));
});
