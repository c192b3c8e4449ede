// The only module that talks to the node.

import { storage } from "./dom.js";
import { space, spacePath } from "./route.js";

/** The cluster cannot serve the request now, but may later. */
export class Unavailable extends Error {}

/** The node did not respond. Any other error carries the node's own message. */
export class Unreachable extends Unavailable {
  constructor() {
    super("The node that serves this page does not respond.");
  }
}

export const sleep = milliseconds => new Promise(resolve => setTimeout(resolve, milliseconds));

const unreachable = () => Promise.reject(new Unreachable());

/** Has an event "refused" whenever the node refuses a request for lack of a login or a permission. */
export const refusals = new EventTarget();

const tokenKey = `${spacePath(space)}token`;

// The token is not a cookie: a browser would send that by itself, and to every other port of the host too.
let token = storage("sessionStorage")?.getItem(tokenKey);

export function setToken(value) {
  token = value;
  if (value) storage("sessionStorage")?.setItem(tokenKey, value);
  else storage("sessionStorage")?.removeItem(tokenKey);
}

// Reloading removes the user's data from the page.
function dropLogins() {
  for (const key of Object.keys(storage("sessionStorage") ?? {})) {
    if (/^(spaces\/.+\/)?token$/.test(key)) sessionStorage.removeItem(key);
  }
  location.reload();
}

const otherTabs = new BroadcastChannel("recoverkv-log-out");
otherTabs.addEventListener("message", dropLogins);

/** Ends the logins to all key spaces, in all tabs. */
export function logOut() {
  otherTabs.postMessage(null);
  dropLogins();
}

// Back can revive a page with the token and the data that it had before a logout.
addEventListener("pageshow", event => event.persisted && token && location.reload());

async function post(operation, request, signal) {
  // A page that only shows the cluster does not keep a login alive.
  const sent = operation !== "cluster" && token;
  const response = await fetch(`console/api/${operation}`, {
    method: "POST",
    headers: { "Content-Type": "application/json", ...(sent && { "RecoverKV-Token": sent }) },
    body: JSON.stringify(request),
    signal,
  }).catch(unreachable);
  if (response.ok) return response;
  const failure = await response.json().catch(unreachable);
  throw errorOf({ ...failure, status: response.status });
}

function errorOf({ error, isRefused, status }) {
  if (isRefused) refusals.dispatchEvent(new Event("refused"));
  return status === 503 ? new Unavailable(error) : new Error(error);
}

export async function call(operation, request, timeout = 30_000) {
  const response = await post(operation, request, AbortSignal.timeout(timeout));
  return response.json().catch(unreachable);
}

/** Yields the messages of a response that has one JSON object per line. */
export async function* stream(operation, request, signal) {
  const response = await post(operation, request, signal);
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ""; ;) {
    const { done, value } = await reader.read().catch(unreachable);
    if (done) return;
    const lines = (rest + value).split("\n");
    rest = lines.pop();
    for (const message of lines.map(line => JSON.parse(line))) {
      if (message.error) throw errorOf(message);
      yield message;
    }
  }
}

/** Returns a function like `call`, whose result or error is dropped if a later call has been made meanwhile. */
export function latestOnly() {
  let latest;
  return (operation, request) => new Promise((resolve, reject) => {
    const current = latest = call(operation, request);
    current.then(result => current === latest && resolve(result), error => current === latest && reject(error));
  });
}
