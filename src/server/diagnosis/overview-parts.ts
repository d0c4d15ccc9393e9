/** What the overviews of a group and of a partitioned cluster have in common. */
import type { Note, OverviewNode } from "#core/contracts/api/overview.ts";
import type { StatusAnswer } from "#core/contracts/api/status.ts";

/** The figures that members and workers both report. Earlier releases lack most. */
export function figuresOf(
  status: Pick<StatusAnswer, "keys" | "memory" | "traffic"> | undefined,
): Pick<OverviewNode, "keys" | "memory" | "evictedKeys" | "traffic"> {
  const { keys = null, memory, traffic = null } = status ?? {};
  const used = memory && { usedBytes: memory.usedBytes, limitBytes: memory.limitBytes };
  return { keys, memory: used ?? null, evictedKeys: memory?.evictedKeys ?? null, traffic };
}

/** Drops the label that sets a warning apart in a terminal. */
export function plainNote({ message, commands }: Note): Note {
  const text = message.replace(/^warning: /, "");
  return { message: text.charAt(0).toUpperCase() + text.slice(1), commands };
}
