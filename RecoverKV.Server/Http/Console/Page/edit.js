// The dialogs that put and delete a key. Both apply only if the key still has the revision that the page showed.

import { call, Unreachable } from "./api.js";
import { byId, escaped, update, withVisibleEnds } from "./dom.js";
import { editableText, fromHex, isNull, lineEndsOf, toBase64, toHex, withLineEnds } from "./value.js";

const [keyInput, valueInput, hexInput, nullInput] = ["put-key", "put-value", "put-hex", "put-null"].map(byId);

// The text that was put into the field, with its own line ends.
let original = "";

const enteredValue = isHex => (nullInput.checked ? Uint8Array.of(0xff)
  : isHex ? fromHex(valueInput.value) : new TextEncoder().encode(withLineEnds(valueInput.value, original)));

const textOf = value => (isNull(value) ? "" : editableText(value));

function setValue(value) {
  const text = hexInput.checked ? toHex(value) : textOf(value);
  if (text === null) throw new Error("This value has bytes that cannot be edited as text.");
  const lineEnds = lineEndsOf(text);
  nullInput.checked = isNull(value);
  valueInput.value = original = text;
  byId("put-line-ends").hidden = !lineEnds;
  update(byId("put-line-ends"), lineEnds === "CRLF" ? "Lines end with CRLF." : "Each line keeps its end, CRLF or LF.");
}

/** Edits an item, or creates a key if the item has no revision. `onChange` gets the key. */
export function editKey({ key, value = new Uint8Array(), modRevision = "0" }, onChange) {
  const isNew = modRevision === "0";
  byId("put-title").textContent = isNew ? "New key" : "Edit value";
  keyInput.value = isNew ? key : withVisibleEnds(key);
  keyInput.readOnly = !isNew;
  hexInput.checked = textOf(value) === null;
  setValue(value);
  open(byId("put-dialog"), async () => {
    const entered = enteredValue(hexInput.checked);
    const request = { key: isNew ? keyInput.value.toWellFormed() : key, value: toBase64(entered), modRevision };
    const { isApplied } = await call("put", request);
    onChange(request.key);
    if (!isApplied) throw new Error(isNew ? "Not saved: this key already exists." : conflict("saved"));
  });
  (isNew ? keyInput : valueInput).focus();
}

export function deleteKey({ key, modRevision }, onChange) {
  update(byId("delete-key"), [...escaped(key).childNodes]);
  open(byId("delete-dialog"), async () => {
    const { isApplied } = await call("delete", { key, modRevision });
    onChange(key);
    if (!isApplied) throw new Error(conflict("deleted"));
  });
}

const conflict = verb => `Not ${verb}: the key has changed since it was shown. Cancel to see its current state.`;

function open(dialog, submit) {
  const error = dialog.querySelector(".error");
  let isBusy = false;
  update(error);
  dialog.querySelector(".cancel").onclick = () => dialog.close();
  dialog.querySelector("form").onsubmit = async event => {
    event.preventDefault();
    if (isBusy) return;
    isBusy = true;
    try {
      await submit();
      dialog.close();
    } catch (failure) {
      update(error, failure.message, failure instanceof Unreachable && " The change may have been applied.");
    }
    isBusy = false;
  };
  dialog.showModal();
}

valueInput.addEventListener("input", () => (nullInput.checked = false));

nullInput.addEventListener("change", () => setValue(nullInput.checked ? Uint8Array.of(0xff) : new Uint8Array()));

hexInput.addEventListener("change", () => {
  const error = byId("put-dialog").querySelector(".error");
  try {
    setValue(enteredValue(!hexInput.checked));
    update(error);
  } catch (failure) {
    hexInput.checked = !hexInput.checked;
    update(error, failure.message);
  }
});
