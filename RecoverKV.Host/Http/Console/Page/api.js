// The only module that talks to the node.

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

async function post(operation, request, signal) {
  const response = await fetch(`console/api/${operation}`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify(request),
    signal,
  }).catch(unreachable);
  if (response.ok) return response;
  const { error } = await response.json().catch(unreachable);
  throw response.status === 503 ? new Unavailable(error) : new Error(error);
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
    yield* lines.map(line => JSON.parse(line));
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
