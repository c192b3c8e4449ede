import { setAttributes } from "./dom.js";

/** Previous and Next buttons for a list whose pages each name the start of the next one. */
export class Pager {
  #starts = [];
  #next = null;
  #buttons;

  constructor(previousButton, nextButton, load) {
    this.#buttons = [previousButton, nextButton];
    previousButton.addEventListener("click", () => {
      if (this.#starts.length === 0) return;
      this.#starts.pop();
      this.setNext(null);
      load();
    });
    nextButton.addEventListener("click", () => {
      if (this.#next === null) return;
      this.#starts.push(this.#next);
      this.setNext(null);
      load();
    });
    this.reset();
  }

  /** Where the current page starts; undefined for the first one. */
  get start() {
    return this.#starts.at(-1);
  }

  get number() {
    return this.#starts.length + 1;
  }

  /** Leaves a page that has become empty; false on the first page. */
  stepBack() {
    return this.#starts.pop() !== undefined;
  }

  reset() {
    this.#starts = [];
    this.setNext(null);
  }

  setNext(next) {
    this.#next = next;
    // A button with the disabled attribute would lose the keyboard focus.
    setAttributes(this.#buttons[0], { "aria-disabled": String(this.#starts.length === 0) });
    setAttributes(this.#buttons[1], { "aria-disabled": String(next === null) });
  }
}
