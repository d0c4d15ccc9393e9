/** The pure parts of `bench:partitioned`. */
import { describe, expect, test } from "bun:test";
import { Candidates, partitionOf } from "#core/contracts/protocol/placement.ts";
import { targetFor } from "../../bench/load/workload.ts";
import { clusterCases } from "../../bench/partitioned/cases.ts";
import {
  type ClusterMap,
  isAsPlanned,
  isSyncedEverywhere,
  type MemberPlace,
  primariesOf,
  replicasIn,
  replicasMoved,
  statesIn,
} from "../../bench/partitioned/cluster-map.ts";
import { countBySlice, longestGapMs, reportFailovers } from "../../bench/partitioned/failover.ts";
import { KeySource } from "../../bench/partitioned/partition-writers.ts";
import { partitioned } from "../../bench/partitioned/partitioned.ts";
import { slicesOf } from "../../bench/partitioned/rebalance.ts";
import { emptyResults } from "../../bench/runner/report.ts";

const PARTITIONS = 16;

function member(id: string, role: MemberPlace["role"], state = "synced"): MemberPlace {
  return { id, address: `http://${id}:1`, role, state };
}

/** The map of a balanced cluster, as placed by rendezvous hashing. */
function mapOf(ids: readonly string[], replicas: number, state = "ok"): ClusterMap {
  const candidates = new Candidates(ids.map((id, slot) => ({ id, slot })));
  const slots = new Int32Array(replicas);
  const scores = new Float64Array(replicas);
  const partitions = Array.from({ length: PARTITIONS }, (_, partition) => {
    candidates.best(partition, replicas, { slots, scores, at: 0 });
    const names = [...slots].filter((slot) => slot >= 0).map((slot) => ids[slot] ?? "");
    const members = names.map((id, place) => member(id, place === 0 ? "primary" : "replica"));
    return { partition, primary: members[0]?.address ?? null, members, state };
  });
  return { mapVersion: 1, partitions };
}

/** The same map with other members in each partition. */
function changed(
  map: ClusterMap,
  change: (members: readonly MemberPlace[]) => readonly MemberPlace[],
): ClusterMap {
  const partitions = map.partitions.map((each) => ({ ...each, members: change(each.members) }));
  return { ...map, partitions };
}

const FOUR = ["worker1", "worker2", "worker3", "worker4"];

describe("the longest time without an acknowledgement", () => {
  test("starts at the last one before the kill, and can last until the end", () => {
    expect(longestGapMs([10, 20, 80, 90], 50, 100)).toBe(60);
    expect(longestGapMs([10, 20, 30], 25, 100)).toBe(70);
    expect(longestGapMs([60, 70], 50, 75)).toBe(10);
  });

  test("is the whole period if nothing was acknowledged", () => {
    expect(longestGapMs([], 50, 90)).toBe(40);
  });

  test("ignores gaps that ended before the kill, and acknowledgments after the end", () => {
    expect(longestGapMs([0, 40, 50, 60, 200], 45, 70)).toBe(10);
  });
});

test("times are counted by slice, and those outside all slices are ignored", () => {
  const slices = { fromMs: 100, sliceMs: 10, count: 3 };
  expect(countBySlice([99, 100, 109, 110, 129, 130], slices)).toEqual([2, 1, 1]);
});

describe("the map", () => {
  test("of a balanced cluster matches the plan only for its own workers", () => {
    expect(isAsPlanned(mapOf(FOUR, 3), FOUR, 3)).toBe(true);
    expect(isAsPlanned(mapOf(FOUR, 3), FOUR.slice(0, 3), 3)).toBe(false);
    expect(isAsPlanned({ mapVersion: 0, partitions: [] }, FOUR, 3)).toBe(false);
  });

  test("with fewer workers than replicas matches the plan", () => {
    const two = FOUR.slice(0, 2);
    expect(isAsPlanned(mapOf(two, 2, "under-replicated"), two, 3)).toBe(true);
    expect(isAsPlanned(mapOf(two, 2, "taking over"), two, 3)).toBe(false);
  });

  test("does not match the plan while a member catches up or the wrong one leads", () => {
    const map = mapOf(FOUR, 3);
    const lagging = changed(map, ([first, ...rest]) => [
      ...(first === undefined ? [] : [{ ...first, state: "catching up" }]),
      ...rest,
    ]);
    expect(isAsPlanned(lagging, FOUR, 3)).toBe(false);
    const others = changed(map, (members) => {
      const roles = ["replica", "primary", "replica"] as const;
      return members.map((each, place) => ({ ...each, role: roles[place] ?? "replica" }));
    });
    expect(isAsPlanned(others, FOUR, 3)).toBe(false);
  });

  test("matches the plan while a former member is away", () => {
    const three = FOUR.slice(0, 3);
    const map = changed(mapOf(three, 3), (members) => [
      ...members,
      member("worker4", "away", "down"),
    ]);
    expect(isAsPlanned(map, three, 3)).toBe(true);
  });

  test("counts a replica on a new worker as moved, but not a learner", () => {
    const before = mapOf(FOUR, 3);
    const after = mapOf([...FOUR, "worker5"], 3);
    const gained = [...replicasIn(after)].filter((replica) => replica.endsWith(" worker5"));
    expect(gained.length).toBeGreaterThan(0);
    expect(replicasMoved(before, after)).toBe(gained.length);
    expect(replicasMoved(before, before)).toBe(0);
    expect(replicasIn(before).size).toBe(3 * PARTITIONS);
    const learning = changed(before, (members) => [...members, member("worker5", "learner")]);
    expect(replicasMoved(before, learning)).toBe(0);
  });

  test("shows whether a worker has all its replicas and they are synced", () => {
    const map = mapOf(FOUR, 3);
    const replicaCount = [...replicasIn(map)].filter((replica) =>
      replica.endsWith(" worker1"),
    ).length;
    expect(isSyncedEverywhere(map, "worker1", replicaCount)).toBe(true);
    expect(isSyncedEverywhere(map, "worker1", replicaCount + 1)).toBe(false);
    const away = changed(map, (members) =>
      members.map((each) => (each.id === "worker1" ? { ...each, role: "away" } : each)),
    );
    expect(isSyncedEverywhere(away, "worker1", 0)).toBe(false);
  });

  test("lists each worker's primaries and counts partitions by state", () => {
    const map = mapOf(FOUR, 3);
    const counts = FOUR.map((id) => primariesOf(map, `http://${id}:1`).length);
    expect(counts.reduce((sum, count) => sum + count, 0)).toBe(PARTITIONS);
    expect(statesIn(map)).toBe(`${PARTITIONS} ok`);
  });
});

test("generated keys belong to the requested partition and are unique", () => {
  const keys = new KeySource("dealt", PARTITIONS);
  const dealt = Array.from({ length: 10 * PARTITIONS }, (_, turn) => {
    const partition = turn % PARTITIONS;
    const key = keys.next(partition);
    expect(partitionOf(key, PARTITIONS)).toBe(partition);
    return key;
  });
  expect(new Set(dealt).size).toBe(dealt.length);
});

describe("a route", () => {
  const turns = Array.from({ length: 12 }, (_, turn) => turn);
  const targetsOf = (route: "direct" | "any" | "forwarded", targets: number) =>
    new Set(turns.map((turn) => targetFor(route, { primary: 1 % targets, turn, targets })));

  test("selects the primary, every worker, or every worker but the primary", () => {
    expect(targetsOf("direct", 4)).toEqual(new Set([1]));
    expect(targetsOf("any", 4)).toEqual(new Set([0, 1, 2, 3]));
    expect(targetsOf("forwarded", 4)).toEqual(new Set([0, 2, 3]));
    expect(targetsOf("forwarded", 1)).toEqual(new Set([0]));
  });
});

test("the writes of a rebalance are grouped by time, with the replicas moved so far", () => {
  const slices = slicesOf({
    writes: [
      { atMs: -10, latencyMs: 1 },
      { atMs: 20, latencyMs: 2 },
      { atMs: 30, latencyMs: 4 },
      { atMs: 510, latencyMs: 8 },
    ],
    progress: [
      { atMs: 100, moved: 0 },
      { atMs: 400, moved: 1 },
      { atMs: 600, moved: 2 },
    ],
  });
  expect(slices.map(({ fromMs, moved, writes, max }) => [fromMs, moved, writes, max])).toEqual([
    [-500, 0, 1, 1],
    [0, 1, 2, 4],
    [500, 2, 1, 8],
  ]);
});

test("only a lost acknowledged write is reported as an error", () => {
  const [which] = clusterCases(partitioned.read(["--quick"])!);
  if (which === undefined) throw new Error("expected at least one failover case");
  const kill = (round: number, lost: number) => ({
    case: which,
    round,
    lost,
    affectedGapsMs: [1],
    otherGapsMs: [1],
    acknowledged: 10,
    unacknowledged: 3,
    timeline: [],
  });
  const errorsOf = (...rounds: ReturnType<typeof kill>[]) => {
    const results = emptyResults();
    reportFailovers(results, [rounds]);
    return results.errors;
  };
  expect(errorsOf(kill(1, 0))).toEqual([]);
  expect(errorsOf(kill(1, 0), kill(2, 4))).toEqual([
    "a worker is killed, 1s/6s/2s, round 2: 4 acknowledged writes were lost.",
  ]);
});
