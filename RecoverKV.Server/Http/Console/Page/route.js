// The view and its parameters are in the URL's fragment, so links and the back button work: #keys?prefix=app/

export function currentRoute() {
  const [view, ...query] = location.hash.slice(1).split("?");
  return { view, parameters: Object.fromEntries(new URLSearchParams(query.join("?"))) };
}

export function link(view, parameters = {}) {
  const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value));
  return query.size ? `#${view}?${query.toString().replaceAll("%2F", "/")}` : `#${view}`;
}

/** The parts of a key or a prefix, each with the slash that ends it. An escaped slash belongs to a name. */
export const partsOf = text => text.match(/(?:\\.?|[^\\/])+\/?|\//g) ?? [];

/** The link that shows a key among its siblings, now or as of a revision. */
export const keyLink = (key, revision) =>
  link("keys", { prefix: partsOf(`${key}.`).slice(0, -1).join(""), key, revision });

const named = location.pathname.match(/\/spaces\/([a-z0-9-]+)\/$/i)?.[1];

/** The key space that the page shows. Each has a page of its own, at spaces/NAME/. */
export const space = named ?? "default";

/** The path of a space's page, below that of the default space. */
export const spacePath = name => (name === "default" ? "" : `spaces/${encodeURIComponent(name)}/`);

export const spaceLink = name => (named ? "../../" : "./") + spacePath(name);
