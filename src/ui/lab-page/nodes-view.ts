/**
 * Renders a tile for each node with its role, its value for the selected key, and fault buttons.
 */
import { count } from "../../base/words.ts";
import { button, card, pill } from "../old-parts.ts";
import { UNKNOWN_NODE } from "../status/node-status.ts";
import { type Child, h, type TreeElement } from "../tree.ts";
import { heldView } from "./held-view.ts";
import { type LabState, leaderOf, type NodeView } from "./lab-state.ts";

export interface NodesOptions {
  readonly state: LabState;
  /** The key whose values are shown. */
  readonly key: string;
  /** The nodes for which an action is in progress. */
  readonly busy: ReadonlySet<string>;
}

/** What to show for a node that has no status. */
const SILENT = {
  running: "process is running",
  frozen: "process is suspended",
  stopped: "process has exited",
} as const;

export function nodesCard(options: NodesOptions): TreeElement {
  return card(
    "Nodes",
    {},
    h(
      "p",
      { class: "hint lab-words" },
      "Stop shuts a node down gracefully, and Kill ends it at once. ",
      "Freeze suspends it: its connections stay open, but it does not respond.",
    ),
    h(
      "ul",
      { class: "lab-nodes" },
      options.state.nodes.map((node) => nodeView(node, options)),
    ),
  );
}

function nodeView(node: NodeView, { state, key, busy }: NodesOptions): TreeElement {
  const { name, url, status } = node;
  const leader = leaderOf(state);
  const leads = leader === node;
  return h(
    "li",
    { key: name, class: `lab-node lab-${node.state} ${leads ? "lab-leads" : ""}`.trim() },
    h("div", { class: "lab-head" }, h("h3", {}, name), stateOf(node)),
    h(
      "p",
      { class: "hint" },
      status === undefined ? SILENT[node.state] : partOf(node, leader),
      status !== undefined && [" · ", h("a", { href: url, class: "lab-page" }, "console")],
    ),
    heldView(node, state, key),
    h("div", { class: "buttons" }, actionsOf(node, state, busy.has(name))),
  );
}

/** Describes the node's role in the cluster. */
function partOf({ status }: NodeView, leader: NodeView | undefined): string {
  const { role, epoch, watermark, primaries, partitions, controllerState } = status ?? UNKNOWN_NODE;
  if (role === "worker") {
    const lost = controllerState === "heard" ? "" : ", controller unreachable";
    return `primary for ${primaries} of ${count(partitions.length, "partition")}${lost}`;
  }
  if (role === "controller") return "assigns partitions to workers";
  const missing = (leader?.status?.watermark ?? 0) - watermark;
  return `${role}, epoch ${epoch}${missing > 0 ? `, ${count(missing, "write")} behind` : ""}`;
}

function stateOf({ state, status }: NodeView): TreeElement {
  if (state === "frozen") return pill("warn", "frozen");
  if (state === "stopped") return pill("bad", "stopped");
  return status === undefined ? pill("warn", "no response") : pill("ok", "running");
}

function actionsOf({ name, state, status }: NodeView, all: LabState, busy: boolean): Child {
  const deed = (what: string, text: string) =>
    button("deed", text, {
      key: what,
      class: "plain small",
      "data-node": name,
      "data-deed": what,
      "aria-label": `${text} ${name}`,
      disabled: busy,
    });
  if (state === "stopped") return deed("start", "Start");
  if (state === "frozen") return [deed("thaw", "Unfreeze"), deed("kill", "Kill")];
  return [
    deed("stop", "Stop"),
    deed("freeze", "Freeze"),
    deed("kill", "Kill"),
    !all.partitioned &&
      leaderOf(all) === undefined &&
      status !== undefined &&
      deed("promote", "Promote"),
  ];
}
