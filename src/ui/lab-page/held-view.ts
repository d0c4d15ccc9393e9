/** Shows one node's value for the selected key, and marks it if it is stale. */
import { h, type TreeElement } from "../tree.ts";
import type { LabState, NodeView } from "./lab-state.ts";

type Held = NonNullable<NodeView["held"]>;

export function heldView(node: NodeView, state: LabState, key: string): TreeElement | false {
  const { held, copy, status } = node;
  const keepsNothing = state.partitioned && status !== undefined && copy === undefined;
  if (key === "" || keepsNothing) return false;
  const behind = held !== undefined && isBehind(held, state);
  return h(
    "p",
    { class: `lab-held ${behind ? "lab-behind" : ""}`.trim() },
    h("span", { class: "hint" }, `${key} `),
    h(
      held?.value === undefined ? "span" : "code",
      {},
      copy === null ? "no replica here" : textOf(held),
    ),
    held?.version !== undefined && h("span", { class: "hint" }, ` ${held.version}`),
    behind && h("strong", {}, " stale"),
  );
}

function textOf(held: Held | undefined): string {
  if (held === undefined) return "unknown value";
  if (held.error === "not_found") return "not found";
  if (held.error !== undefined) return String(held.message ?? held.error);
  return JSON.stringify(held.value);
}

/** Whether another node has a newer version of the key. */
function isBehind(held: Held, { nodes }: LabState): boolean {
  return nodes.some((other) => other.held && newer(versionOf(other.held), versionOf(held)));
}

/** Returns the epoch and sequence number, or zeros for a missing key. */
function versionOf({ version }: Held): readonly [number, number] {
  const [epoch = 0, sequence = 0] = String(version ?? "")
    .split(/\.(?=\d+$)/)
    .map(Number);
  return [epoch, sequence];
}

function newer(one: readonly [number, number], other: readonly [number, number]): boolean {
  return one[0] > other[0] || (one[0] === other[0] && one[1] > other[1]);
}
