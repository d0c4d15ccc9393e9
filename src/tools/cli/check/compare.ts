/**
 * Compares the replicas of a group or partition: first by digest and then, if the digests still
 * differ when the wait is over, key by key.
 */

import { inDatabase } from "#base/keyspace/databases.ts";
import { CommandError, EXIT } from "#base/process/exit-code.ts";
import type { KeysDigest } from "#core/contracts/interfaces/service.ts";
import type { Reply } from "../../client/exchange.ts";
import { pathWith } from "../../client/keys.ts";
import { colors, count, Progress, printable, printLine, showKey } from "../io/output.ts";
import { asFailure } from "../nodes/errors.ts";
import type { NodeClient } from "../nodes/node-client.ts";
import { refusal } from "../nodes/replies.ts";
import { pollUntil } from "../nodes/retry.ts";
import { compareDumps, type Differences, type DumpPart, partsOf } from "./dumps.ts";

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
  /** The databases besides 0 in which the replica has keys. */
  readonly otherDatabases?: readonly number[];
  readonly problem?: string | undefined;
  /** Set if the digest request got no response. */
  readonly isSilent?: true;
  /** The node responds, but is loading its data or has too many requests. */
  readonly isBusy?: boolean | undefined;
  /** The replica's successive digests. Its node streams a new one as writes change it. */
  readonly states?: States | undefined;
}

interface States {
  /** Each digest reported so far, with its number of keys. Grows until `request` is aborted. */
  readonly seen: Map<string, number>;
  readonly request: AbortController;
}

const KEYS_SHOWN = 10;

/** Requests the digests of nodes or partitions, and shows the progress of the slowest. */
export class Digests {
  readonly #progress = new Progress();
  readonly #running = new Map<string, number>();

  async fetch(node: string, client: NodeClient | undefined, partition?: number): Promise<Replica> {
    const name = partition === undefined ? node : `partition ${partition} at ${node}`;
    const onProgress = (percent: number) => {
      const [slowest] = [...this.#running.set(name, percent)].sort(([, a], [, b]) => a - b);
      this.#progress.showText(`Computing the digest of ${slowest?.join(": ")} %`);
    };
    const states: States = { seen: new Map(), request: new AbortController() };
    const reply = client && (await firstDigest(client, states, { partition, onProgress }));
    this.#running.delete(name);
    this.#progress.clear();
    if (reply instanceof CommandError)
      return { client, partition, problem: reply.message, isSilent: true };
    if (reply?.ok === false) {
      const isBusy = reply.body.loading === true || reply.body.error === "overloaded";
      return { client, partition, problem: refusal(reply).message, isBusy };
    }
    const { keys, digest, otherDatabases = [] } = (reply?.body ?? {}) as unknown as KeysDigest;
    if (typeof digest !== "string") {
      return { client, partition, problem: `${node} did not return a digest.` };
    }
    return { client, partition, keys, digest, otherDatabases, states };
  }
}

/**
 * Returns the replica's first digest, and keeps adding later digests to `seen`. It requests the
 * stream of digests from the start, because a second request would make the node read all its data
 * again.
 */
function firstDigest(
  client: NodeClient,
  { seen, request: { signal } }: States,
  { partition, onProgress }: Pick<Replica, "partition"> & { onProgress(percent: number): void },
): Promise<Reply | CommandError> {
  const first = Promise.withResolvers<Reply>();
  const onLine = (text: string) => {
    const body = JSON.parse(text);
    if (body.digest === undefined) return;
    seen.set(body.digest, body.keys);
    first.resolve({ status: 200, ok: true, text, body });
  };
  const path = pathWith("/digest", { partition, follow: true });
  const reply = client.request({ path, isLong: true, onProgress, onLine, signal });
  return Promise.race([first.promise, reply.catch(asFailure)]);
}

/** What a table shows for a replica without a digest. */
export function showAbsence({ isBusy }: Replica): string {
  return isBusy ? colors.yellow("busy") : colors.red("unreachable");
}

/**
 * Returns the error for a check in which some digests are missing and all the others are equal.
 * `noun` is `nodes` or `replicas`. `advice` is appended to the clause about the unreachable nodes.
 */
export function incomplete<R extends Replica>(
  all: readonly R[],
  { noun, nameOf, advice = "" }: { noun: string; nameOf: (one: R) => string; advice?: string },
): CommandError {
  const absent = all.filter(({ digest }) => digest === undefined);
  const clause = (isBusy: boolean, text: string) => {
    const names = new Set(absent.filter((one) => (one.isBusy ?? false) === isBusy).map(nameOf));
    return names.size === 0 ? [] : [`${[...names].sort().join(", ")} ${text}`];
  };
  const start =
    absent.length < all.length ? `The reachable ${noun} are equal, but` : "Nothing was compared:";
  const clauses = [
    ...clause(false, `can't be reached${advice}`),
    ...clause(true, "can't return a digest yet (loading or overloaded): use a longer --wait"),
  ];
  return new CommandError(`${start} ${clauses.join(", and ")}.`, EXIT.unreachable);
}

/** Whether all replicas that responded have the same digest. */
export function areEqual(replicas: readonly Replica[]): boolean {
  const answered = replicas.filter(({ digest }) => digest !== undefined);
  return answered.every(({ digest }) => digest === answered[0]?.digest);
}

/**
 * Repeats a comparison for up to `waitMs`. If the first one finds a difference, the wait begins
 * only after it, because reading a large store may take longer than the whole wait.
 */
export async function compareUntil<T>(
  waitMs: number,
  compare: () => Promise<T>,
  verdicts: { isDone(seen: T): boolean; differs(seen: T): boolean },
): Promise<T> {
  const startMs = performance.now();
  const first = await pollUntil(waitMs, compare, () => true);
  const leftMs = verdicts.differs(first) ? waitMs : startMs + waitMs - performance.now();
  return verdicts.isDone(first) || leftMs <= 0
    ? first
    : pollUntil(leftMs, compare, verdicts.isDone);
}

/** Compares `reference` key by key with each of `others` that has a different digest. */
export async function findDifferences<R extends Replica>(
  reference: R | undefined,
  others: readonly R[],
  progress = new Progress(),
): Promise<ReadonlyMap<R, Differences>> {
  const found = new Map<R, Differences>();
  if (reference === undefined) return found;
  for (const replica of others.filter(({ digest }) => digest !== reference.digest)) {
    let read = 0;
    const onRead = (keys: number) => {
      read += keys;
      const of = reference.partition === undefined ? "" : ` of partition ${reference.partition}`;
      progress.showText(
        `The digests${of} differ. Compared ${read} of ${count(reference.keys ?? 0, "key")}.`,
      );
    };
    const compared = compareDumps(dumpOf(reference, onRead), dumpOf(replica));
    found.set(replica, await compared.finally(() => progress.clear()));
  }
  return found;
}

/**
 * Yields the replica's keys from all databases. Keys outside database 0 get a suffix, as in
 * `user/7 (db 3)`.
 */
async function* dumpOf(
  { client, partition, otherDatabases = [] }: Replica,
  onRead?: (keys: number) => void,
): AsyncGenerator<DumpPart> {
  if (client === undefined) return;
  try {
    for (const database of [0, ...otherDatabases]) {
      const path = inDatabase(pathWith("/dump", { partition }), database);
      for await (const part of partsOf(client.download(path))) {
        onRead?.(part.length);
        yield database === 0 ? part : part.map(([key, one]) => [`${key} (db ${database})`, one]);
      }
    }
  } catch (error) {
    const { message, exitCode } =
      error instanceof SyntaxError
        ? new CommandError("Its response is incomplete.", EXIT.unreachable)
        : asFailure(error);
    throw new CommandError(
      `The digests differ, but the keys of ${client.url} can't be compared. ${message}`,
      exitCode,
    );
  }
}

/** Formats the totals of missing, extra and stale keys as table cells. */
export function showCounts(differences: readonly Differences[]): string[] {
  return (["missing", "extra", "stale"] as const).map((kind) => {
    const sum = differences.reduce((total, each) => total + each[kind].length, 0);
    return sum === 0 ? "0" : colors.red(String(sum));
  });
}

/** Prints one line for each kind of difference. `separator` comes between the name and the kind. */
export function printDifferences(name: string, separator: string, differences: Differences): void {
  const { missing, extra, stale } = differences;
  const whose = name + separator;
  const staleKeys = stale.map(
    ({ key, expected, found }) =>
      `${showKey(key)} (has version ${found.version}, should have ${expected.version})`,
  );
  printKeys(`${whose}missing`, missing.map(showKey));
  printKeys(`${whose}extra`, extra.map(showKey));
  printKeys(`${whose}stale`, staleKeys);
  if (countDifferences(differences) > 0) return;
  printLine(
    `${name}: the keys converged during the comparison, or differ only in their epochs, ` +
      "in the members of collections or in function libraries.",
  );
}

function printKeys(what: string, keys: readonly string[]): void {
  if (keys.length === 0) return;
  const more = keys.length > KEYS_SHOWN ? `, and ${keys.length - KEYS_SHOWN} more (--json)` : "";
  printLine(printable(`${what}: ${keys.slice(0, KEYS_SHOWN).join(", ")}${more}`));
}
