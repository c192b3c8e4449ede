// Converts between the bytes of a value and its text, JSON and hexadecimal formats.

// Control characters other than newline and tab, line separators, and characters that change the writing direction.
const controls = /[\0-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

const maxIndent = 32;

const hexOf = (number, digits = 2) => number.toString(16).padStart(digits, "0");

export function fromBase64(text) {
  const binary = atob(text);
  return new Uint8Array(binary.length).map((_, i) => binary.charCodeAt(i));
}

export const toBase64 = bytes => btoa(Array.from(bytes, byte => String.fromCharCode(byte)).join(""));

/** A null setting is the single byte 0xFF, which no UTF-8 text has. */
export const isNull = bytes => bytes.length === 1 && bytes[0] === 0xff;

export const nullLabel = "null (the byte 0xFF)";

export const toHex = bytes => Array.from(bytes, byte => hexOf(byte)).join(" ");

export function fromHex(text) {
  const digits = text.replace(/\s/g, "");
  if (digits.length % 2 || /[^0-9a-f]/i.test(digits)) throw new Error("Expected pairs of hexadecimal digits.");
  return Uint8Array.from(digits.match(/../g) ?? [], pair => parseInt(pair, 16));
}

const decode = (bytes, fatal) => new TextDecoder("utf-8", { fatal, ignoreBOM: true }).decode(bytes);

/** The text of a value; null if it is not valid UTF-8. */
function textOf(bytes) {
  try {
    return decode(bytes, true);
  } catch {
    return null;
  }
}

/** The text of a value; null if a text field would hide or change more of it than `withLineEnds` restores. */
export function editableText(bytes) {
  const text = textOf(bytes);
  return text?.replaceAll("\r\n", "\n").search(controls) === -1 ? text : null;
}

/** "CRLF" or "mixed" for a text with a carriage return before a newline; else null. */
export const lineEndsOf = text => (text?.includes("\r\n") ? (/(?<!\r)\n/.test(text) ? "mixed" : "CRLF") : null);

/**
 * Gives the text of a text field, whose lines always end with a newline, the line ends of the original. An unchanged
 * line keeps its end. A changed or new line takes that of the line in whose place it stands.
 */
export function withLineEnds(edited, original) {
  const parts = original.split(/(\r?\n)/);
  const ends = parts.filter((_, i) => i % 2);
  // For each text, the lines that have it, last first.
  const places = Map.groupBy([...ends.keys()].reverse(), line => parts[2 * line]);
  const lines = edited.split("\n");
  const last = lines.pop();
  let place = -1;
  return lines.map(line => {
    place = places.get(line)?.pop() ?? place + 1;
    return line + (ends[place] ?? ends.at(-1) ?? "\n");
  }).join("") + last;
}

/** For each format, a function that yields the value piece by piece; null if the format does not apply. */
export function renderings(bytes) {
  const text = isNull(bytes) ? nullLabel : textOf(bytes);
  const isJson = text !== null && parsesAsJson(text);
  const lineEnds = lineEndsOf(text);
  const formats = {
    Text: () => textPieces(lineEnds === "CRLF" ? text.replaceAll("\r\n", "\n") : text ?? decode(bytes, false)),
    JSON: isJson ? () => jsonPieces(text) : null,
    Hex: () => hexLines(bytes),
  };
  const isBinary = text === null || text.includes("\0");
  return { formats, lineEnds, preferred: isJson && /^\s*[[{]/.test(text) ? "JSON" : isBinary ? "Hex" : "Text" };
}

function parsesAsJson(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Yields a text with its control characters escaped. */
export function* textPieces(text) {
  for (const [piece] of text.matchAll(/.{1,1024}/gsu)) {
    yield piece.replace(controls, control => (control === "\r" ? "\\r" : `\\u${hexOf(control.charCodeAt(0), 4)}`));
  }
}

/** Indents valid JSON. It copies the tokens, because parsing would round large numbers and drop duplicate names. */
function* jsonPieces(text) {
  let depth = 0;
  const newLine = () => `\n${"  ".repeat(Math.min(depth, maxIndent))}`;
  for (const [token] of text.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g)) {
    if (token === "{" || token === "[") {
      depth++;
      yield token + newLine();
    } else if (token === "}" || token === "]") {
      depth--;
      yield newLine() + token;
    } else if (token === ",") {
      yield token + newLine();
    } else {
      yield* textPieces(token === ":" ? ": " : token);
    }
  }
}

function* hexLines(bytes) {
  for (let offset = 0; offset < bytes.length; offset += 16) {
    const line = bytes.subarray(offset, offset + 16);
    const characters = String.fromCharCode(...line).replace(/[^ -~]/g, ".");
    yield `${hexOf(offset, 6)}  ${toHex(line).padEnd(47)}  ${characters}\n`;
  }
}
