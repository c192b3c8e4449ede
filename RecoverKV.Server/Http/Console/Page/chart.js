// A line chart of the last minutes. Its legend shows the latest values, or those under the pointer.

import { html, svg, update } from "./dom.js";
import { clock, wholeDuration } from "./format.js";

export const chartSpan = 5 * 60_000;

const margin = { left: 54, right: 4, top: 8, bottom: 20 };

// Points that are further apart are not connected: the node was down in between.
const maxStep = 12_000;

export class Chart {
  #plot = svg("svg", { "aria-hidden": "true" });
  #legend = html("ul", { class: "legend" });
  #time = html("span", { class: "muted" });
  #points = [];
  #pointerX = null;
  #scale;
  #format;
  #series;

  /** Each series has a `label`, a CSS `style`, and `of`, which returns a point's value or null. */
  constructor(figure, scale, format, series) {
    this.#scale = scale;
    this.#format = format;
    this.#series = series;
    figure.querySelector("figcaption").append(this.#time);
    figure.append(this.#plot, this.#legend);
    new ResizeObserver(() => this.#draw()).observe(this.#plot);
    this.#plot.addEventListener("pointermove", event => this.#pointAt(event.offsetX));
    this.#plot.addEventListener("pointerleave", () => this.#pointAt(null));
  }

  show(points) {
    const isNew = points.at(-1) !== this.#points.at(-1);
    this.#points = points;
    if (isNew) this.#draw();
  }

  #pointAt(x) {
    this.#pointerX = x;
    this.#draw();
  }

  #draw() {
    const { width, height } = this.#plot.getBoundingClientRect();
    if (width === 0) return;
    const points = this.#points;
    const end = points.at(-1)?.time ?? 0;
    const span = Math.max(60_000, end - (points[0]?.time ?? end));
    const { ticks, fraction } = this.#scale(this.#series.flatMap(({ of }) => points.map(of)).filter(v => v > 0));
    const [right, bottom] = [width - margin.right, height - margin.bottom];
    const x = time => right - (right - margin.left) * (end - time) / span;
    const y = value => bottom - (bottom - margin.top) * fraction(value);

    const pointed = this.#pointerX === null ? null : points.find(point => x(point.time) >= this.#pointerX);
    update(this.#plot,
      ticks.flatMap(value => [
        svg("line", { x1: margin.left, x2: right, y1: y(value), y2: y(value) }),
        svg("text", { x: margin.left - 8, y: y(value) + 4, "text-anchor": "end" }, this.#format(value)),
      ]),
      svg("text", { x: margin.left, y: height - 3 }, `${wholeDuration(span)} ago`),
      svg("text", { x: right, y: height - 3, "text-anchor": "end" }, "now"),
      this.#series.map(series => svg("path", { class: series.style, d: pathOf(points, series.of, x, y) })),
      pointed && svg("line", { class: "cursor", x1: x(pointed.time), x2: x(pointed.time), y1: 0, y2: bottom }));
    update(this.#time, pointed && clock(pointed.time));
    this.#showLegend(pointed ?? points.at(-1));
  }

  #showLegend(point) {
    update(this.#legend, this.#series.map(({ label, style, of }) => {
      const value = point && of(point);
      return html("li", { class: style }, `${label} `, html("b", {}, value == null ? "–" : this.#format(value)));
    }));
  }
}

// A scale takes the positive values. It returns its ticks, and a function that gives a value's height from 0 to 1.

export function linear(values) {
  const most = Math.max(2, ...values);
  const power = 10 ** Math.floor(Math.log10(most));
  const top = power * [1, 2, 3, 4, 6, 8, 10].find(step => step * power >= most);
  return { ticks: [0, top / 2, top], fraction: value => value / top };
}

/** For latency: reads take microseconds, and writes during a fail-over take seconds. */
export function logarithmic(values) {
  const low = Math.floor(Math.log10(Math.min(0.1, ...values)));
  const high = Math.ceil(Math.log10(Math.max(10, ...values)));
  const ticks = Array.from({ length: high - low + 1 }, (_, i) => 10 ** (low + i));
  return { ticks, fraction: value => (Math.log10(value) - low) / (high - low) };
}

function pathOf(points, valueOf, x, y) {
  return points.map((point, i) => {
    if (valueOf(point) === null) return "";
    const before = points[i - 1];
    const place = `${x(point.time).toFixed(1)} ${y(valueOf(point)).toFixed(1)}`;
    // A line of length 0 shows a single point as a dot.
    return before && valueOf(before) !== null && point.time - before.time <= maxStep ? `L${place}` : `M${place}h0`;
  }).join("");
}
