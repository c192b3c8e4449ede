// Who the page acts as: the login form, the name in the header, and the ranges that the user may read.

import { call, logOut, refusals, setToken, sleep } from "./api.js";
import { byId, escaped, html, update } from "./dom.js";
import { keyLink, link } from "./route.js";

const [form, nameInput, passwordInput] = ["login-form", "login-name", "login-password"].map(byId);

// Null until the node has answered.
let session = null;
let wantsForm = false;
let onChange;
let loading;

/** Whether the views of data must give way to the form. */
export const needsLogin = () => Boolean(session?.isAuthEnabled && (!session.user || wantsForm));

export const isSessionKnown = () => session !== null;

/** `changed` is called with true when the user is first known, and again whenever the user or the form changes. */
export function startSession(changed) {
  onChange = changed;
  reload();
}

/** Follows `auth enable` and `auth disable`. */
export function setAuthEnabled(isAuthEnabled) {
  if (session && session.isAuthEnabled !== isAuthEnabled) reload();
}

function reload() {
  loading ??= load().finally(() => (loading = null));
}

async function load() {
  for (;;) {
    try {
      return show(await call("session", {}, 5000));
    } catch {
      await sleep(500); // The banner of the cluster view reports the failure.
    }
  }
}

function show(next) {
  // A node that is starting has not loaded its users yet.
  if (session?.isAuthEnabled && !next.isAuthEnabled && !next.isCurrent) return;
  const isChanged = session?.isAuthEnabled !== next.isAuthEnabled || session.user !== next.user || wantsForm;
  const isFirst = session === null;
  session = next;
  wantsForm = false;
  if (!next.user || next.isCertificate) setToken(null);
  if (next.user || next.notice) update(byId("login-error"), next.notice);
  update(byId("user"), next.user && escaped(next.user, 40));
  byId("user").title = next.isCertificate ? "The common name of your client certificate" : "";
  byId("user").hidden = !next.user;
  byId("auth-off").hidden = next.isAuthEnabled;
  byId("log-out").hidden = !next.user || next.isCertificate;
  byId("log-in").hidden = !next.isAuthEnabled || Boolean(next.user && !next.isCertificate);
  byId("login-cancel").hidden = !next.user;
  byId("login-fields").hidden = Boolean(next.whyNoPassword);
  update(byId("login-unavailable"), next.whyNoPassword);
  showRanges(next.readable);
  if (isChanged) onChange(isFirst);
}

/** `ranges` is null for a user who may read every key. */
function showRanges(ranges) {
  const prefixes = ranges?.filter(range => range.kind === "prefix") ?? [];
  byId("keys-ranges").hidden = !ranges;
  byId("watch-ranges").hidden = prefixes.length === 0;
  update(byId("keys-ranges"), ranges?.length ? ["You may read", ...ranges.map(rangeLink)] : "You may read no keys.");
  update(byId("watch-ranges"), "You may watch",
    prefixes.map(({ from }) => html("a", { href: link("watch", { prefix: from }) }, escaped(from, 60), "…")));
  const whole = ranges?.filter(range => range.kind !== "range") ?? [];
  byId("history-ranges").hidden = whole.length === 0;
  update(byId("history-ranges"), "You may read", whole.map(({ kind, from }) =>
    html("a", { href: link("history", { [kind]: from }) }, escaped(from, 60), kind === "prefix" && "…")));
}

export function rangeLink({ kind, from, to, prefix }) {
  if (from === "" && to === null) return html("a", { href: link("keys") }, "all keys");
  const end = { key: [], prefix: ["…"], range: to === null ? [" and above"] : [" up to ", escaped(to, 60)] }[kind];
  return html("a", { href: kind === "key" ? keyLink(from) : link("keys", { prefix }) }, escaped(from, 60), end);
}

form.addEventListener("submit", async event => {
  event.preventDefault();
  const request = { name: nameInput.value.toWellFormed(), password: passwordInput.value.toWellFormed() };
  passwordInput.value = "";
  update(byId("login-error"));
  try {
    setToken((await call("login", request)).token);
    show(await call("session", {}));
  } catch (error) {
    update(byId("login-error"), error.message);
    passwordInput.focus();
  }
});

byId("log-in").addEventListener("click", () => {
  wantsForm = true;
  if (byId("cluster-view").hidden) onChange();
  else location.hash = "keys";
});

byId("login-cancel").addEventListener("click", () => show(session));

byId("log-out").addEventListener("click", logOut);

// The login has ended, or the user's permissions may have changed.
refusals.addEventListener("refused", reload);
