// The key spaces of the pool. Opening one by its name needs no login to the default space.

import { latestOnly } from "./api.js";
import { byId, emptyRow, html, update } from "./dom.js";
import { bytes, integer } from "./format.js";
import { needsLogin } from "./login.js";
import { space, spaceLink } from "./route.js";

const call = latestOnly();

const row = ({ name, state, replicas, keys, usedBytes, options }) => html("tr", {},
  html("td", {}, html("a", { href: spaceLink(name) }, name)),
  html("td", {}, state),
  html("td", {}, replicas.map(({ node, problem }) => (problem ? `${node} (${problem})` : node)).join(", ")),
  html("td", { class: "number" }, integer(keys)),
  html("td", { class: "number" }, `${bytes(usedBytes)} of ${bytes(options.quotaBytes)}`));

const note = content => update(byId("spaces"), emptyRow(5, content));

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
