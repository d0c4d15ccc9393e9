/** Renders the status of a group, as one of its nodes sees it. */

import type { FollowerStatus } from "../api/status.ts";
import { count, duration } from "../base/words.ts";
import { card, pill, table } from "./old-parts.ts";
import type { NodeStatus } from "./status/node-status.ts";
import { type Child, h, type TreeElement } from "./tree.ts";

/** Shows the followers as their leader sees them. */
export function followersCard(status: NodeStatus): TreeElement {
  const { followers } = status;
  return card(
    "System Status",
    {},
    nodeFacts(status),
    followers.length === 0
      ? h("p", { class: "quiet" }, "This leader has no followers.")
      : table(
          { class: "followers" },
          h("caption", { class: "unseen" }, "Followers"),
          ["Follower", "State", "Applied up to", "Lag", "Send queue"],
          followers.map((follower) => followerRow(follower, status)),
        ),
  );
}

function followerRow(follower: FollowerStatus, { readOnly = [] }: NodeStatus): TreeElement {
  const { node, address, connected, synced, watermark, lagEntries, lagMs, queueBytes } = follower;
  const behind =
    lagEntries === 0 ? "0" : `${count(lagEntries, "entry", "entries")}, ${duration(lagMs)}`;
  const role = readOnly.includes(address) ? " (read-only)" : follower.learner && " (learner)";
  // The leader does not know the current state of a disconnected follower.
  const ifThere = (text: string) => (connected ? text : "unknown");
  return h(
    "tr",
    { key: address },
    h("th", { scope: "row" }, h("a", { href: address }, node), role),
    cell("State", stateOf(connected, synced)),
    cell("Applied up to", ifThere(watermark.toLocaleString("en"))),
    cell("Lag", ifThere(behind)),
    cell("Send queue", `${number(queueBytes)} B`),
  );
}

function cell(label: string, ...children: readonly Child[]): TreeElement {
  return h("td", { "data-label": label }, ...children);
}

function stateOf(connected: boolean, synced: boolean): TreeElement {
  if (!connected) return pill("bad", "not connected");
  return synced ? pill("ok", "synced") : pill("warn", "catching up");
}

/** Shows a follower's own state, followed by `more` (the controls to promote it). */
export function followerCard(status: NodeStatus, more: Child): TreeElement {
  const { leader } = status;
  return card(
    "System Status",
    {},
    nodeFacts(status),
    leader !== null &&
      !status.removed &&
      h(
        "p",
        {},
        "This node serves reads itself. The page sends writes to its last known leader, ",
        h("a", { href: leader }, leader),
        ".",
      ),
    more,
  );
}

/** Shows a worker's own numbers and a link to the controller's page. */
export function workerCard(status: NodeStatus): TreeElement {
  const { controller, primaries, partitions, keys, durable } = status;
  return card(
    "System Status",
    {},
    factList([
      ["Keys", number(keys)],
      ["Replicas", number(partitions.length)],
      ["Primaries", number(primaries)],
      ["Storage", durable ? "on disk" : "in memory"],
    ]),
    controller !== null &&
      h(
        "p",
        {},
        "The controller's page shows the whole cluster: ",
        h("a", { href: controller }, controller),
        ".",
      ),
  );
}

function nodeFacts(status: NodeStatus): TreeElement {
  const { watermark, commitWatermark, keys, durable, blank, role } = status;
  return factList([
    ["Keys", keys.toLocaleString("en")],
    ["Applied up to", watermark.toLocaleString("en")],
    [role === "leader" ? "Committed up to" : "Known committed up to", number(commitWatermark)],
    ["Storage", blank ? "empty" : durable ? "on disk" : "in memory"],
  ]);
}

function factList(facts: readonly (readonly [string, string])[]): TreeElement {
  return h(
    "dl",
    { class: "node-facts" },
    facts.map(([name, value]) => h("div", {}, h("dt", {}, name), h("dd", {}, value))),
  );
}

function number(value: number): string {
  return value.toLocaleString("en");
}
