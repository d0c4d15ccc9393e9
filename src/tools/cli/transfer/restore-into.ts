/** Writes the contents of a backup or an archive into a store that has no keys. */
import { CommandError, EXIT } from "#base/process/exit-code.ts";
import { kvnodeAtNode } from "#base/text/terms.ts";
import { count, printNote } from "../io/output.ts";
import { asFailure, IndeterminateError, isIndeterminate } from "../nodes/errors.ts";
import type { NodeClient } from "../nodes/node-client.ts";
import { requestAtLeader } from "../nodes/reach.ts";
import { refusal } from "../nodes/replies.ts";
import { type BulkOperation, BulkWriter } from "./bulk-writer.ts";
import { loadLibraries, type Sources } from "./libraries.ts";
import { OwnWrites } from "./own-writes.ts";
import { ConflictError, reportOtherWrites, restoreGuard } from "./restored-keys.ts";

export interface Restored {
  readonly libraries: Sources;
  /** `nowMs` is the node's Unix time, by which keys have expired. */
  operations(nowMs: number): Iterable<BulkOperation> | AsyncIterable<BulkOperation>;
  /** Whether no key repeats, except in the operations that continue a collection. */
  readonly distinct: boolean;
}

/** Resolves with the numbers of keys that it has written, and that other clients have changed. */
export async function restoreInto(client: NodeClient, restored: Restored) {
  const { libraries, distinct } = restored;
  await refuseUnlessEmpty(client);
  // Function libraries are loaded first, so that a store that refuses one still has no keys.
  for (const [name, { message, exitCode }] of await loadLibraries(client, libraries)) {
    const problem = `No key was restored, because the function library ${name} was not loaded.`;
    throw new CommandError(`${problem} ${message}`, exitCode);
  }
  const writer = await BulkWriter.at(client, { distinct });
  using own = new OwnWrites(() => writer.nowMs);
  writer.guard = restoreGuard(own);
  await writeAll(writer, restored);
  const changed = await reportOtherWrites(client, own, libraries).catch((error: unknown) => {
    const problem = "The restored keys were not checked for later writes of other clients.";
    printNote(`${problem} ${asFailure(error).message}`);
  });
  return { written: writer.written, changedByOthers: changed || undefined };
}

export async function refuseUnlessEmpty(client: NodeClient): Promise<void> {
  const request = { method: "POST", path: "/restore", isLong: true } as const;
  const reply = await requestAtLeader(client, request).catch((error: unknown) => {
    // This POST writes nothing, so an indeterminate outcome is reported as a plain failure.
    if (!isIndeterminate(error)) throw error;
    throw new CommandError(
      `${client.url} did not respond, and nothing was restored: check ${kvnodeAtNode("status")}.`,
      EXIT.unreachable,
    );
  });
  if (!reply.ok) throw refusal(reply);
}

async function writeAll(writer: BulkWriter, { operations, distinct }: Restored): Promise<void> {
  try {
    for await (const operation of operations(writer.nowMs)) {
      // The batches of a distinct writer may overtake each other.
      if (distinct && operation.continues) await writer.end();
      await writer.add(operation);
    }
    await writer.end();
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    await writer.drain();
    if (error instanceof ConflictError) {
      throw new CommandError(
        `${error.message} The restore is incomplete: stop the clients, back up this store if you ` +
          "need their writes, and start again with an empty one.",
      );
    }
    if (writer.written === 0 && error.exitCode !== EXIT.indeterminate) throw error;
    // Advice for a single write does not apply.
    const cause = error instanceof IndeterminateError ? `${error.problem}.` : error.message;
    throw new CommandError(
      `${cause} The restore stopped after ${count(writer.written, "entry", "entries")}: ` +
        "start again with an empty store.",
      error.exitCode,
    );
  }
}
