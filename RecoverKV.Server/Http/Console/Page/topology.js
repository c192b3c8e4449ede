// Draws the nodes on a circle, each with its link to the sequencer.

import { svg, update } from "./dom.js";

const modeTones = { ALIVE: "good", SERVING: "good", ZOMBIE: "warning", DEAD: "bad" };

export const toneOf = node => modeTones[node.mode] ?? "info";

/** The role of a learner or an observer. The mode says what any other node is. */
export const roleOf = node => node.standing === "learner" && (node.isObserver ? "observer" : "learner");

const [width, height] = [320, 260];
const radius = 34;

export function drawTopology(element, nodes) {
  const places = placesOf(nodes.length);
  const hub = places[nodes.findIndex(node => node.isSequencer)];
  const links = hub ? nodes.map((node, i) => line(node, hub, places[i])) : [];
  update(element, svg("g", {}, links), nodes.map((node, i) => disc(node, places[i], nodes.length > 5 ? 0.7 : 1)));
}

function placesOf(count) {
  const angles = Array.from({ length: count }, (_, i) => 2 * Math.PI * i / count - (count === 2 ? Math.PI / 2 : 0));
  const places = angles.map(angle => ({ x: count > 1 ? 108 * Math.sin(angle) : 0, y: -80 * Math.cos(angle) }));
  const heights = places.map(place => place.y);
  const middle = (Math.min(...heights) + Math.max(...heights)) / 2;
  const stretch = count > 5 ? 1.15 : 1;
  return places.map(({ x, y }) => ({ x: width / 2 + stretch * x, y: height / 2 + stretch * (y - middle) }));
}

const appearance = node => ({ "data-mode": node.mode, "data-tone": toneOf(node) });

const line = (node, from, to) => svg("line", { ...appearance(node), x1: from.x, y1: from.y, x2: to.x, y2: to.y });

function disc(node, { x, y }, scale) {
  const role = node.isSequencer ? "sequencer" : roleOf(node);
  const transform = `translate(${x} ${y}) scale(${scale})`;
  return svg("g", { ...appearance(node), class: node.isSequencer && "sequencer", transform },
    svg("title", {}, `${node.id} is ${node.mode}`),
    svg("circle", { class: "halo", r: radius + 5 }),
    svg("circle", { class: "disc", r: radius }),
    svg("text", { y: -1 }, node.id.length > 8 ? `…${node.id.slice(-7)}` : node.id),
    svg("text", { class: "mode", y: 13 }, node.mode),
    role && svg("text", { class: "role", y: y < height / 2 ? -radius - 11 : radius + 19 }, role));
}
