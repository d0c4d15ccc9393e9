/**
 * A client that watches all keys. It moves between nodes and resumes from its last event. Every
 * write that it receives must already be committed. Outside announced gaps it must receive writes
 * one at a time, and its state must be one that the store had. At the end, its state must equal the
 * store's.
 */

import { KvError } from "#base/errors.ts";
import type { Random } from "#base/random.ts";
import type { Watch, WatchEvent } from "#core/contracts/requests/watch.ts";
import { parseMetadata } from "#core/entries/collections/metadata.ts";
import { type ReadEntry, readChange } from "#core/entries/formats/reading.ts";
import { compareVersions, formatVersion } from "#core/entries/formats/version.ts";
import { createStream } from "#playground/simulation/draw.ts";
import type { SimulatedProcess } from "#playground/simulation/group-machine.ts";
import { liveOf } from "../../support/checks/live-entries.ts";
import { collectionKeysOf } from "../collections/workload.ts";
import { pick, untilNextMs } from "../draw.ts";
import { LEDGER } from "../forwarded/clients.ts";
import type { World } from "../world/world.ts";
import type { RequestLog } from "./request-log.ts";
import { PAIR } from "./requests.ts";
import { MIXED, SUM } from "./workload.ts";

const COLLECTION_KEYS = collectionKeysOf({ losesWrites: true });

/** How often per second it moves to another node. */
const MOVES_PER_SECOND = 1;
/** The minimum delay before it tries another node. */
const RETRY_MS = 50;
/** It must catch up within this time after the last write. */
const CAUGHT_UP_MS = 20_000;

export class Watcher {
  readonly #world: World;
  readonly #log: RequestLog;
  readonly #random: Random;
  /** The state built from the events received so far. */
  readonly #known = new Map<string, ReadEntry>();
  #token: string | undefined;
  /** Only events change this: moving to another node does not, so resuming must be announced. */
  #caughtUp = false;
  #watch: Watch | undefined;
  #moves = 0;

  constructor(world: World, log: RequestLog) {
    this.#world = world;
    this.#log = log;
    this.#random = createStream(world.parameters.seed, "watcher");
  }

  /** Starts watching, or resumes on another node. */
  start(): void {
    const { processes, clock } = this.#world;
    this.#watch = undefined;
    this.#moves += 1;
    if (processes.length === 0) {
      clock.after(RETRY_MS, () => this.start());
      return;
    }
    const process = pick(this.#random, processes);
    const stayMs = untilNextMs(this.#random, MOVES_PER_SECOND);
    const move = this.#moves;
    // A paused process may run this after the watcher has already moved on.
    process.gate.run(() => move === this.#moves && this.#watchAt(process));
    clock.after(Math.max(RETRY_MS, stayMs), () => {
      const watch = this.#watch;
      this.start();
      process.gate.run(() => watch?.close());
    });
  }

  /** After the last write, checks that the watcher's state converges to the leader's. */
  conclude(): void {
    let difference = "there is no leader";
    const isEqual = this.#world.pollUntil(() => {
      const { leader } = this.#world;
      difference = leader === undefined ? difference : this.#differenceTo(leader);
      return difference === "";
    }, CAUGHT_UP_MS);
    if (!isEqual) {
      this.#world.broken("watch", `the watcher's state differs from the store's: ${difference}`);
    }
  }

  #watchAt(process: SimulatedProcess): void {
    try {
      const watch = process.service.watch({ prefix: "", after: this.#token, requireLeader: true });
      this.#watch = watch;
      this.#listen(watch, process).catch((error) =>
        this.#world.unexpectedError(process.name, error),
      );
    } catch (error) {
      if (!(error instanceof KvError)) {
        throw error;
      }
    }
  }

  async #listen(watch: Watch, { gate, name }: SimulatedProcess): Promise<void> {
    for (;;) {
      const events = await watch.next();
      if (events.length === 0 || watch !== this.#watch || !gate.alive) {
        return;
      }
      for (const event of events) {
        this.#handle(event, name);
      }
    }
  }

  #handle(event: WatchEvent, name: string): void {
    this.#token = event.token ?? this.#token;
    if (event.type === "changes") {
      this.#apply(event.entries);
    } else if (event.type === "reset") {
      this.#known.clear();
    } else {
      this.#caughtUp = event.type === "caught-up";
    }
    const fault = this.#caughtUp ? (unannouncedGap(event) ?? this.#impossibleState()) : undefined;
    if (fault !== undefined) {
      this.#world.broken("batch", `a caught-up watcher at ${name} ${fault}`, PAIR[0]);
    }
  }

  #apply(entries: readonly ReadEntry[]): void {
    for (const entry of entries) {
      const { key, value } = entry;
      if (value === undefined) {
        this.#known.delete(key);
      } else {
        this.#known.set(key, entry);
        this.#log.shown(key, value);
      }
    }
  }

  /** A batch writes the pair, MIXED and SUM under one version; plain writes change only MIXED. */
  #impossibleState(): string | undefined {
    const entries = [...PAIR, MIXED, SUM].map((key) => this.#known.get(key));
    const [one, other, mixed, sum] = entries;
    const isCurrent = (entry: ReadEntry | undefined) =>
      [one, sum].every((part) => !part || (entry && compareVersions(entry, part) >= 0));
    if (one?.value === other?.value && isCurrent(mixed) && (one === undefined || isCurrent(one))) {
      return undefined;
    }
    const held = entries.flatMap((entry) => (entry ? `${entry.key} ${formatVersion(entry)}` : []));
    return `holds part of a batch: ${held.join(", ")}`;
  }

  #differenceTo({ service, node }: SimulatedProcess): string {
    const textOf = ({ type, value }: ReadEntry) => `${type ?? "JSON"} ${value}`;
    const nowMs = node.group.reads.clockMs();
    const current = new Map(
      liveOf(service.entries()).map((each) => {
        return [each.key, textOf(asReceived(each, this.#known.get(each.key), nowMs))];
      }),
    );
    const held = new Map([...this.#known].map(([key, each]) => [key, textOf(each)]));
    const keys = new Set([...current.keys(), ...held.keys()]);
    return [...keys]
      .filter((key) => current.get(key) !== held.get(key))
      .map((key) => {
        const [stored, known] = [current, held].map((each) => each.get(key)?.slice(0, 20));
        return `${key} is ${stored ?? "absent"}, but the watcher has ${known ?? "absent"}`;
      })
      .join(", ");
  }
}

/**
 * An event has the time that each field of a hash has left, and the store has its deadline. So all
 * times must differ by one past reading of the group clock, which the earliest field reveals.
 */
function asReceived(stored: ReadEntry, received: ReadEntry | undefined, nowMs: number): ReadEntry {
  const [deadlineMs, leftMs] = [stored, received].map((each) =>
    each?.type === "hash" ? parseMetadata(each.value as string).earliestMs : undefined,
  );
  if (deadlineMs === undefined || leftMs === undefined) return stored;
  return readChange(stored, () => Math.min(nowMs, Math.max(0, deadlineMs - leftMs)));
}

/** Describes an event that may come only inside a gap. */
function unannouncedGap(event: WatchEvent): string | undefined {
  if (event.type === "reset") {
    return "received a reset without a catching-up event";
  }
  // A key whose TTL is renewed keeps its version, and only these are renewed in a batch.
  const entries = event.type === "changes" ? event.entries : [];
  const versioned = entries.filter(
    ({ key }) => !COLLECTION_KEYS.includes(key) && !key.startsWith(LEDGER),
  );
  const merged = new Set(versioned.map(formatVersion)).size > 1;
  return merged ? "received merged writes without a catching-up event" : undefined;
}
