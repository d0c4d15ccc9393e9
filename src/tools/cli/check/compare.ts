/**
 * Compares the replicas of a group or partition: first by digest and then, if the digests still
 * differ when the wait is over, key by key.
 */

import { inDatabase } from "#base/databases.ts";
import { CommandError } from "#base/exit-code.ts";
import type { KeysDigest } from "#core/contracts/service.ts";
import { pathWith } from "../../client/keys.ts";
import { asFailure } from "../nodes/errors.ts";
import type { NodeClient } from "../nodes/node-client.ts";
import { colors, printable, printLine, showKey } from "../output.ts";

export interface DumpedValue {
  readonly value: unknown;
  readonly version: number;
}

/** A node's /dump response, which has every live key. */
export type Dump = Readonly<Record<string, DumpedValue>>;

export interface StaleKey {
  readonly key: string;
  readonly expected: DumpedValue;
  readonly found: DumpedValue;
}

export interface Differences {
  /** Keys that only the reference has. */
  readonly missing: readonly string[];
  /** Keys that only the other node has. */
  readonly extra: readonly string[];
  /** Keys that both have, with a different value or version. */
  readonly stale: readonly StaleKey[];
}

/** Returns how `other` differs from `reference`. Each list is sorted by key. */
export function compareDumps(reference: Dump, other: Dump): Differences {
  const missing: string[] = [];
  const stale: StaleKey[] = [];
  const textOf = ({ version, value }: DumpedValue) => JSON.stringify([version, value]);
  for (const [key, expected] of Object.entries(reference)) {
    const found = Object.hasOwn(other, key) ? other[key] : undefined;
    if (found === undefined) missing.push(key);
    else if (textOf(expected) !== textOf(found)) stale.push({ key, expected, found });
  }
  const extra = Object.keys(other).filter((key) => !Object.hasOwn(reference, key));
  return {
    missing: missing.sort(),
    extra: extra.sort(),
    stale: stale.sort((a, b) => (a.key < b.key ? -1 : 1)),
  };
}

export function countDifferences({ missing, extra, stale }: Differences): number {
  return missing.length + extra.length + stale.length;
}

/** A replica with its digest, or with the reason why the digest is missing. */
export interface Replica {
  /** Undefined if the node is unreachable. */
  readonly client: NodeClient | undefined;
  /** Undefined to compare all keys of the node. */
  readonly partition: number | undefined;
  readonly keys?: number;
  readonly digest?: string;
  /** The databases besides 0 in which it has keys. */
  readonly otherDatabases?: readonly number[];
  readonly problem?: string;
}

/** A dump gets this multiple of the normal timeout. */
const DUMP_FACTOR = 15;
const KEYS_SHOWN = 10;

/** Requests the digest of a node's keys, or of one partition. */
export async function fetchDigest(
  node: string,
  client: NodeClient | undefined,
  partition?: number,
): Promise<Replica> {
  const answer = await client?.get<KeysDigest>(pathWith("/digest", { partition })).catch(asFailure);
  if (answer instanceof CommandError) return { client, partition, problem: answer.message };
  if (typeof answer?.digest !== "string") {
    return { client, partition, problem: `${node} did not return a digest.` };
  }
  const { keys, digest, otherDatabases = [] } = answer;
  return { client, partition, keys, digest, otherDatabases };
}

/** Whether all replicas that responded have the same digest. */
export function areEqual(replicas: readonly Replica[]): boolean {
  const answered = replicas.filter(({ digest }) => digest !== undefined);
  return answered.every(({ digest }) => digest === answered[0]?.digest);
}

export async function findDifferences<R extends Replica>(
  reference: R,
  others: readonly R[],
): Promise<ReadonlyMap<R, Differences>> {
  const expected = await dumpOf(reference);
  const found = others.map(async (replica) => {
    return [replica, compareDumps(expected, await dumpOf(replica))] as const;
  });
  return new Map(await Promise.all(found));
}

/** A key outside database 0 is named like `user/7 (db 3)`. */
async function dumpOf({ client, partition, otherDatabases = [] }: Replica): Promise<Dump> {
  const patient = client?.within(client.timeoutMs * DUMP_FACTOR);
  const read = async (database: number) =>
    (await patient?.get(inDatabase(pathWith("/dump", { partition }), database))) ?? {};
  const dump: Record<string, unknown> = await read(0);
  for (const database of otherDatabases) {
    for (const [key, value] of Object.entries(await read(database))) {
      dump[`${key} (db ${database})`] = value;
    }
  }
  return dump as Dump;
}

/** Formats the totals of missing, extra and stale keys as table cells. */
export function showCounts(differences: readonly Differences[]): string[] {
  return (["missing", "extra", "stale"] as const).map((kind) => {
    const sum = differences.reduce((total, each) => total + each[kind].length, 0);
    return sum === 0 ? "0" : colors.red(String(sum));
  });
}

/** Prints one line for each kind of difference, prefixed with `whose`. */
export function printDifferences(whose: string, { missing, extra, stale }: Differences): void {
  const staleKeys = stale.map(
    ({ key, expected, found }) =>
      `${showKey(key)} (has version ${found.version}, should have ${expected.version})`,
  );
  printKeys(`${whose}missing`, missing.map(showKey));
  printKeys(`${whose}extra`, extra.map(showKey));
  printKeys(`${whose}stale`, staleKeys);
}

function printKeys(what: string, keys: readonly string[]): void {
  if (keys.length === 0) return;
  const more = keys.length > KEYS_SHOWN ? `, and ${keys.length - KEYS_SHOWN} more (--json)` : "";
  printLine(printable(`${what}: ${keys.slice(0, KEYS_SHOWN).join(", ")}${more}`));
}
