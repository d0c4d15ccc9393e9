/**
 * The guarantees that the playground checks. A value that several writes could explain, such as an
 * absent key, gets the most favorable explanation, so a broken light is always a proof.
 */
import { compareVersions, type Version } from "../entries/version.ts";
import { checkLinearizable } from "../lab/linearizability/check.ts";
import type { ClientOperation, History } from "./history.ts";
import { describeValue } from "./phrasebook.ts";
import type { SteeredWorld } from "./steered-world.ts";

export const LIGHTS = {
  kept: ["Acknowledged writes are kept", "A write that got an OK is never lost."],
  ownWrites: ["Read your writes", "A client sees its own writes."],
  monotonic: ["Monotonic reads", "A client never sees an older value than before."],
  prefix: ["Consistent prefix", "A client that sees a write also sees the earlier ones."],
  linearizable: ["Linearizability", "To all clients, there seems to be only one copy."],
  converges: ["Convergence", "Nodes that have caught up have the same data."],
} as const;

export type LightName = keyof typeof LIGHTS;

export interface Finding {
  /** `open` is neither kept nor broken yet. */
  readonly state: "broken" | "open";
  readonly sentence: string;
  readonly proof: readonly ClientOperation[];
}

/** A guarantee without a finding holds. */
export type Findings = Readonly<Record<LightName, Finding | undefined>>;

const CHECK_STEPS_MAX = 5_000;

const broken = (sentence: string, ...proof: ClientOperation[]): Finding => ({
  state: "broken",
  sentence,
  proof,
});
const open = (sentence: string): Finding => ({ state: "open", sentence, proof: [] });
const seen = ({ key, value, node }: ClientOperation) => `“${describeValue(key, value)}” at ${node}`;
const written = ({ key, value }: ClientOperation) =>
  value === undefined ? `the delete of ${key}` : describeValue(key, value);

/** `lost` is the first result of `findLostWrite`, because a later write can hide a loss. */
export function judge(world: SteeredWorld, lost: Finding | undefined): Findings {
  return {
    kept: lost ?? findErasedWrite(world),
    ...judgeEachClient(world.history),
    linearizable: findNoOrder(world.history.operations),
    converges: findDivergence(world),
  };
}

/** Every leader must have the writes that were acknowledged in its epoch and before. */
export function findLostWrite({ history, leaders }: SteeredWorld): Finding | undefined {
  for (const write of latestAcknowledged(history)) {
    for (const { lane, leader } of leaders) {
      const value = leader.replica.get(write.key)?.value;
      if (leader.epoch < (write.version as Version).epoch || keeps(history, write, value)) continue;
      const has = `the leader ${lane} had ${describeValue(write.key, value)}`;
      return broken(
        `Client ${write.client} got an OK for ${written(write)}, but then ${has}.`,
        write,
      );
    }
  }
  return undefined;
}

function findErasedWrite(world: SteeredWorld): Finding | undefined {
  const { history, lanes } = world;
  const write = latestAcknowledged(history).find((it) =>
    lanes.every((lane) => !keeps(history, it, world.nodeAt(lane)?.disk?.read(it.key)?.value)),
  );
  return (
    write &&
    broken(`Client ${write.client} got an OK for ${written(write)}, but no disk has it.`, write)
  );
}

/** For each key and leader, the last write that got an OK. It covers the earlier ones. */
function latestAcknowledged(history: History): ClientOperation[] {
  const writes = history.succeeded("write", "delete").filter(({ version }) => version);
  writes.sort((one, other) => compareVersions(one.version as Version, other.version as Version));
  return [...new Map(writes.map((it) => [`${it.key} ${it.version?.epoch}`, it])).values()];
}

/** Whether this value comes from the write, or from one that has replaced it. */
function keeps(history: History, write: ClientOperation, value: string | undefined): boolean {
  const replaces = (it: Version & { at: number }) =>
    it.at > write.invokedAt && compareVersions(it, write.version as Version) > 0;
  return value === write.value || history.sourcesOf(write.key, value).some(replaces);
}

function judgeEachClient(history: History): Pick<Findings, "ownWrites" | "monotonic" | "prefix"> {
  let ownWrites: Finding | undefined;
  let monotonic: Finding | undefined;
  let prefix: Finding | undefined;
  const facts = history.succeeded("read", "write", "delete").map((operation) => {
    const { key, value, version, returnedAt } = operation;
    const sources = history.sourcesOf(key, value, returnedAt);
    const named = version && sources.find((it) => compareVersions(it, version) === 0);
    return { operation, oldest: named ?? sources[0], newest: named ?? sources.at(-1) };
  });
  for (const { operation: read, newest } of facts) {
    if (read.kind !== "read" || newest === undefined) continue;
    const who = `Client ${read.client}`;
    const missed = history.applied.filter(
      (it) => it.key === read.key && compareVersions(it, newest) > 0,
    );
    for (const { operation: before, oldest } of missed.length > 0 ? facts : []) {
      if (before.client !== read.client || before.returnedAt > read.invokedAt || !oldest) continue;
      const wentBack = missed.includes(oldest) && before.value !== read.value;
      if (wentBack && before.kind !== "read") {
        ownWrites ??= broken(
          `${who} got an OK for ${written(before)}, and then read ${seen(read)}.`,
          before,
          read,
        );
      } else if (wentBack) {
        monotonic ??= broken(
          `${who} read ${seen(before)}, and then the older ${seen(read)}.`,
          before,
          read,
        );
      } else if (before.kind === "read" && before.key !== read.key && prefix === undefined) {
        // A write of an earlier leader is part of the order only if it was acknowledged.
        const counts = (it: Version) =>
          it.epoch === oldest.epoch ||
          facts.some((fact) => fact.oldest === it && fact.operation.kind !== "read");
        if (!missed.some((it) => compareVersions(it, oldest) <= 0 && counts(it))) continue;
        const order = `although ${read.key} had changed before ${before.key}, or with it`;
        prefix = broken(
          `${who} read ${seen(before)}, and then ${seen(read)}, ${order}.`,
          before,
          read,
        );
      }
    }
  }
  return { ownWrites, monotonic, prefix };
}

/** Local reads count too, although kvnode promises this only for reads that ask for it. */
export function findNoOrder(operations: readonly ClientOperation[]): Finding | undefined {
  const history = operations.map((it) => ({
    ...it,
    client: Number(it.client),
    invokedAtMs: it.invokedAt,
    returnedAtMs: it.outcome && it.returnedAt,
    outcome: it.outcome ?? ("unknown" as const),
  }));
  const verdict = checkLinearizable(history, { stepsMax: CHECK_STEPS_MAX });
  if (verdict.linearizable) return undefined;
  if (verdict.linearizable === undefined) return open("Too many requests overlap to decide this.");
  const ofKey = operations.filter(({ key, outcome }) => key === verdict.key && outcome === "ok");
  const read = ofKey.find((it) => it.invokedAt === verdict.culprit.invokedAtMs) as ClientOperation;
  const witness = ofKey.findLast((it) => it.returnedAt < read.invokedAt && it.value !== read.value);
  const start = `Client ${read.client} read ${seen(read)}`;
  if (witness === undefined) return broken(`${start}, which no order of requests explains.`, read);
  const fact = witness.kind === "read" ? `read ${seen(witness)}` : `an OK for ${written(witness)}`;
  return broken(`${start} after client ${witness.client} had ${fact}.`, witness, read);
}

function findDivergence(world: SteeredWorld): Finding | undefined {
  const { history, states, cluster } = world;
  // Only some lanes of a cluster are meant to have the data.
  const lanes = world.lanes.filter((lane) => !cluster || world.groupAt(lane));
  let finding: Finding | undefined;
  for (const key of history.keys) {
    const valueAt = (lane: string) => states.get(lane)?.values[key];
    if (new Set(lanes.map(valueAt)).size === 1) continue;
    finding ??= open(`The nodes still differ on ${key}.`);
    for (const { lane: leading, leader } of world.leaders) {
      const stray = lanes.find((lane) => {
        const group = world.groupAt(lane);
        const follows = group?.role === "follower" && group.record.synced === leader.epoch;
        const hasAll = follows && group.follower.core.view.shownUpTo >= leader.sequence;
        return (
          hasAll &&
          group.watermarks.watermark >= leader.sequence &&
          valueAt(lane) !== valueAt(leading)
        );
      });
      if (stray === undefined) continue;
      const has = (lane: string) => `has ${describeValue(key, valueAt(lane))}`;
      const last = history
        .succeeded("write", "delete")
        .filter((it) => it.key === key)
        .slice(-1);
      return broken(
        `${stray} has caught up and ${has(stray)}, but its leader ${has(leading)}.`,
        ...last,
      );
    }
  }
  return finding;
}
