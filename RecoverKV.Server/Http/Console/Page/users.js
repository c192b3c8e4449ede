// The users and the roles that the page's user may see.

import { latestOnly, Unavailable } from "./api.js";
import { byId, emptyRow, escaped, html, update } from "./dom.js";
import { count, integer } from "./format.js";
import { rangeLink } from "./login.js";
import { Pager } from "./pager.js";

const reloadInterval = 5000;
const typeNames = { read: "read", write: "write", readWrite: "read and write" };

/** A table with pages. `name` is that of its operation and of its elements. */
function list(name, noun, columns, row, ownOnly) {
  const call = latestOnly();
  const pager = new Pager(byId(`${name}-previous`), byId(`${name}-next`), load);
  const clear = () => [name, `${name}-note`, `${name}-status`].forEach(id => update(byId(id)));

  async function load() {
    try {
      const { rows, total, next, isOwnOnly } = await call(name, { from: pager.start });
      update(byId(`${name}-error`));
      update(byId(name), rows.length ? rows.map(row) : emptyRow(columns, `No ${noun}s.`));
      update(byId(`${name}-note`), isOwnOnly && ownOnly);
      update(byId(`${name}-status`), rows.length < total && `Page ${pager.number} of `, count(total, noun));
      pager.setNext(next);
    } catch (error) {
      update(byId(`${name}-error`), error.message);
      if (!(error instanceof Unavailable)) clear();
    }
  }

  return { load, clear, pager };
}

const userRow = ({ name, roles, hasPassword }) => html("tr", {},
  html("td", {}, escaped(name)),
  html("td", {}, hasPassword ? "password or certificate" : "certificate only"),
  html("td", { class: "names" }, roles.length ? roles.map(role => escaped(role)) : muted("none")));

const roleRow = ({ name, isRoot, permissions, count: all }) => html("tr", {},
  html("td", {}, escaped(name)),
  html("td", {},
    permissions.map(({ type, range }) => html("div", {}, muted(`${typeNames[type]} `), rangeLink(range))),
    all > permissions.length && muted(`and ${integer(all - permissions.length)} more`),
    all === 0 && (isRoot ? "all keys, and the administration of the cluster" : muted("none"))));

const muted = text => html("span", { class: "muted" }, text);

const lists = [
  list("users", "user", 3, userRow, "Only the role root may see other users."),
  list("roles", "role", 2, roleRow, "Only the role root may see roles other than your own."),
];

let timer;

/** Loads both lists, and reloads them for as long as they are visible. */
export async function openUsers() {
  clearTimeout(timer);
  if (byId("users-view").hidden) return;
  if (!document.hidden) await Promise.all(lists.map(({ load }) => load()));
  clearTimeout(timer);
  timer = setTimeout(openUsers, reloadInterval);
}

/** Removes what a previous user saw. */
export function resetUsers() {
  for (const { clear, pager } of lists) {
    clear();
    pager.reset();
  }
}
