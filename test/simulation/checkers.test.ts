/** The checkers are connected to what they must see. Each test breaks a group or a cluster. */

import { describe, expect, test } from "bun:test";
import type { Owner } from "#base/scheduling/owner.ts";
import { levelChange } from "#core/contracts/interfaces/storage.ts";
import { FEATURE_LEVEL_MAX } from "#core/contracts/protocol/protocol.ts";
import { transactionOf } from "#core/contracts/requests/transaction.ts";
import { CHUNKED_ABOVE } from "#core/entries/formats/chunks.ts";
import type { Replica } from "#core/entries/replica.ts";
import type { Node } from "#core/replication/node/node.ts";
import { call } from "./collections/workload.ts";
import { formatVerdict } from "./command/report.ts";
import { drawCachedNames } from "./connected/clients.ts";
import { Trial } from "./failover-trials.ts";
import { FAULTS } from "./faults/names.ts";
import { ClusterClients } from "./partitioned/clients.ts";
import { drawClusterParameters } from "./partitioned/draw-parameters.ts";
import { FAULTS as CLUSTER_FAULTS } from "./partitioned/faults/names.ts";
import { Recovery } from "./partitioned/recovery.ts";
import { runClusterSeed } from "./partitioned/run.ts";
import { ClusterWorld } from "./partitioned/world/cluster-world.ts";
import { runSeed } from "./run.ts";
import { aloneRun } from "./schedules/play-alone.ts";
import { expiringClientsOf } from "./transactions/expiring-keys.ts";
import { PREVIOUS_LEVEL } from "./upgrades.ts";
import type { Sabotage } from "./world/world.ts";

function firstSeed(fits: (seed: number) => boolean): number {
  let seed = 1;
  while (!fits(seed)) seed++;
  return seed;
}

function ruleAfter({ world }: Pick<Trial, "world"> | { world: ClusterWorld }, ms: number) {
  world.runUntil(() => false, ms);
  return world.violation?.rule;
}

describe("a stored value that changes while all counters stay the same is noticed", () => {
  function damage(trial: Trial, find: (replica: Replica) => string | undefined) {
    expect(ruleAfter(trial, 500)).toBeUndefined();
    const replica = trial.at(1).process?.node.group.replica as Replica;
    const body = replica.peek(find(replica) ?? "");
    body?.bytes.fill("?".charCodeAt(0), body.bodyEnd - 2, body.bodyEnd - 1);
    return ruleAfter(trial, 500);
  }

  test("in a plain key", () => {
    expect(damage(new Trial(1, 3), () => "k0")).toBe("version");
  });

  test("in a chunk of a string", () => {
    const trial = new Trial(1, 3);
    const [key = ""] = trial.world.collections.keys;
    const write = call("SETRANGE", key, "0", "x".repeat(2 * CHUNKED_ABOVE));
    trial.until("the string is written", trial.command(0, write));
    const chunkOf = (replica: Replica) => replica.all().find((it) => it.value?.endsWith("xxxx"));
    expect(damage(trial, (replica) => chunkOf(replica)?.key)).toBe("collection");
  });
});

describe.each([
  ["is canceled", true, undefined],
  ["is noticed if its owner does not end", false, "timers"],
] as const)("a timer %s", (_, ends, rule) => {
  function start(clock: Owner): void {
    clock.every(60_000, () => {});
    if (!ends) clock.end = () => {};
  }

  test("when its node stops", () => {
    const trial = new Trial(1, 3);
    start(trial.at(1).process?.node.clock as Owner);
    trial.at(1).leave();
    expect(ruleAfter(trial, 10)).toBe(rule);
    expect(trial.at(1).process).toBeUndefined();
  });

  test.each(["discarded", "replaced"])("when its replica is %s", (how) => {
    const parameters = drawClusterParameters(1, "crash-is-noticed");
    const world = new ClusterWorld({ parameters, keepsTrace: false });
    world.machine(0).start();
    const node = world.machine(0).process?.worker.node as Node;
    start(node.open(0, 1).clock);
    if (how === "discarded") node.discard(0);
    else node.open(0, 2);
    expect(world.violation?.rule).toBe(rule);
  });
});

test("a value that no client wrote to a cached key of a cluster is noticed", () => {
  const seed = firstSeed((seed) => drawCachedNames(seed).length > 0);
  const parameters = drawClusterParameters(seed, "crash-is-noticed");
  const world = new ClusterWorld({ parameters, keepsTrace: false });
  for (const machine of world.allMachines) machine.start();
  expect(new Recovery(world, new ClusterClients(world)).untilFormed(10_000)).toBe(true);
  const put = { do: "put", key: world.keys.cached[0] ?? "", value: '"forged"' } as const;
  const { process } = world.machine(0);
  process?.gate.run(() => void process.worker.service.execute(transactionOf(put)));
  expect(ruleAfter({ world }, 500)).toBe("invented");
});

test.each(["put", "HSETEX"])("a run with fields notices a TTL that %s shortens", (command) => {
  const trial = new Trial(1, 3);
  const { world } = trial;
  const clientsOf = (seed: number) => {
    const parameters = {
      ...world.parameters,
      seed,
      rates: aloneRun("", FAULTS).change.rates,
    };
    return expiringClientsOf(Object.assign(world, { parameters }));
  };
  const clients = clientsOf(firstSeed((seed) => clientsOf(seed).length === 2));
  const service = world.leader?.service as NonNullable<typeof world.leader>["service"];
  const execute = service.execute.bind(service);
  service.execute = ({ operations, ...rest }) => {
    const shortened = operations.map((it) => {
      if (it.do === "put") return command === "put" ? { ...it, ttlMs: 1 } : it;
      if (it.do !== "call" || it.args[0] !== command) return it;
      return { ...it, args: it.args.with(3, "1") };
    });
    return execute({ ...rest, operations: shortened });
  };
  for (const client of clients) client.start();
  expect(ruleAfter(trial, 10_000)).toBe("expiry");
});

describe("an upgrade from an older release", () => {
  const group = aloneRun("opted-out" as const, FAULTS, { keepsTrace: true });
  const cluster = aloneRun("crash-is-noticed" as const, CLUSTER_FAULTS, { keepsTrace: true });
  const runGroup = (oldSlots: number[], sabotage: Sabotage = {}) =>
    runSeed({ ...group, sabotage, change: { ...group.change, oldSlots } });
  const runCluster = (oldSlots: number[]) =>
    runClusterSeed({ ...cluster, change: { ...cluster.change, workers: 3, oldSlots } });

  test.each([
    ["group", runGroup, [0, 1, 2]],
    ["cluster", runCluster, [0, 1, 2, 3]],
  ])("completes in a %s", (_, run, oldSlots) => {
    const result = run(oldSlots);
    expect(result.violation === undefined ? "" : formatVerdict(result)).toBe("");
    const upgraded = result.lines.filter(({ text }) => text.endsWith(" is upgraded"));
    expect(upgraded).toHaveLength(oldSlots.length);
  });

  test("is noticed if it completes without a member", () => {
    const { violation } = runGroup([2], {
      tamper: (it) => (it.type === "hello" ? { ...it, featureLevelMax: FEATURE_LEVEL_MAX } : it),
    });
    expect(violation?.message).toContain(`the member node2 supports only ${PREVIOUS_LEVEL}`);
  });

  test("is noticed if a stored level falls", () => {
    const trial = new Trial(1, 3);
    const storage = trial.at(1).disk?.open({ alive: true, spend() {}, kill() {} });
    storage?.commit([levelChange(PREVIOUS_LEVEL)]);
    expect(ruleAfter(trial, 1_000)).toBe("level");
  });
});
