// Builds elements. Strings always become text nodes, so no data is ever parsed as markup.

export const byId = id => document.getElementById(id);

/** `localStorage` or `sessionStorage`; null if the browser blocks site data. */
export function storage(name) {
  try {
    return window[name];
  } catch {
    return null;
  }
}

export const html = (name, attributes, ...children) => fill(document.createElement(name), attributes, children);

export const svg = (name, attributes, ...children) =>
  fill(document.createElementNS("http://www.w3.org/2000/svg", name), attributes, children);

function fill(element, attributes, children) {
  setAttributes(element, attributes);
  element.append(...children.flat().filter(child => child || child === 0));
  return element;
}

/** Sets attributes, and removes those whose value is null, undefined or false. */
export function setAttributes(element, attributes) {
  for (const [name, value] of Object.entries(attributes)) {
    if (value == null || value === false) element.removeAttribute(name);
    else element.setAttribute(name, value);
  }
}

/** Makes `children` the content of `parent`. Nodes that stay the same keep their focus, selection and animations. */
export function update(parent, ...children) {
  const wanted = children.flat().filter(Boolean).map(child => (child instanceof Node ? child : new Text(child)));
  wanted.forEach((child, i) => {
    const old = parent.childNodes[i];
    if (!old) {
      parent.append(child);
    } else if (old.nodeName !== child.nodeName || (child instanceof Text && old.data !== child.data)) {
      old.replaceWith(child);
    } else if (!old.isEqualNode(child)) {
      for (const name of new Set([...old.getAttributeNames(), ...child.getAttributeNames()])) {
        // The content security policy forbids the style attribute, but not the style object.
        if (name === "style") old.style.cssText = child.style.cssText;
        else setAttributes(old, { [name]: child.getAttribute(name) });
      }
      update(old, [...child.childNodes]);
    }
  });
  while (parent.childNodes.length > wanted.length) parent.lastChild.remove();
}

export function button(label, onClick, attributes = {}) {
  const element = html("button", { type: "button", ...attributes }, label);
  element.addEventListener("click", onClick);
  return element;
}

export const badge = (text, tone) => html("span", { class: "badge", "data-tone": tone }, text);

export function bar(fraction, tone) {
  const filled = html("span", {});
  filled.style.width = `${Math.min(100, 100 * fraction).toFixed(1)}%`;
  return html("span", { class: "bar", "data-tone": tone }, filled);
}

/** A term and its description, for a `dl`. */
export const fact = (term, ...description) => html("div", {}, html("dt", {}, term), html("dd", {}, ...description));

export const emptyRow = (columns, text) => html("tr", {}, html("td", { class: "empty", colspan: columns }, text));

/** Escapes the spaces at both ends of a key, which could not be seen. The result names the same key. */
export function withVisibleEnds(text) {
  const escape = spaces => spaces.replaceAll(" ", "\\x20")
    .replace(/\s/g, space => `\\u${space.charCodeAt(0).toString(16).padStart(4, "0")}`);
  const [start, inner] = [text.length - text.trimStart().length, text.trim()];
  return escape(text.slice(0, start)) + inner + escape(text.slice(start + inner.length));
}

/** Shows text that the node has escaped, such as a key, with its escapes highlighted. */
export function escaped(text, maxLength = 300) {
  const shown = withVisibleEnds(text);
  const parts = shown.slice(0, maxLength).split(/((?:\\x[0-9a-f]{2}|\\u[0-9a-f]{4}|\\[nrt\\/])+)/);
  const nodes = parts.map((part, i) => (i % 2 ? html("span", { class: "escape" }, part) : part));
  return html("span", { class: "data" }, nodes, shown.length > maxLength && "…");
}
