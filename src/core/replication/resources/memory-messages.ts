/** What a node tells clients and operators about its memory limit. All sizes are process bytes. */
import { type KvError, refusal } from "#base/errors.ts";
import { memorySize, moreMemory, named } from "#base/text/terms.ts";
import type { EvictionPolicy } from "../../contracts/api/memory.ts";
import type { EvictionScope } from "../../entries/keys/databases.ts";

interface State {
  readonly limitBytes: number;
  readonly usedBytes: number;
  readonly eviction: EvictionPolicy;
  readonly evictionDatabases: readonly number[] | undefined;
  readonly scope: EvictionScope;
}

/** `node` is the full node: the follower if `follower` is given, and otherwise this one. */
export function outOfMemory(own: State, node: string, follower?: { limitBytes: number }): KvError {
  const { limitBytes } = follower ?? own;
  const who = follower === undefined ? node : `${node}, which the write quorum needs,`;
  const why = own.eviction === "none" ? "" : ` and too few ${evictableKeys(own)} can be evicted`;
  const limit = `${named("MAX_MEMORY")} of ${memorySize(limitBytes)}`;
  const message = `The node ${who} has reached its ${limit}${why}; delete keys or ${moreMemory()}.`;
  return refusal("out_of_memory", message, { node, limitBytes });
}

export function whyFull(own: State): string {
  const effect =
    own.eviction === "none"
      ? "writes that add data are refused"
      : `writes that add data evict ${evictableKeys(own)}, and are refused if there are too few`;
  return (
    `This node needs ${memorySize(own.usedBytes)} for its data and ${named("MAX_MEMORY")} is ` +
    `${memorySize(own.limitBytes)}, so ${effect}; delete keys or ${moreMemory()}.`
  );
}

export function limitsDiffer(own: State, node: string, limitBytes: number): string {
  return (
    `${named("MAX_MEMORY")} is ${memorySize(limitBytes)} on ${node} but ` +
    `${memorySize(own.limitBytes)} on this node, so one of them may not fit the data; use ` +
    "the same value on all nodes."
  );
}

function evictableKeys({ evictionDatabases, scope }: State): string {
  const where = evictionDatabases === undefined ? "" : ` in ${named("EVICTION_DATABASES")}`;
  return `keys${scope.needsTtl ? " with a TTL" : ""}${where}`;
}
