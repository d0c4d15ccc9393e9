/** Renders the status of a partitioned cluster: workers, partition map, moves and events. */

import type { PartitionView, WorkerView } from "../api/status.ts";
import { ago, anyOf, clockTime, count, duration } from "../base/words.ts";
import { button, card, pill } from "./old-parts.ts";
import {
  indexReplicas,
  KIND_NAMES,
  layoutStrip,
  REPLICA_KINDS,
  type ReplicaIndex,
  type StripLayout,
  strip,
} from "./partition-map.ts";
import type { ClusterEvent, ControllerStatus } from "./status/controller-status.ts";
import { h, type TreeElement } from "./tree.ts";

export interface ClusterViewState {
  readonly status: ControllerStatus;
  /** The width available for a strip, in CSS pixels. */
  readonly width: number;
  /** The selected partition. */
  readonly look: number | undefined;
  /** The key by which the partition was selected, if any. */
  readonly lookKey: string | undefined;
  /** The wall-clock time in Unix ms. */
  readonly now: number;
}

/** Shows each worker with its strip, and the details of the selected partition. */
export function workersCard(state: ClusterViewState): TreeElement {
  const { status, width } = state;
  const layout = layoutStrip(status.cluster.partitions, width);
  const copies = indexReplicas(status);
  const lags = lagsOf(status);
  return card(
    "System Status",
    { class: "map" },
    legend(),
    h(
      "ul",
      { class: "workers", "data-measure": true, "aria-label": "Workers" },
      status.workers.map((worker) =>
        workerRow(worker, lags.get(worker.id) ?? 0, { layout, copies, look: state.look }),
      ),
    ),
    status.workers.length === 0 &&
      h("p", { class: "quiet" }, "Workers appear here as they register."),
    status.refused.length > 0 && refusals(status),
    status.partitions.length > 0 && lookForm(state),
  );
}

function refusals({ refused }: ControllerStatus): TreeElement {
  return h(
    "ul",
    { key: "refused", class: "refused", "aria-label": "Rejected heartbeats" },
    refused.map(({ id, address, message }) =>
      h("li", { key: `${id} ${address}` }, h("strong", {}, `${id} was rejected.`), ` ${message}`),
    ),
  );
}

function legend(): TreeElement {
  return h(
    "ul",
    { class: "legend", "aria-label": "Map legend" },
    REPLICA_KINDS.map((kind) =>
      h(
        "li",
        {},
        h(
          "svg",
          { class: "swatch", viewBox: "0 0 12 12", width: 12, height: 12, "aria-hidden": "true" },
          h("path", { class: `copy copy-${kind}`, d: SWATCHES[kind] }),
        ),
        KIND_NAMES[kind],
      ),
    ),
  );
}

const SWATCHES = {
  primary: "M1 1h10v10h-10z",
  opening: "M1 1h10v10h-10z",
  replica: "M3.5 3.5h5v5h-5z",
  learner: "M2.5 2.5h7v7h-7z",
  gone: "M3.5 3.5h5v5h-5z",
} as const;

function workerRow(
  worker: WorkerView,
  lag: number,
  map: {
    readonly layout: StripLayout;
    readonly copies: ReplicaIndex;
    readonly look: number | undefined;
  },
): TreeElement {
  const { id, status, heartbeatAgeMs } = worker;
  const tone = status === "up" ? "ok" : status === "down" ? "bad" : "warn";
  const heard = heartbeatAgeMs === null ? "no heartbeat yet" : `heartbeat ${ago(heartbeatAgeMs)}`;
  return h(
    "li",
    { key: id, class: `worker worker-${status}`, "data-worker-row": id },
    h(
      "div",
      { class: "worker-facts" },
      h("h3", {}, id),
      pill(tone, status),
      h("span", { class: "quiet heard" }, heard),
      h("span", { class: "numbers" }, replicaCounts(worker)),
      lag > 0 &&
        h("span", { key: "lag", class: "lag" }, `${count(lag, "entry", "entries")} behind`),
      h("span", { class: "quiet address" }, worker.address),
      drainButton(worker),
    ),
    strip({ worker: id, ...map }),
  );
}

/** Sums the lag of each worker's replicas, in entries. Replicas that are down are left out. */
function lagsOf({ partitions }: ControllerStatus): ReadonlyMap<string, number> {
  const lags = new Map<string, number>();
  for (const { id, state, lagEntries } of partitions.flatMap((each) => each.members)) {
    if (state !== "down") lags.set(id, (lags.get(id) ?? 0) + (lagEntries ?? 0));
  }
  return lags;
}

function replicaCounts({ primaries, partitions }: WorkerView): string {
  return `${count(partitions, "replica")}, ${count(primaries, "primary", "primaries")}`;
}

function drainButton({ id, status }: WorkerView): TreeElement {
  const draining = status === "draining";
  return button(draining ? "undrain" : "drain", draining ? "Stop draining" : "Drain …", {
    class: "plain small",
    "data-worker": id,
    "aria-label": draining ? `Stop draining ${id}` : `Drain ${id} …`,
  });
}

function lookForm({ status, look, lookKey }: ClusterViewState): TreeElement {
  const partition = status.partitions.find((each) => each.partition === look);
  return h(
    "div",
    { class: "look" },
    h(
      "form",
      { "data-do": "look", class: "look-form", autocomplete: "off", novalidate: true },
      h("label", { for: "look-what" }, "Find a partition by number or key"),
      h(
        "div",
        { class: "joined" },
        h("input", { id: "look-what", name: "what", type: "text", placeholder: "12, or a key" }),
        h("button", { class: "plain" }, "Find"),
        button("look-back", "‹", { "aria-label": "Previous partition" }),
        button("look-on", "›", { "aria-label": "Next partition" }),
      ),
    ),
    h(
      "div",
      { class: "looked", role: "status", "aria-live": "polite" },
      partition === undefined
        ? h("p", { class: "hint" }, "Or hover over a square.")
        : partitionDetail(partition, lookKey),
    ),
  );
}

function partitionDetail(partition: PartitionView, key: string | undefined): TreeElement {
  const { state, generation, missing, needed } = partition;
  const tone = state === "ok" ? "ok" : needed > 0 ? "bad" : "warn";
  return h(
    "div",
    { key: "detail" },
    h(
      "p",
      {},
      h("strong", {}, `Partition ${partition.partition}`),
      key !== undefined && ` (for key ${key})`,
      ` in generation ${generation} `,
      pill(tone, state),
      needed > 0 && ` It can't accept writes. Restart ${anyOf(missing, needed)}.`,
    ),
    h(
      "ul",
      { class: "members" },
      partition.members.map((member) =>
        h("li", { key: member.id }, h("strong", {}, member.id), ` ${memberInWords(member)}`),
      ),
    ),
  );
}

function memberInWords({ role, state, lagEntries }: PartitionView["members"][number]): string {
  const lag = lagEntries ?? 0;
  const behind = lag > 0 ? `, ${count(lag, "entry", "entries")} behind` : "";
  const redundant = role === "primary" && state === "synced";
  return redundant ? role : `${role}, ${state}${behind}`;
}

const MOVES_SHOWN = 8;

/** Lists the partitions that are moving between workers. */
export function movingCard({ status, now }: ClusterViewState): TreeElement {
  const { moving } = status;
  const more = moving.length - MOVES_SHOWN;
  return card(
    "Moving",
    {},
    moving.length === 0
      ? h("p", { class: "quiet" }, "No partitions are moving.")
      : h(
          "ul",
          { class: "moves" },
          moving
            .slice(0, MOVES_SHOWN)
            .map(({ partition, worker, since }) =>
              h(
                "li",
                { key: `${partition}→${worker}` },
                h("span", {}, `Partition ${partition} to ${worker}`),
                h("span", { class: "quiet" }, duration(Math.max(0, now - since))),
              ),
            ),
          more > 0 &&
            h("li", { key: "more", class: "quiet" }, `and ${count(more, "more", "more")}`),
        ),
  );
}

/** Lists the cluster's events, newest first. */
export function eventsCard({ status }: ClusterViewState): TreeElement {
  const events = status.events.toReversed();
  return card(
    "Events",
    {},
    events.length === 0
      ? h("p", { class: "quiet" }, "No events yet.")
      : h(
          "ol",
          { class: "events", tabindex: "0", "aria-label": "Events, newest first" },
          keysOf(events).map(([event, key]) =>
            h(
              "li",
              { key, class: `event event-${toneOf(event)}` },
              h("time", { datetime: new Date(event.at).toISOString() }, clockTime(event.at)),
              h("span", {}, event.message),
            ),
          ),
        ),
  );
}

/** Gives each event a unique, stable key, even if two have the same time and message. */
function keysOf(events: readonly ClusterEvent[]): [ClusterEvent, string][] {
  const seen = new Map<string, number>();
  const oldestFirst = events.toReversed().map((event): [ClusterEvent, string] => {
    const name = `${event.at} ${event.type} ${event.message}`;
    const times = (seen.get(name) ?? 0) + 1;
    seen.set(name, times);
    return [event, `${name} ${times}`];
  });
  return oldestFirst.toReversed();
}

const EVENT_TONES: Readonly<Record<string, "bad" | "warn" | "ok">> = {
  worker_down: "bad",
  lost: "bad",
  worker_stopping: "warn",
  worker_draining: "warn",
  worker_slow: "warn",
  takeover: "warn",
  worker_joined: "ok",
  worker_back: "ok",
  worker_undrained: "ok",
  worker_fast: "ok",
  placed: "ok",
  opened: "ok",
  replaced: "ok",
  found: "ok",
};

function toneOf({ type }: ClusterEvent): string {
  return EVENT_TONES[type] ?? "quiet";
}
