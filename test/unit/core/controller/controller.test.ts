/** The controller's I/O: storing decisions before announcing them, restarts, and disk failures. */

import { Database } from "bun:sqlite";
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { KvError } from "#base/errors.ts";
import { silentLogger } from "#base/logging/log.ts";
import type { ControllerStore } from "#core/contracts/interfaces/controller-store.ts";
import type { Standby } from "#core/contracts/interfaces/shared-store.ts";
import type { Assignment } from "#core/contracts/protocol/assignment.ts";
import type { Heartbeat, HeartbeatAnswer } from "#core/contracts/protocol/heartbeat.ts";
import { FEATURE_LEVEL_MAX } from "#core/contracts/protocol/protocol.ts";
import { Controller, type ControllerOptions } from "#core/controller/controller.ts";
import { levelRecord } from "#core/controller/records.ts";
import { ControllerView } from "#core/controller/service.ts";
import { FIRST_EPOCH_MS } from "#core/entries/formats/epoch.ts";
import { versionOf } from "#core/storage/formats/schema.ts";
import { openControllerStore } from "#core/storage/sqlite-controller.ts";
import { MemoryControllerStore } from "#playground/simulation/memory-controller-store.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { FailingStore } from "../../../support/faults/failing-store.ts";
import { CONTROLLER_OPTIONS } from "../../../support/in-process/http-controller.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { ScriptedWorker, SETTINGS } from "../../../support/stand-ins/scripted-worker.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);

const HEARTBEAT_MS = 1_000;
const OPTIONS = { ...CONTROLLER_OPTIONS, heartbeatTimeoutMs: 6_000, checkIntervalMs: 2_000 };

/** A controller and its workers on a virtual clock. */
class World {
  readonly clock = new VirtualClock();
  readonly workers: ScriptedWorker[] = [];
  readonly dead = new Set<string>();
  readonly standbys: Standby[] = [];
  store: ControllerStore;
  controller: Controller;
  readonly #options: ControllerOptions;

  constructor(options: Partial<ControllerOptions> & { readonly store?: ControllerStore }) {
    const { store = new MemoryControllerStore(), ...changed } = options;
    this.#options = { ...OPTIONS, ...changed };
    this.store = store;
    this.controller = this.#start();
  }

  #start(): Controller {
    const controller = new Controller({
      settings: this.#options,
      clock: this.clock,
      random: createSeededRandom(1),
      store: this.store,
      logger: silentLogger,
      standbys: () => this.standbys,
    });
    controller.start();
    return controller;
  }

  add(...ids: string[]): void {
    for (const id of ids) {
      const worker = new ScriptedWorker(id);
      worker.reaches = (other) => !this.dead.has(other);
      this.workers.push(worker);
    }
  }

  /** Kills the controller and starts a new one from the stored state. */
  restart(): void {
    this.controller.stop();
    this.controller = this.#start();
  }

  /** Sends one heartbeat, and returns the answer or the error. */
  async sendHeartbeat(worker: ScriptedWorker, change: Partial<Heartbeat> = {}) {
    const answer = this.controller.heartbeat(worker.heartbeat(change)).catch((error) => error);
    await this.clock.advance(0);
    return (await answer) as HeartbeatAnswer | KvError;
  }

  /** Sends a heartbeat from every live worker once a second. */
  async live(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      for (const worker of this.workers.filter(({ id }) => !this.dead.has(id))) {
        const answer = await this.sendHeartbeat(worker);
        if (!(answer instanceof KvError)) worker.heard(answer);
      }
      await this.clock.advance(HEARTBEAT_MS);
    }
  }

  assignments(): (Assignment | undefined)[] {
    return this.controller.state?.partitions.map(({ assignment }) => assignment) ?? [];
  }

  generations(): number[] {
    return this.assignments().map((assignment) => assignment?.generation ?? 0);
  }

  liveness(id: string): string | undefined {
    return this.controller.state?.byId.get(id)?.liveness;
  }
}

async function placed(options: { readonly store?: ControllerStore } = {}) {
  const world = new World(options);
  world.add("w1", "w2", "w3", "w4");
  await world.live(10);
  expect(world.generations().every((generation) => generation > 0)).toBe(true);
  return world;
}

describe("a restart", () => {
  test("continues with the same cluster, slots, generations and map", async () => {
    const store = openControllerStore({ directory: newDirectory(), nodeId: "controller" });
    const world = await placed({ store });
    world.dead.add("w2");
    await world.live(12);
    expect(Math.max(...world.generations())).toBeGreaterThan(1);
    const before = world.assignments();
    const { identity, mapVersion } = world.controller.state ?? {};
    const slotOf = ({ id }: ScriptedWorker) => world.controller.state?.byId.get(id)?.record.slot;
    const slots = world.workers.map(slotOf);
    const events = world.controller.events;
    world.restart();
    expect(world.assignments()).toEqual(before);
    expect(world.controller.state?.identity).toEqual(identity as never);
    expect(world.controller.state?.mapVersion).toBe(mapVersion as never);
    expect(world.workers.map(slotOf)).toEqual(slots);
    expect(world.controller.events).toEqual(events);
    store.close();
  });

  test("waits a full HEARTBEAT_TIMEOUT before it marks any worker as down", async () => {
    const world = await placed();
    world.dead.add("w1");
    await world.live(5);
    world.restart();
    const before = world.generations();
    await world.live(5);
    expect(world.liveness("w1")).toBe("unheard");
    expect(world.generations()).toEqual(before);
    await world.live(4);
    expect(world.liveness("w1")).toBe("down");
    expect(world.generations()).not.toEqual(before);
    expect(world.liveness("w2")).toBe("up");
  });

  test("never issues a generation twice, even in the middle of moves", async () => {
    const world = await placed();
    const highest = new Map<number, number>();
    for (const [index, id] of ["w1", "w2", "w3", "w1"].entries()) {
      world.dead.clear();
      world.dead.add(id);
      for (let second = 0; second < 15; second++) {
        await world.live(1);
        // Restart soon after the worker is marked as down, while its replicas are being moved.
        if (second === 7 + index) world.restart();
        for (const assignment of world.assignments()) {
          if (assignment === undefined) continue;
          const { partition, generation, revision } = assignment;
          const number = generation * 1_000_000 + revision;
          expect(number).toBeGreaterThanOrEqual(highest.get(partition) ?? 0);
          highest.set(partition, number);
        }
      }
    }
    expect(Math.max(...world.generations())).toBeGreaterThan(3);
  });

  test("requests full reports again, and resends the map to workers that have none", async () => {
    const world = await placed();
    world.restart();
    const [worker] = world.workers as [ScriptedWorker];
    const quiet = await world.sendHeartbeat(worker, { copies: [], complete: false });
    expect(quiet).toMatchObject({ wantsAll: true, assignments: [] });
    const complete = (await world.sendHeartbeat(worker, { mapVersion: 0 })) as HeartbeatAnswer;
    expect(complete.wantsAll).toBe(false);
    expect(complete.assignments).toHaveLength(SETTINGS.partitions);
  });
});

describe("while the disk rejects writes", () => {
  test("a decision is not announced until the disk works again", async () => {
    const store = new FailingStore();
    const world = await placed({ store });
    const before = world.generations();
    const heard = () => world.workers.map(({ mapVersion }) => mapVersion);
    store.broken = true;
    world.dead.add("w1");
    const receivedBefore = heard();
    await world.live(12);
    expect(heard()).toEqual(receivedBefore);
    expect(world.generations()).toEqual(before);
    expect(world.controller.failure?.message).toContain("The disk is full");
    const answer = await world.sendHeartbeat(world.workers[1] as ScriptedWorker);
    expect(answer).toBeInstanceOf(KvError);
    expect(answer).toMatchObject({ code: "storage_failed", status: 503 });

    store.broken = false;
    await world.live(3);
    expect(world.controller.failure).toBeUndefined();
    expect(world.generations()).not.toEqual(before);
    expect(world.liveness("w2")).toBe("up");
    expect(world.controller.counters.failures).toBeGreaterThan(0);
  });

  test("workers that keep sending heartbeats are not marked as down", async () => {
    const store = new FailingStore();
    const world = await placed({ store });
    store.broken = true;
    world.add("w5");
    await world.live(20);
    expect(world.controller.failure).toBeDefined();
    store.broken = false;
    await world.live(2);
    expect(world.workers.map(({ id }) => world.liveness(id))).toEqual(Array(5).fill("up"));
  });

  test("no cluster is created, and the next heartbeat tries again", async () => {
    const store = new FailingStore();
    const world = new World({ store });
    store.broken = true;
    const worker = new ScriptedWorker("w1");
    expect(await world.sendHeartbeat(worker)).toMatchObject({ code: "storage_failed" });
    expect(world.controller.state).toBeUndefined();
    store.broken = false;
    expect(await world.sendHeartbeat(worker)).toMatchObject({
      cluster: { name: "kvnode", ...SETTINGS },
    });
  });

  test("a drain is refused, and stored once the disk works again", async () => {
    const store = new FailingStore();
    const world = await placed({ store });
    store.broken = true;
    const drained = world.controller.drain("w1", true).catch((error) => error);
    await world.clock.advance(0);
    expect(await drained).toMatchObject({ code: "storage_failed" });
    store.broken = false;
    await world.live(2);
    world.restart();
    expect(world.controller.state?.byId.get("w1")?.record.draining).toBe(true);
  });
});

describe("a cluster's configuration", () => {
  test("comes from the controller's settings, or else from the first worker", async () => {
    const world = new World({ replicas: 2 });
    const settings = { partitions: 16, replicas: 5, writeQuorum: 1 };
    const first = await world.sendHeartbeat(new ScriptedWorker("w1"), { settings });
    expect(first).toMatchObject({ cluster: { partitions: 16, replicas: 2, writeQuorum: 1 } });
    const second = await world.sendHeartbeat(new ScriptedWorker("w2"));
    expect(second).toMatchObject({ cluster: { partitions: 16, replicas: 2, writeQuorum: 1 } });
  });

  test("exists before the first worker joins if the controller sets all of it", () => {
    const world = new World({ partitions: 4, replicas: 2, writeQuorum: 2 });
    const identity = world.controller.state?.identity;
    expect(identity).toMatchObject({ name: "kvnode", partitions: 4, replicas: 2, writeQuorum: 2 });
    world.restart();
    expect(world.controller.state?.identity).toEqual(identity as never);
  });

  test.each([
    ["the first worker", {}],
    ["the controller", { partitions: 8, replicas: 3, writeQuorum: 2 }],
  ])("has hash tags if %s creates it", async (_who, settings) => {
    const answer = await new World(settings).sendHeartbeat(new ScriptedWorker("w1"));
    expect(answer).toMatchObject({ cluster: { hashTags: true } });
  });

  test("cannot have a quorum above the number of replicas", async () => {
    const world = new World({ replicas: 2 });
    const settings = { partitions: 16, replicas: 3, writeQuorum: 3 };
    const answer = await world.sendHeartbeat(new ScriptedWorker("w1"), { settings });
    expect(answer).toMatchObject({ code: "invalid_request" });
    expect((answer as KvError).message).toContain("WRITE_QUORUM=3 is above REPLICAS=2");
    expect(world.controller.state).toBeUndefined();
  });

  const CHANGED: readonly (readonly [string, Partial<ControllerOptions>])[] = [
    ['PARTITIONS="64" is not allowed: this cluster was created with 8', { partitions: 64 }],
    ['REPLICAS="2" is not allowed: this cluster was created with 3', { replicas: 2 }],
    ['WRITE_QUORUM="3" is not allowed: this cluster was created with 2', { writeQuorum: 3 }],
    ['CLUSTER="other" is not allowed: this cluster was created with kvnode', { cluster: "other" }],
  ];
  for (const [sentence, change] of CHANGED) {
    test(`can't be changed: ${sentence.split('"')[0]}`, async () => {
      const world = await placed();
      expect(() => new World({ ...change, store: world.store })).toThrow(sentence);
      const same = { ...SETTINGS, cluster: "kvnode" };
      expect(() => new World({ ...same, store: world.store })).not.toThrow();
    });
  }
});

describe("a directory restored from an old copy", () => {
  async function restored() {
    const world = await placed();
    const backup = new MemoryControllerStore();
    backup.commit([...world.store.load()]);
    world.dead.add("w1").add("w2");
    await world.live(20);
    const newest = world.assignments();
    expect(newest).not.toEqual([...backup.load()].map(({ value }) => value) as never);
    world.dead.clear();
    world.store = backup;
    world.restart();
    return { world, newest };
  }

  test("never reuses a number, even if some workers know of no newer map", async () => {
    const { world, newest } = await restored();
    const before = world.assignments();
    await world.live(30);
    expect(world.assignments()).toEqual(before);
    expect(newest).not.toEqual(before);
  });

  test("is reported to every worker as the reason, and drains are refused", async () => {
    const { world } = await restored();
    await world.live(1);
    const behind = { code: "unsafe", details: { reason: "controller_behind" } };
    for (const worker of world.workers) {
      expect(await world.sendHeartbeat(worker)).toMatchObject(behind);
    }
    await expect(world.controller.drain("w1", true)).rejects.toMatchObject(behind);
    expect(world.controller.problem).toContain("newest directory");
  });
});

describe("a heartbeat is refused, and changes nothing,", () => {
  const REFUSED: readonly (readonly [string, Partial<Heartbeat>, string, string])[] = [
    ["with another cluster's name", { cluster: "other" }, "not_member", "CLUSTER=other"],
    [
      "with the data of another cluster",
      { clusterId: "abc" },
      "not_member",
      "start the controller with the DATA_DIR of abc",
    ],
    ["with another protocol version", { protocol: 9 }, "invalid_request", "protocol 9"],
    [
      "with an ID that is in use",
      { id: "w1", address: "http://else:1" },
      "id_taken",
      "The ID w1 belongs",
    ],
    ["from a worker that has seen a newer map", { mapVersion: 1e6 }, "unsafe", "newest directory"],
  ];
  for (const [what, change, code, sentence] of REFUSED) {
    test(what, async () => {
      const world = await placed();
      const before = world.assignments();
      const stranger = new ScriptedWorker("w9");
      const answer = await world.sendHeartbeat(stranger, change);
      expect(answer).toMatchObject({ code, outcome: "refused" });
      expect((answer as KvError).message).toContain(sentence);
      await world.live(5);
      expect(world.assignments()).toEqual(before);
      expect(world.controller.state?.byId.has("w9")).toBe(false);
      expect(world.controller.refusals.all).toHaveLength(1);
      expect(world.controller.counters.heartbeats[code]).toBe(1);
    });
  }

  test("with a cluster's data, before any cluster exists", async () => {
    const world = new World({});
    const answer = await world.sendHeartbeat(new ScriptedWorker("w1"), { clusterId: "abc" });
    expect(answer).toMatchObject({ code: "not_member" });
    expect(world.controller.state).toBeUndefined();
  });

  test("and the refusals of unknown workers use bounded memory", async () => {
    const world = await placed();
    for (let index = 0; index < 100; index++) {
      await world.sendHeartbeat(new ScriptedWorker(`stranger${index}`), { cluster: "other" });
    }
    expect(world.controller.refusals.all).toHaveLength(20);
  });
});

describe("claiming a replica does not assign it:", () => {
  test("a worker that claims to hold and lead everything gets only its normal share", async () => {
    const world = await placed();
    const before = world.assignments();
    const liar = new ScriptedWorker("w0");
    const copies = before.flatMap((assignment) => {
      if (assignment === undefined) return [];
      const { partition, generation } = assignment;
      const reported = { open: true, founded: false, possibleLosses: 0 };
      const leads = { generation, epoch: generation, ...reported, followers: [] };
      return [{ partition, copy: 1, blank: false, synced: generation, leads }];
    });
    for (let time = 0; time < 5; time++) {
      expect(await world.sendHeartbeat(liar, { copies })).not.toBeInstanceOf(KvError);
      await world.clock.advance(100);
    }
    for (const assignment of world.assignments()) {
      expect(assignment?.members.map(({ worker }) => worker)).not.toContain("w0");
      expect(assignment?.primary).not.toBe("w0");
    }
  });
});

describe("events", () => {
  test("are numbered, timestamped and limited in number, also in the store", async () => {
    const world = await placed();
    for (let time = 0; time < 150; time++) {
      for (const draining of [true, false]) {
        const drained = world.controller.drain("w4", draining);
        await world.clock.advance(0);
        await drained;
      }
    }
    const numbers = world.controller.events.map(({ number }) => number);
    expect(numbers).toHaveLength(200);
    expect(numbers).toEqual(numbers.map((_, index) => (numbers[0] as number) + index));
    expect(Date.parse(world.controller.events[0]?.at ?? "")).toBeGreaterThan(FIRST_EPOCH_MS);
    world.restart();
    expect(world.controller.events.map(({ number }) => number)).toEqual(numbers);
    const stored = [...world.store.load()].filter(({ kind }) => kind === "event");
    expect(stored).toHaveLength(200);
  });
});

describe("the feature level", () => {
  const NEW = { featureLevelMax: FEATURE_LEVEL_MAX };

  /** Three workers of the previous release, with placed partitions. */
  async function oldCluster(options: ConstructorParameters<typeof World>[0] = {}) {
    const world = new World(options);
    world.add("w1", "w2", "w3");
    await world.live(10);
    const [w1, w2, w3] = world.workers as [ScriptedWorker, ScriptedWorker, ScriptedWorker];
    const waitsFor = () => new ControllerView(world.controller).status().upgradeWaitsFor;
    return { world, w1, w2, w3, waitsFor };
  }

  test("is stored when the last worker is upgraded, and then rejects old workers", async () => {
    const directory = newDirectory();
    const store = openControllerStore({ directory, nodeId: "controller" });
    const { world, w1, w2, w3, waitsFor } = await oldCluster({ store });
    await world.sendHeartbeat(w1, NEW);
    expect(await world.sendHeartbeat(w2, NEW)).toMatchObject({ featureLevel: 8 });
    expect(waitsFor()).toEqual(["w3"]);
    expect(await world.sendHeartbeat(w3, NEW)).toMatchObject({ featureLevel: 9 });
    world.restart();
    expect(await world.sendHeartbeat(w1, NEW)).toMatchObject({ featureLevel: 9 });
    expect(await world.sendHeartbeat(w2)).toMatchObject({
      code: "upgrade_first",
      message: expect.stringContaining("upgrade w2"),
    });
    expect(await world.sendHeartbeat(w2, { instance: "" })).toMatchObject({ featureLevel: 9 });
    store.close();
    using file = new Database(join(directory, "kvnode.db"));
    expect(versionOf(file)).toBe(11);
  });

  test("is the highest that all workers support, under a later controller too", async () => {
    const { world } = await oldCluster({ featureLevelMax: FEATURE_LEVEL_MAX + 2 });
    for (const worker of world.workers) await world.sendHeartbeat(worker, NEW);
    expect(world.controller.featureLevel).toBe(FEATURE_LEVEL_MAX);
  });

  test("waits for workers that are stopping, or unheard since a restart", async () => {
    const { world, w1, w2, w3, waitsFor } = await oldCluster();
    await world.sendHeartbeat(w3, NEW);
    world.restart();
    await world.sendHeartbeat(w1, { ...NEW, stopping: true });
    await world.sendHeartbeat(w2, NEW);
    expect([world.controller.featureLevel, waitsFor()]).toEqual([8, ["w1", "w3"]]);
  });

  test("waits for a worker that is down only while it has replicas", async () => {
    const { world, waitsFor } = await oldCluster({ retainMs: 60_000 });
    world.add("w4");
    await world.live(10);
    world.dead.add("w1");
    await world.live(20);
    expect(waitsFor()).toContain("w1");
    await world.live(70);
    expect(waitsFor()).toEqual(["w2", "w3", "w4"]);
  });

  test("stops waiting for a worker that is down once it is drained", async () => {
    const { world, waitsFor } = await oldCluster();
    world.add("w4");
    world.dead.add("w1");
    await world.live(20);
    await Promise.all([world.controller.drain("w1", true), world.live(10)]);
    expect(waitsFor()).toEqual(["w2", "w3", "w4"]);
  });

  test("is 8 in a new cluster before its workers are known, also after a restart", async () => {
    const world = new World({});
    const answer = await world.sendHeartbeat(new ScriptedWorker("w1"), NEW);
    expect(answer).toMatchObject({ mapVersion: 0, featureLevel: 8 });
    world.restart();
    expect(await world.sendHeartbeat(new ScriptedWorker("w2"))).toMatchObject({ featureLevel: 8 });
  });

  test("waits for a standby controller of the previous release", async () => {
    const standby = { id: "c2", address: "http://c2", featureLevelMax: 8 };
    const { world, w1, waitsFor } = await oldCluster();
    world.standbys.push(standby);
    for (const worker of world.workers) await world.sendHeartbeat(worker, NEW);
    expect([world.controller.featureLevel, waitsFor()]).toEqual([8, ["c2"]]);
    standby.featureLevelMax = 9;
    expect(await world.sendHeartbeat(w1, NEW)).toMatchObject({ featureLevel: 9 });
  });

  test("rejects a worker up to release 1.0.0-rc.2, and stores nothing for it", async () => {
    const world = new World({});
    const before = [...world.store.load()];
    const answer = await world.sendHeartbeat(new ScriptedWorker("old"), { featureLevelMax: 7 });
    expect(answer).toMatchObject({
      code: "controller_unavailable",
      message: expect.stringMatching(/^old runs a release before .* stop all nodes/),
    });
    expect([...world.store.load()]).toEqual(before);
  });

  test("of a cluster that stayed at 7 admits only upgraded workers, and then rises", async () => {
    const { world, w1 } = await oldCluster();
    world.store.commit([levelRecord(7)]);
    world.restart();
    expect(await world.sendHeartbeat(w1)).toMatchObject({
      code: "controller_unavailable",
      message: expect.stringMatching(/^w1 is still at feature level 7.* stop all nodes/),
    });
    for (const worker of world.workers) await world.sendHeartbeat(worker, NEW);
    expect(world.controller.featureLevel).toBe(9);
  });
});
