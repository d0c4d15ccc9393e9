/**
 * Compares the replicas of a group or partition for `kvnode check`: first by digest and then, if
 * the digests still differ when the wait is over, key by key.
 */
import type { KeysDigest } from "../api/service.ts";
import { inDatabase } from "../base/databases.ts";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { compareDumps, type Differences, type Dump } from "./compare-dumps.ts";
import type { NodeClient } from "./node-client.ts";
import { colors, printable, printLine, showKey } from "./output.ts";

/** A replica with its digest, or with the reason why the digest is missing. */
export interface Replica {
  /** Undefined if the node is unreachable. */
  readonly client: NodeClient | undefined;
  /** Undefined to compare all keys of the node. */
  readonly partition: number | undefined;
  readonly keys: number | undefined;
  readonly digest: string | undefined;
  /** The databases besides 0 in which it has keys. */
  readonly otherDatabases?: readonly number[];
  readonly problem: string | undefined;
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
  const fields = { client, partition };
  try {
    const answer = await client?.get(`/digest${queryOf(partition)}`);
    const { keys, digest, otherDatabases = [] } = (answer ?? {}) as Partial<KeysDigest>;
    if (typeof digest !== "string")
      throw new CommandError(`${node} did not return a digest.`, EXIT.no);
    return { ...fields, keys: Number(keys), digest, otherDatabases, problem: undefined };
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return { ...fields, keys: undefined, digest: undefined, problem: error.message };
  }
}

/** Whether all replicas that responded have the same digest. */
export function areEqual(replicas: readonly Replica[]): boolean {
  const answered = replicas.filter(({ digest }) => digest !== undefined);
  return answered.every(({ digest }) => digest === answered[0]?.digest);
}

/** Returns how each of `others` differs from `reference`. */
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
    (await patient?.get(inDatabase(`/dump${queryOf(partition)}`, database))) ?? {};
  const dump: Record<string, unknown> = await read(0);
  for (const database of otherDatabases) {
    for (const [key, value] of Object.entries(await read(database))) {
      dump[`${key} (db ${database})`] = value;
    }
  }
  return dump as Dump;
}

function queryOf(partition: number | undefined): string {
  return partition === undefined ? "" : `?partition=${partition}`;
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
