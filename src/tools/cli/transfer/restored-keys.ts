/** What a restore does about the writes of other clients; see ../import/DESIGN.md. */
import { bytesOfKey, exactKey } from "#base/encoding/binary-keys.ts";
import { CommandError } from "#base/process/exit-code.ts";
import type { DatabaseList, KeyInfo } from "#core/contracts/api/answers.ts";
import { count, Progress, printNote } from "../io/output.ts";
import { showKeyBytes } from "../io/quote.ts";
import { ignoreFailure } from "../nodes/errors.ts";
import { listPages, type NodeClient } from "../nodes/node-client.ts";
import { reachNode } from "../nodes/reach.ts";
import type { Conflict, Guard } from "./bulk-writer.ts";
import { changedLibraries, type Sources, showLibraries } from "./libraries.ts";
import type { OwnWrites } from "./own-writes.ts";

/** Another client has written a key that the restore was about to write. */
export class ConflictError extends CommandError {}

function show(db: number, key: string): string {
  const name = showKeyBytes(Buffer.from(bytesOfKey(key), "latin1"));
  return db === 0 ? name : `${name} in database ${db}`;
}

export function restoreGuard(own: OwnWrites): Guard {
  const onConflict = ({ db, key, isRemoved }: Conflict) => {
    const what = isRemoved ? "or an eviction has removed" : "has written";
    throw new ConflictError(`Another client ${what} ${show(db, key)}, which was left as it is.`);
  };
  return { own, onConflict };
}

/**
 * Reports the writes of other clients that did not get in the restore's way, and so have stayed.
 * Returns how many keys and libraries they concern.
 */
export async function reportOtherWrites(
  client: NodeClient,
  own: OwnWrites,
  libraries: Sources,
): Promise<number> {
  // A follower may lack the last writes, but it can be the only node that this machine reaches.
  const { role, leader } = await client.status();
  const reached = role === "follower" && leader ? reachNode(client, leader) : undefined;
  const node = (await reached?.catch(ignoreFailure))?.client ?? client;
  const progress = new Progress();
  let [read, written, intact] = [0, 0, 0];
  let example = "";
  let fromMs = own.nowMs();
  for (const { db } of (await node.get<DatabaseList>("/databases")).databases) {
    for await (const page of listPages(node, { limit: 1_000, values: false }, db)) {
      const items = page.body.items as KeyInfo[];
      const toMs = own.nowMs();
      for (const item of items) {
        const key = exactKey(item.key, item.keyBase64);
        if (own.isLasting(db, key)) intact += 1;
        const seen = { version: item.version, ttl: item.ttl, fromMs, toMs };
        if (!own.isForeign(db, key, item.version) && !own.hasOtherTtl(db, key, seen)) continue;
        written += 1;
        example ||= show(db, key);
      }
      fromMs = toMs;
      read += items.length;
      progress.showText(`Verified ${count(read, "key")} so far.`);
    }
  }
  progress.clear();
  const removed = Math.max(0, own.countLasting() - intact);
  if (written > 0) {
    const keys = `${count(written, "key")} during the restore, such as ${example}`;
    printNote(`Another client has written ${keys}; its writes were kept.`);
  }
  if (removed > 0) {
    printNote(`Another client or an eviction has removed ${count(removed, "restored key")}.`);
  }
  const changed = await changedLibraries(node, [...libraries.keys()], [libraries]);
  if (changed.length > 0) {
    printNote(`Another client has changed ${showLibraries(changed)}; its changes were kept.`);
  }
  return written + removed + changed.length;
}
