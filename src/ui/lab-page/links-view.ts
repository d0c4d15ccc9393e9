/** Renders the link matrix: one clickable square for each direction between two nodes. */
import type { SeenLink } from "../../api/lab-view.ts";
import { card } from "../old-parts.ts";
import { h, type TreeElement } from "../tree.ts";
import { type LabState, leaderOf, type NodeView } from "./lab-state.ts";

/** The fault that a click on a square applies. */
export interface Tool {
  readonly label: string;
  readonly cut: boolean;
  readonly delayMs: number;
  /** Whether it also applies to the opposite direction. */
  readonly both: boolean;
}

export const TOOLS: readonly Tool[] = [
  { label: "cuts one direction", cut: true, delayMs: 0, both: false },
  { label: "cuts both directions", cut: true, delayMs: 0, both: true },
  { label: "adds 50 ms of delay", cut: false, delayMs: 50, both: false },
  { label: "adds 0.3 s of delay", cut: false, delayMs: 300, both: false },
  { label: "adds 2 s of delay", cut: false, delayMs: 2_000, both: false },
];

/** `key` is the key selected on the page. */
export function linksCard(state: LabState, tool: Tool, key: string): TreeElement {
  const { nodes } = state;
  const leader = leaderOf(state);
  return card(
    "Links",
    {},
    h(
      "p",
      { class: "lab-tool" },
      h("label", { for: "tool" }, "Clicking a link"),
      h(
        "select",
        { id: "tool", "data-change": "tool" },
        TOOLS.map(({ label }, index) =>
          h("option", { value: index, selected: label === tool.label }, label),
        ),
      ),
      h("span", { class: "hint" }, "Click again to restore it."),
    ),
    h(
      "table",
      { class: "lab-links" },
      h(
        "caption",
        { class: "unseen" },
        "Links from the node in each row to the node in each column",
      ),
      h(
        "thead",
        {},
        h(
          "tr",
          {},
          h("th", { scope: "col" }, "from"),
          nodes.map((node) => h("th", { scope: "col" }, nameOf(node))),
        ),
      ),
      h(
        "tbody",
        {},
        nodes.map((from) => row(from, state, leader)),
      ),
    ),
    h("p", { class: "hint" }, state.partitioned ? workersHint(leader, key) : GROUP_HINT),
  );
}

const GROUP_HINT =
  "The leader's row carries the writes, and its column carries the acknowledgments. " +
  "The other links matter only during an election.";

function workersHint(leader: NodeView | undefined, key: string): string {
  const writes =
    leader && `${leader.name} is the primary for ${key} and sends writes to the other replicas. `;
  return `${writes ?? ""}A worker that can't reach the controller for a while is replaced.`;
}

function row(
  from: NodeView,
  { nodes, links, partitioned }: LabState,
  leader: NodeView | undefined,
) {
  return h(
    "tr",
    { key: from.name },
    h("th", { scope: "row" }, nameOf(from)),
    nodes.map((to) => {
      if (to === from) return h("td", {}, "");
      const fault = links.find((one) => one.from === from.name && one.to === to.name);
      const between = !partitioned || (from.copy && to.copy);
      const used = Boolean(between) && (from === leader || to === leader);
      return h("td", {}, square(from.name, to.name, fault, used));
    }),
  );
}

function square(from: string, to: string, fault: SeenLink | undefined, used: boolean) {
  const look = fault === undefined ? (used ? "used" : "whole") : fault.cut ? "cut" : "slow";
  const text = fault === undefined ? "→" : fault.cut ? "✕" : shortTime(fault.delayMs);
  const state = fault === undefined ? "connected" : fault.cut ? "cut" : `delayed by ${text}`;
  return h(
    "button",
    {
      ...{ type: "button", class: `lab-link lab-link-${look}`, "data-do": "link" },
      ...{ "data-from": from, "data-to": to, title: `${from} → ${to}: ${state}` },
      "aria-label": `From ${from} to ${to}: ${state}`,
    },
    text,
  );
}

function shortTime(ms: number): string {
  return ms < 100 ? `${ms} ms` : `${ms / 1_000} s`;
}

/** The full name if there is room, and otherwise an abbreviation such as `F1`. */
function nameOf({ name }: NodeView): TreeElement {
  const short = name.replace(/^(.).*?(\d*)$/, "$1$2").toUpperCase();
  return h(
    "span",
    { title: name },
    h("span", { class: "lab-long" }, name),
    h("span", { class: "lab-short", "aria-hidden": "true" }, short),
  );
}
