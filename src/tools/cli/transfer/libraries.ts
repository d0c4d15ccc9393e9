/** Reads and changes a store's libraries of Redis functions. */
import { hash } from "node:crypto";
import { type CommandError, EXIT, UsageError } from "#base/process/exit-code.ts";
import { parseObject } from "../../client/exchange.ts";
import { pathWith } from "../../client/keys.ts";
import { count } from "../io/output.ts";
import { asFailure, ignoreForbidden } from "../nodes/errors.ts";
import type { CommandRequest, NodeClient } from "../nodes/node-client.ts";
import { refusal } from "../nodes/replies.ts";
import { pollUntil } from "../nodes/retry.ts";

/** The source of each library, by its name. */
export type Sources = Map<string, Buffer>;

const PATH = "/functions";
const NAMES_SHOWN = 20;

/** Applies a backup's line that loads or deletes a library. A checksum catches a damaged one. */
export function applyLibraryLine(sources: Sources, line: string): void {
  const { library, base64 } = parseObject(line) ?? {};
  if (typeof base64 !== "string") sources.delete(String(library));
  else sources.set(String(library), Buffer.from(base64, "base64"));
}

/** Loads the libraries, replacing those of the same name. Returns the failures by name. */
export async function loadLibraries(client: NodeClient, sources: Sources) {
  const failures = new Map<string, CommandError>();
  // After a failure that is not specific to one library, the rest are not tried: each would fail
  // the same way, perhaps after a long wait.
  let general: CommandError | undefined;
  for (const [name, source] of sources) {
    const body = { base64: source.toString("base64") };
    const failure = general ?? (await change(client, { method: "POST", path: PATH, body }));
    if (failure !== undefined) failures.set(name, failure);
    if (failure?.exitCode !== EXIT.usage) general = failure;
  }
  return failures;
}

export function deleteLibrary(client: NodeClient, name: string) {
  return change(client, { method: "DELETE", path: pathWith(PATH, { name }) });
}

/**
 * Sends a change, and returns its failure, if any. It is safe to repeat, so it is retried during a
 * failover.
 */
function change(client: NodeClient, request: CommandRequest): Promise<CommandError | undefined> {
  const send = () => client.request({ ...request, isLong: true });
  return pollUntil(client.timeoutMs, send, ({ status }) => status !== 503 && status !== 504).then(
    (reply) => {
      // Return a UsageError, as for an invalid source, because this failure affects only one
      // library.
      if (reply.body.error === "too_large") return new UsageError(refusal(reply).message);
      return reply.ok ? undefined : refusal(reply);
    },
    asFailure,
  );
}

/** The checksums of a partition's libraries, by name. */
export async function libraryHashes(client: NodeClient, partition: number) {
  const reply = await client.request({ path: pathWith(PATH, { partition }), isLong: true });
  if (!reply.ok) throw refusal(reply);
  const listed = reply.body.libraries as { name: string; sha1: string }[];
  return new Map(listed.map(({ name, sha1 }) => [name, sha1]));
}

/**
 * Returns those of `names` that another client has loaded, replaced or deleted: the store's state
 * of such a library is in none of `expected`. Returns none if the store may not say.
 */
export async function changedLibraries(
  client: NodeClient,
  names: readonly string[],
  expected: readonly Sources[],
): Promise<string[]> {
  if (names.length === 0) return [];
  const hashes = await libraryHashes(client, 0).catch(ignoreForbidden);
  if (hashes === undefined) return [];
  const hashOf = (source: Buffer | undefined) => source && hash("sha1", source);
  return names.filter((name) => expected.every((it) => hashOf(it.get(name)) !== hashes.get(name)));
}

export function countLibraries(amount: number): string {
  return count(amount, "function library", "function libraries");
}

/** Such as `2 function libraries (jobs, shop)`. */
export function showLibraries(names: readonly string[]): string {
  const shown = names.toSorted().slice(0, NAMES_SHOWN).join(", ");
  return `${countLibraries(names.length)} (${shown}${names.length > NAMES_SHOWN ? ", …" : ""})`;
}
