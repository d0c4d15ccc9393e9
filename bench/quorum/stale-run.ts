/**
 * Measures stale reads: write a key, wait a random time after the acknowledgement, read the key at
 * a random follower, and check whether its version is older than the acknowledged one.
 *
 * The exact moment of the follower's lookup is unknown, so the midpoint of the read's round trip
 * stands in for it.
 */
import { randomBelow } from "#base/random.ts";
import { compareVersions, type Version } from "#core/entries/formats/version.ts";
import { Client } from "../load/client.ts";
import { openAll, startSweep } from "../load/load.ts";
import { toRequest } from "../load/request.ts";
import type { StaleRead } from "./results.ts";
import { staleHorizonMs } from "./stale-share.ts";
import type { RunOptions } from "./write-run.ts";

const CLIENT = { timeoutMs: 5_000, keepBodies: true };
const NEVER_WOKEN = new Int32Array(new SharedArrayBuffer(4));
/** Waits are horizon × u^EARLY, which favors short waits, where the share changes fastest. */
const EARLY = 2;

export interface StaleRunOptions extends RunOptions {
  readonly followers: readonly string[];
  readonly quorum: number;
  readonly reads: number;
  /** No read is started after this time. */
  readonly seconds: number;
  readonly maxDelayMs: number;
}

/** Takes the samples, omitting those whose write or read failed. */
export async function runStaleReads(options: StaleRunOptions): Promise<StaleRead[]> {
  const client = (address: string) => new Client(address, CLIENT);
  const writer = client(options.leader);
  const readers = options.followers.map(client);
  const clients = [writer, ...readers];
  await openAll(clients);
  const found: StaleRead[] = [];
  let round = 0;
  const endsAt = performance.now() + options.seconds * 1000;
  const sweep = startSweep(clients, () => options.onProgress(round));
  try {
    for (; round < options.reads && !options.signal.aborted; round++) {
      const reader = readers[randomBelow(options.random, readers.length)];
      if (reader === undefined) break;
      const read = await readOnce({ writer, reader, round }, options);
      if (read !== undefined) found.push(read);
      if (performance.now() >= endsAt) break;
    }
  } finally {
    sweep.stop();
    for (const each of clients) each.close();
  }
  options.onProgress(round);
  return found;
}

async function readOnce(
  parties: { writer: Client; reader: Client; round: number },
  options: StaleRunOptions,
): Promise<StaleRead | undefined> {
  const { writer, reader, round } = parties;
  const { random } = options;
  const path = `/kv/key-${randomBelow(random, options.keys)}`;
  const waitMs = staleHorizonMs(options) * random.next() ** EARLY;
  const get = toRequest({ method: "GET", path: `${path}?level=local`, host: reader.host });
  const json = `{"value":"stale-${round}"}`;
  const write = await writer.send(toRequest({ method: "PUT", path, host: writer.host, json }));
  if (write.status !== 200) return undefined;
  sleepUntil(write.atMs + waitMs);
  const sentAt = performance.now();
  const read = await reader.send(get);
  if (read.status !== 200 && read.status !== 404) return undefined;
  const written = versionOf(write.body);
  const seen = versionOf(read.body);
  if (written === undefined) return undefined;
  return {
    quorum: options.quorum,
    sinceMs: (sentAt + read.atMs) / 2 - write.atMs,
    stale: seen === undefined || compareVersions(seen, written) < 0,
  };
}

/**
 * Blocks the thread until `at`, because event-loop timers have only millisecond resolution.
 * Spinning would be more precise, but it takes a core from the nodes and delays the followers.
 * Oversleeping is harmless, since the actual time is measured.
 */
function sleepUntil(at: number): void {
  for (;;) {
    const leftMs = at - performance.now();
    if (leftMs <= 0) return;
    Atomics.wait(NEVER_WOKEN, 0, 0, leftMs);
  }
}

function versionOf(body: string): Version | undefined {
  const { version } = JSON.parse(body) as { version?: unknown };
  const match = /^(\d+)\.(\d+)$/.exec(String(version));
  if (match === null) return undefined;
  return { epoch: Number(match[1]), sequence: Number(match[2]) };
}
