// Starts the page: navigation, theme, keyboard shortcuts, and the polling of the cluster's state.

import { call, sleep, Unreachable } from "./api.js";
import { showCluster, showDisconnected } from "./cluster.js";
import { byId, html, setAttributes, storage, update } from "./dom.js";
import { clock } from "./format.js";
import { openHistory, resetHistory } from "./history.js";
import { openKeys, resetKeys } from "./keys.js";
import { openLeases, resetLeases } from "./leases.js";
import { isSessionKnown, needsLogin, setAuthEnabled, startSession } from "./login.js";
import { currentRoute, space, spacePath } from "./route.js";
import { openSpaces, resetSpaces } from "./spaces.js";
import { openUsers, resetUsers } from "./users.js";
import { openWatch, resetWatch } from "./watch.js";

const views = {
  cluster: () => {}, keys: openKeys, watch: openWatch, leases: openLeases, users: openUsers, spaces: openSpaces,
  history: openHistory,
};
const tabs = [...document.querySelectorAll(".top nav a")];

function navigate() {
  const { view, parameters } = currentRoute();
  const current = Object.hasOwn(views, view) ? view : "cluster";
  const isPublic = current === "cluster" || current === "spaces";
  const isLocked = !isPublic && needsLogin();
  // A view fills its form from the address when it opens, so it cannot be used until then.
  const isPending = !isPublic && !isSessionKnown();
  Object.keys(views).forEach((name, i) => {
    byId(`${name}-view`).hidden = name !== current || isLocked || isPending;
    setAttributes(tabs[i], { "aria-current": name === current && "page" });
    // Each tab leads back to where its view was left.
    if (name === view) tabs[i].href = location.hash;
  });
  byId("login-view").hidden = !isLocked;
  if (isLocked) byId("login-name").focus();
  else if (isSessionKnown()) views[current](parameters);
}

function onUserChange(isFirst) {
  if (!isFirst) [resetKeys, resetWatch, resetLeases, resetUsers, resetSpaces, resetHistory].forEach(reset => reset());
  navigate();
}

function setTheme(theme) {
  document.documentElement.dataset.theme = theme;
  setAttributes(byId("theme"), { "aria-label": `Theme: ${theme}`, title: `Theme: ${theme}` });
}

function nextTheme() {
  const theme = { auto: "light", light: "dark" }[document.documentElement.dataset.theme] ?? "auto";
  setTheme(theme);
  storage("localStorage")?.setItem("theme", theme);
}

function onKey(event) {
  const isTyping = event.target.matches("input:not([type=checkbox]), textarea, select, dialog *");
  if (isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
  const target = [...document.querySelectorAll("[aria-keyshortcuts]")]
    .find(element => element.ariaKeyShortcuts === event.key && element.checkVisibility());
  if (!target) return;
  event.preventDefault();
  target.focus();
  target.click();
}

function setOffline(message, ...more) {
  document.body.classList.toggle("offline", Boolean(message));
  byId("offline").hidden = !message;
  update(byId("offline"), message, ...more);
}

/** Links to this view on the other nodes that responded last. The page may not ask them, so it does not choose. */
function otherConsoles({ node, nodes }) {
  const links = nodes
    .filter(({ id, consoleUrl }) => id !== node && /^https?:\/\/[^/#]+\/$/.test(consoleUrl))
    .map(({ id, consoleUrl }) => html("a", { href: consoleUrl + spacePath(space) + location.hash }, id));
  return links.length ? [" Or open the console of", ...links] : [];
}

/** The node holds each request until it has a newer sample. A hidden page stops asking, so that the node can idle. */
async function followCluster() {
  // `known` outlasts the first responses of a restarted node, which list no nodes.
  for (let last = null, known = null; ;) {
    while (document.hidden) {
      await new Promise(resolve => document.addEventListener("visibilitychange", resolve, { once: true }));
    }
    try {
      last = await call("cluster", { after: last?.time }, 5000);
    } catch (error) {
      const message = error instanceof Unreachable && last
        ? `${last.node}, which serves this page, has not responded since ${clock(last.time)}. Reconnecting…`
        : `${error.message} Retrying…`;
      setOffline(message, known ? otherConsoles(known) : []);
      showDisconnected();
      await sleep(500);
      continue;
    }
    if (last.nodes.length > 0) known = last;
    setOffline(null);
    setAuthEnabled(last.isAuthEnabled);
    document.title = `RecoverKV · ${space === "default" ? "" : `${space} · `}${last.node}`;
    document.body.classList.toggle("editable", last.isEditable);
    const isOutside = last.nodes.length > 0 && last.nodes.every(node => node.id !== last.node);
    update(byId("served-by"),
      `${last.node}${isOutside ? " (not a member)" : ""} · ${last.isEditable ? "read-write" : "read-only"}`);
    showCluster(last);
  }
}

setTheme(storage("localStorage")?.getItem("theme") ?? "auto");
byId("theme").addEventListener("click", nextTheme);
addEventListener("keydown", onKey);
addEventListener("hashchange", navigate);
navigate();
startSession(onUserChange);
followCluster();
