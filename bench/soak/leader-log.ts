/** Parses the output of the probe and the garbage collector's log from the leader's stderr. */

export const COLLECTIONS = ["eden", "full"] as const;
/** An eden collection covers only young objects. */
export type CollectionKind = (typeof COLLECTIONS)[number];

/** The time between two ticks of the probe: one or more turns of the event loop. */
export interface Turn {
  /** Unix time. */
  readonly endedAtMs: number;
  readonly ms: number;
  readonly cpuMs: number;
  /** How long the garbage collector paused the thread. */
  readonly pausedMs: number;
  readonly collection: CollectionKind | undefined;
  /** The profiler's most frequent stack; undefined for short turns. */
  readonly sampled: string | undefined;
}

export interface Collection {
  readonly endedAtMs: number;
  readonly kind: CollectionKind;
  /** The sum of the collection's pauses, and the longest one. */
  readonly pausedMs: number;
  readonly pausedMsMost: number;
}

export interface LeaderLog {
  readonly turns: readonly Turn[];
  readonly collections: readonly Collection[];
}

const TICK = /^@([\d.]+) ([\d.]+) ([\d.]+)$|^#(.+)$/;
const COLLECTION = /=> (Eden|Full)Collection|\bp=([\d.]+)ms|cycle [\d.]+ms (END)/;
const TOKEN = new RegExp(`${TICK.source}|${COLLECTION.source}`, "gm");

const NOTHING: Omit<Turn, "endedAtMs" | "ms" | "cpuMs"> = {
  pausedMs: 0,
  collection: undefined,
  sampled: undefined,
};

/** Skips unknown lines. */
export function readLeaderLog(text: string): LeaderLog {
  const turns: Turn[] = [];
  const collections: Collection[] = [];
  let kind: CollectionKind | undefined;
  let pauses: number[] = [];
  let ended: Omit<Collection, "endedAtMs">[] = [];
  let turn = NOTHING;
  for (const [, at, gap, processor, sampled, started, pause, end] of text.matchAll(TOKEN)) {
    if (at !== undefined) {
      const endedAtMs = Number(at);
      turns.push({ endedAtMs, ms: Number(gap), cpuMs: Number(processor), ...turn });
      collections.push(...ended.map((each) => ({ ...each, endedAtMs })));
      turn = NOTHING;
      ended = [];
    } else if (sampled !== undefined) {
      turn = { ...turn, sampled };
    } else if (started !== undefined) {
      kind = started === "Eden" ? "eden" : "full";
      pauses = [];
    } else if (pause !== undefined) {
      const ms = Number(pause);
      pauses.push(ms);
      const collection = kind ?? turn.collection;
      turn = { ...turn, pausedMs: turn.pausedMs + ms, collection };
    } else if (end !== undefined && kind !== undefined) {
      const pausedMs = pauses.reduce((sum, each) => sum + each, 0);
      ended.push({ kind, pausedMs, pausedMsMost: Math.max(0, ...pauses) });
      kind = undefined;
    }
  }
  return { turns, collections };
}

export type Cause = "garbage" | "waiting" | "work";

/** What took most of the turn: garbage collection, waiting for a CPU, or the node's own work. */
export function causeOf({ ms, pausedMs, cpuMs }: Turn): Cause {
  if (pausedMs >= ms / 2) return "garbage";
  return cpuMs < ms / 2 ? "waiting" : "work";
}

export function describeCause(turn: Turn): string {
  const { cpuMs, pausedMs, collection, sampled } = turn;
  const ms = (value: number) => `${value.toFixed(1)} ms`;
  const where = sampled === undefined ? "" : `; ${sampled}`;
  switch (causeOf(turn)) {
    case "garbage":
      return `garbage collection (${collection}, paused for ${ms(pausedMs)})`;
    case "waiting":
      return `waiting for a CPU (ran for ${ms(cpuMs)}${where})`;
    case "work":
      return `own work (${ms(cpuMs)} of CPU time${where})`;
  }
}
