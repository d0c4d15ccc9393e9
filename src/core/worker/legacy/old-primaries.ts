/** Checks that every primary can pause its writes, which a consistent backup requires. */

import { maxOf } from "#base/arrays.ts";
import { refusal } from "#base/errors.ts";
import { list } from "#base/words.ts";
import { FIRST_BACKUP_FORMAT } from "../../contracts/backup.ts";
import type { ForwardPort } from "../../contracts/forward-port.ts";

/**
 * Resolves to the backup format that their data needs. Throws `upgrade_first`, naming the workers
 * whose kvnode is too old to pause writes.
 */
export async function probePrimaries(
  primaries: readonly string[],
  forward: Pick<ForwardPort, "hold">,
  id: string,
): Promise<number> {
  // Releasing a hold that does not exist is a harmless probe.
  const answers = await Promise.all(
    primaries.map(async (to) => [to, await forward.hold(to, { id, does: "release" })] as const),
  );
  const old = answers.flatMap(([to, sent]) =>
    sent.kind === "error" && sent.error.code === "upgrade_first" ? [to] : [],
  );
  if (old.length === 0) {
    const formats = answers.map(([, sent]) => (sent.kind === "answer" && sent.answer.format) || 0);
    return maxOf(formats, FIRST_BACKUP_FORMAT);
  }
  const [run, them] = old.length === 1 ? ["runs", "it"] : ["run", "them"];
  const why = `${run} an older kvnode, which can't take part in a backup`;
  throw refusal("upgrade_first", `${list(old)} ${why}: upgrade ${them} first.`, { nodes: old });
}
