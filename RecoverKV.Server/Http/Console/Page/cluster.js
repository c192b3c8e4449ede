// The cluster view: health, one row per node, charts and events.

import { Chart, chartSpan, linear, logarithmic } from "./chart.js";
import { badge, bar, byId, fact, html, update } from "./dom.js";
import { bytes, clock, count, dateTime, duration, integer, rate } from "./format.js";
import { drawTopology, roleOf, toneOf } from "./topology.js";

const maxEvents = 200;

const rateChart = new Chart(byId("rate-chart"), linear, rate, [
  { label: "Reads", style: "reads", of: point => point.reads.rate },
  { label: "Writes", style: "writes", of: point => point.writes.rate },
]);

const latencyChart = new Chart(byId("latency-chart"), logarithmic, duration, [
  { label: "Read p50", style: "reads", of: point => point.reads.p50 },
  { label: "Write p50", style: "writes", of: point => point.writes.p50 },
  { label: "Read p99", style: "reads faint", of: point => point.reads.p99 },
  { label: "Write p99", style: "writes faint", of: point => point.writes.p99 },
]);

let points = [];

/** Shows a response of the API, which has only the points and events that are new to this page. */
export function showCluster(state) {
  showHealth(state);
  showTotals(state.nodes);
  drawTopology(byId("topology"), state.nodes);
  update(byId("nodes"), state.nodes.map(nodeRow));
  showPool(state.pool);

  points = [...points, ...state.points].filter(point => point.time >= state.time - chartSpan);
  rateChart.show(points);
  latencyChart.show(points);

  const events = byId("events");
  for (const event of state.events) events.prepend(eventRow(event));
  while (events.childElementCount > maxEvents) events.lastChild.remove();
}

export const showDisconnected = () => setHealth("neutral", "Not connected", "This is the last known state");

const tones = { healthy: "good", degraded: "warning", full: "warning", impaired: "bad", unavailable: "bad" };

/** The verdict is the node's. The line below it only counts. */
function showHealth({ nodes: all, verdict, reasons }) {
  const nodes = all.filter(node => node.standing === "member");
  const alive = nodes.filter(node => node.mode === "ALIVE").length;
  const outside = nodes.filter(node => node.serving).length;
  const learners = all.filter(node => roleOf(node) === "learner").length;
  const observers = all.filter(node => node.isObserver).length;
  const sequencer = nodes.find(node => node.isSequencer);
  const share = `${alive} of ${count(nodes.length, "member")} ALIVE`
    + (outside > 0 ? `, ${outside} serving outside the in-sync set` : "")
    + (learners > 0 ? `, ${count(learners, "learner")}` : "")
    + (observers > 0 ? `, ${count(observers, "observer")}` : "");
  const detail =
    all.length === 0 ? "Waiting for the node to start"
    : all[0].mode === "SPARE" ? "This node is a spare"
    : nodes.length === 0 ? "This node waits to be added to a cluster"
    : `${share}; ${sequencer ? `${sequencer.id} is the` : "no"} sequencer`;
  setHealth(tones[verdict] ?? "neutral", verdict[0].toUpperCase() + verdict.slice(1), detail, reasons);
}

function setHealth(tone, title, detail, reasons = []) {
  byId("health").dataset.tone = tone;
  update(byId("health"), title);
  update(byId("health-detail"), detail);
  byId("health-reasons").hidden = reasons.length === 0;
  byId("health-reasons").dataset.tone = tone;
  update(byId("health-reasons"), reasons.map(reason => html("li", {},
    reason.includes("key space is") ? html("a", { href: "#spaces" }, reason) : reason)));
}

function showTotals(nodes) {
  const newest = nodes.find(node => node.isSequencer)
    ?? nodes.filter(node => node.epoch !== "0").sort((a, b) => b.revision - a.revision)[0];
  const { keys, usage, revision, epoch } = newest ?? {};
  const totals = { Keys: keys, "Leases and TTLs": usage?.leases, Revision: revision, Epoch: epoch };
  update(byId("totals"), Object.entries(totals)
    .map(([name, value]) => fact(name, optional(value, name === "Revision" ? String : integer))));
}

const optional = (value, format) => (value == null ? "–" : format(value));

function nodeRow(node) {
  const { usage } = node;
  const transfer = usage?.transferProgress;
  return html("li", { "data-node": node.id, "data-mode": node.mode, "data-tone": toneOf(node) },
    html("div", {},
      html("div", { class: "name" },
        html("h3", {}, node.id),
        badge(node.mode, toneOf(node)),
        node.isSequencer && badge("sequencer", "info"),
        roleOf(node) && badge(roleOf(node), "neutral")),
      html("p", { class: "address" }, node.address)),
    html("dl", {},
      fact("Lag", optional(node.lag, lag => (lag === "0" ? "none" : count(lag, "write")))),
      quota("Memory", usage?.memory),
      quota("Disk", usage?.disk),
      fact("Clients", optional(usage?.connections, integer)),
      fact("Watches", optional(usage?.watches, integer))),
    transfer != null
      && html("p", { class: "note" }, `Copying a checkpoint: ${Math.floor(100 * transfer)}%`, bar(transfer, "warning")),
    node.serving && !node.isObserver && html("p", { class: "note" }, node.serving),
    node.archive && html("p", { class: "note", "data-tone": !node.isArchiveHealthy && "warning" }, node.archive),
    node.reason && html("p", { class: "note", "data-tone": toneOf(node) === "good" && "warning" }, node.reason));
}

function showPool(pool) {
  const spares = pool.filter(node => node.role === "spare" && node.isReachable).length;
  byId("pool-panel").hidden = pool.length === 0;
  update(byId("pool-detail"), `${count(pool.length, "node")}, ${count(spares, "reachable spare")}`);
  update(byId("pool"), pool.map(node => html("tr", { "data-node": node.id },
    [node.id, node.role, node.address, node.zone || "–", node.version].map(text => html("td", {}, text)),
    html("td", {}, node.isReachable ? badge("yes", "good") : badge("no", "warning")))));
}

function quota(name, amount) {
  const fraction = amount?.limit > 0 ? amount.used / amount.limit : null;
  const element = fraction === null
    ? fact(name, optional(amount?.used, bytes))
    : fact(name, bytes(amount.used), html("span", { class: "muted" }, ` of ${bytes(amount.limit)}`),
      bar(fraction, fraction >= 0.95 ? "bad" : fraction >= 0.8 ? "warning" : "info"));
  element.className = "quota";
  return element;
}

const eventRow = event => html("li", { "data-tone": event.tone },
  html("time", { title: dateTime(event.time) }, clock(event.time)),
  html("span", { class: "dot" }),
  html("span", {}, event.text, event.detail && html("small", {}, event.detail)));
