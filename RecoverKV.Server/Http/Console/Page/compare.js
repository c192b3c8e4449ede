// Two versions of a key, and the difference between their values.

import { latestOnly } from "./api.js";
import { button, byId, html, update } from "./dom.js";
import { bytes } from "./format.js";
import { keyLink } from "./route.js";
import { nullLabel, textPieces } from "./value.js";

const call = latestOnly();

// The two revisions. They outlast a turn of the page, so that versions of different pages can be compared.
let chosen;

/** Offers the versions that `entries` wrote. With a `revision`, it compares the versions before and after that. */
export function showVersions(key, entries, revision, restore) {
  const listed = entries.map(entry => entry.revision);
  const before = it => (listed.includes(it) && listed[listed.indexOf(it) + 1]) || String(BigInt(it) - 1n);
  if (revision) chosen = [before(revision), revision];
  const offered = [...new Set([...listed, ...listed.map(before), ...chosen])].sort((a, b) => b - a);
  const details = chosen.map(() => html("span", { class: "toolbar" }));
  const diff = html("div", { id: "diff", tabindex: 0, role: "group", "aria-label": "Difference" });
  byId("versions").replaceChildren(...["From", "To"].map(side), diff);
  compare();

  function side(name, i) {
    const select = html("select", {},
      offered.map(it => html("option", { value: it, selected: it === chosen[i] }, `revision ${it}`)));
    select.addEventListener("change", () => {
      chosen[i] = select.value;
      compare();
    });
    return html("div", { id: `version-${name.toLowerCase()}`, class: "toolbar" },
      html("label", {}, html("span", { class: "muted" }, name), select), details[i]);
  }

  async function compare() {
    const [from, to] = chosen;
    for (const element of [...details, diff]) update(element);
    try {
      const result = await call("compare", { key, from, to });
      details[0].append(...describe(result.from, from));
      details[1].append(...describe(result.to, to));
      update(diff, difference(result));
    } catch (error) {
      update(diff, note(error.message));
    }
  }

  function describe(version, at) {
    if (!version) return [html("span", { class: "muted" }, "The key did not exist.")];
    return [
      html("a", { href: keyLink(key, at) }, `Value, ${bytes(version.size)}`),
      version.isLeased ? html("span", { class: "muted" }, "with a lease")
        : button("Restore…", () => restore(at), { class: "edit-only" }),
    ];
  }
}

const note = text => html("p", { class: "empty" }, text);

function difference({ from, to, isSame, lines, isCut, isByField }) {
  if (isSame) return note(from && to ? "The values are equal." : from || to ? "The value is empty." : "No values.");
  if (!lines) return note("Binary values are not compared. Open a value to see or download its bytes.");
  const line = ({ kind, text }) =>
    html({ removed: "del", added: "ins" }[kind] ?? "div", { class: `data ${kind}` }, [...textPieces(text)].join(""));
  return [isByField && html("div", { class: "data skipped" }, "JSON, compared by its fields"),
    isCut && note("The difference is too long to show in full. Open a value to download it."),
    from?.isNull && html("del", { class: "data null" }, nullLabel),
    ...lines.map(line),
    to?.isNull && html("ins", { class: "data null" }, nullLabel)];
}
