/** Writes the contents of a backup or an archive into a store that has no keys. */
import { setImmediate } from "node:timers/promises";
import { CommandError, EXIT } from "#base/process/exit-code.ts";
import { kvnodeAtNode } from "#base/text/terms.ts";
import { count, Progress, printNote } from "../io/output.ts";
import { explainTemporary } from "../io/temporary-files.ts";
import { asFailure, IndeterminateError, isIndeterminate } from "../nodes/errors.ts";
import type { NodeClient } from "../nodes/node-client.ts";
import { requestAtLeader } from "../nodes/reach.ts";
import { refusal } from "../nodes/replies.ts";
import type { Times } from "./backup-format.ts";
import { BulkWriter } from "./bulk-writer.ts";
import { operationsOf } from "./key-operations.ts";
import { loadLibraries, type Sources } from "./libraries.ts";
import { OwnWrites } from "./own-writes.ts";
import { ConflictError, reportOtherWrites, restoreGuard } from "./restored-keys.ts";
import type { SortedBackup } from "./sorted-backup.ts";

/** What a backup or an archive holds, once it has been read and checked. */
export interface Restored {
  readonly state: SortedBackup;
  readonly libraries: Sources;
  readonly times: Times;
}

/**
 * Resolves with the numbers of keys that it has written, that it has left out because they have
 * expired, and that other clients have changed.
 */
export async function restoreInto(client: NodeClient, restored: Restored) {
  const { state, libraries } = restored;
  await refuseUnlessEmpty(client);
  const writer = await BulkWriter.at(client, { distinct: true });
  using own = new OwnWrites(() => writer.nowMs);
  try {
    // From here on, a full TMPDIR can't stop the restore.
    state.reserve();
    own.reserve(state.countKeys());
  } catch (error) {
    throw explainTemporary(error);
  }
  // Function libraries are loaded first, so that a store that refuses one still has no keys.
  for (const [name, { message, exitCode }] of await loadLibraries(client, libraries)) {
    const problem = `No key was restored, because the function library ${name} was not loaded.`;
    throw new CommandError(`${problem} ${message}`, exitCode);
  }
  writer.guard = restoreGuard(own);
  const expired = await writeKeys(writer, restored).catch(async (error: unknown) => {
    await writer.drain();
    throw explainStop(explainTemporary(error), writer.written);
  });
  const changed = await reportOtherWrites(client, own, libraries).catch((error: unknown) => {
    const problem = "The restored keys were not checked for later writes of other clients.";
    printNote(`${problem} ${asFailure(error).message}`);
  });
  return { written: writer.written, expired, changedByOthers: changed || undefined };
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

/** Resolves with the number of keys that have expired. */
async function writeKeys(writer: BulkWriter, restored: Restored): Promise<number> {
  const { nowMs } = writer;
  const progress = new Progress(restored.state.countKeys());
  let [done, expired] = [0, 0];
  try {
    for (const entry of restored.state.unsortedEntries()) {
      let isGone = (entry.value ?? entry.collection) !== undefined;
      for (const operation of operationsOf(restored, entry, nowMs)) {
        isGone = false;
        // Batches may overtake each other, but the chunks of a collection must not.
        if (operation.continues) await writer.end();
        await writer.add(operation);
      }
      if (isGone) expired += 1;
      if (++done % 1_000 !== 0) continue;
      progress.show(done, " keys restored");
      // A long run of expired keys would otherwise let the batches in flight time out.
      await setImmediate();
    }
    await writer.end();
  } finally {
    progress.clear();
  }
  return expired;
}

/** Adds to an error what has become of the store. */
function explainStop(error: unknown, written: number): unknown {
  if (!(error instanceof CommandError)) return error;
  if (error instanceof ConflictError) {
    return new CommandError(
      `${error.message} The restore is incomplete: stop the clients, back up this store if you ` +
        "need their writes, and start again with an empty one.",
    );
  }
  if (written === 0 && error.exitCode !== EXIT.indeterminate) return error;
  // Advice for a single write does not apply.
  const cause = error instanceof IndeterminateError ? `${error.problem}.` : error.message;
  return new CommandError(
    `${cause} The restore stopped after ${count(written, "entry", "entries")}: ` +
      "start again with an empty store.",
    error.exitCode,
  );
}
