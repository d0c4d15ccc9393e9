/** When a worker sends heartbeats to its controller, and what they contain. */
import { describe, expect, test } from "bun:test";
import { KvError } from "#base/errors.ts";
import type { Assignment } from "#core/contracts/protocol/assignment.ts";
import type {
  Heartbeat,
  HeartbeatAnswer,
  ReplicaReport,
} from "#core/contracts/protocol/heartbeat.ts";
import { Heartbeats } from "#core/worker/heartbeats.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { recordedLog } from "../../../support/stand-ins/recorded-log.ts";
import { ScriptedWorker } from "../../../support/stand-ins/scripted-worker.ts";

const ANSWER: HeartbeatAnswer = {
  cluster: { id: "c", name: "test", partitions: 4, replicas: 3, writeQuorum: 2 },
  mapVersion: 1,
  assignments: [],
  wantsAll: false,
};

const COPY = { worker: "w1", address: "http://w1", slot: 0, copy: 1 };
const ASSIGNMENT: Assignment = {
  partition: 0,
  generation: 1,
  revision: 1,
  primary: "w1",
  members: [COPY],
  earlier: [],
  begun: true,
  learners: [],
  retained: [],
};

const LEADS = { generation: 1, epoch: 1, open: true, founded: true, possibleLosses: 0 };

function report(partition: number, synced = 1): ReplicaReport {
  return { partition, copy: 1, blank: false, synced, leads: undefined };
}

function leading(lagEntries: number): ReplicaReport {
  const followers = [{ worker: "w2", copy: 1, connected: true, synced: true, lagEntries }];
  return { ...report(0), leads: { ...LEADS, followers } };
}

/** Runs a worker's heartbeats on a virtual clock, and records what is sent and when. */
function startHeartbeats(
  answer: (heartbeat: Heartbeat, count: number) => Promise<HeartbeatAnswer>,
) {
  const clock = new VirtualClock();
  const sent: { atMs: number; copies: number[]; complete: boolean }[] = [];
  const { logger, events } = recordedLog();
  const copies = new Map<number, ReplicaReport>();
  const heartbeats = new Heartbeats({
    intervalMs: 1_000,
    clock,
    logger,
    describeWorker: () => new ScriptedWorker("w1").heartbeat(),
    reports: () => copies.values(),
    orphaned: () => false,
    onResponse: () => {},
    controller: {
      heartbeat: (heartbeat) => {
        const reported = heartbeat.copies.map(({ partition }) => partition);
        sent.push({ atMs: clock.nowMs(), copies: reported, complete: heartbeat.complete });
        return answer(heartbeat, sent.length);
      },
    },
  });
  heartbeats.start();
  return { clock, sent, events, copies, heartbeats };
}

describe("a worker's heartbeats", () => {
  test("are sent at every interval, the first one at once", async () => {
    const { clock, sent } = startHeartbeats(async () => ANSWER);
    await clock.advance(3_500);
    expect(sent.map(({ atMs }) => atMs)).toEqual([0, 1_000, 2_000, 3_000]);
  });

  test("are sent more often for one interval after a change is received", async () => {
    const change = { ...ANSWER, mapVersion: 2, assignments: [ASSIGNMENT] };
    const { clock, sent } = startHeartbeats(async (_, count) => (count === 2 ? change : ANSWER));
    await clock.advance(4_000);
    const changedAtMs = 1_000;
    const sendNow = [200, 400, 600, 800, 1_000].map((ms) => changedAtMs + ms);
    expect(sent.map(({ atMs }) => atMs)).toEqual([0, changedAtMs, ...sendNow, 3_000, 4_000]);
  });

  test("are full at first, then incremental, and full again after a replica is gone", async () => {
    const { clock, sent, copies } = startHeartbeats(async () => ANSWER);
    copies.set(0, report(0)).set(1, report(1));
    await clock.advance(500);
    await clock.advance(1_000);
    copies.set(1, report(1, 2));
    await clock.advance(1_000);
    copies.delete(0);
    await clock.advance(1_000);
    expect(sent.map((one) => [one.copies, one.complete])).toEqual([
      [[0, 1], true],
      [[], false],
      [[1], false],
      [[1], true],
    ]);
  });

  test("report a lag only when its magnitude changes", async () => {
    const { clock, sent, copies } = startHeartbeats(async () => ANSWER);
    for (const lag of [100, 110, 90, 1_000, 0, 0]) {
      copies.set(0, leading(lag));
      await clock.advance(1_000);
    }
    expect(sent.map((one) => one.copies.length)).toEqual([1, 0, 0, 0, 1, 1, 0]);
  });

  test("are sent at once when something changes, at most every 50 ms", async () => {
    const { clock, sent, heartbeats } = startHeartbeats(async () => ANSWER);
    await clock.advance(400);
    heartbeats.sendNow();
    await clock.advance(10);
    for (let news = 0; news < 10; news++) {
      heartbeats.sendNow();
      await clock.advance(5);
    }
    await clock.advance(200);
    expect(sent.map(({ atMs }) => atMs)).toEqual([0, 400, 450, 500]);
  });

  test("are sent one at a time, and changes in between follow right after", async () => {
    const waiting: ((answer: HeartbeatAnswer) => void)[] = [];
    const { clock, sent, heartbeats } = startHeartbeats(
      () => new Promise((resolve) => waiting.push(resolve)),
    );
    await clock.advance(300);
    heartbeats.sendNow();
    await clock.advance(300);
    expect(sent).toHaveLength(1);
    waiting[0]?.(ANSWER);
    await clock.advance(10);
    expect(sent.map(({ atMs }) => atMs)).toEqual([0, 600]);
  });

  test("report everything again after a lost answer, or when the controller asks", async () => {
    const { clock, sent, copies } = startHeartbeats(async (_heartbeat, count) => {
      if (count === 2) {
        throw new Error("no answer");
      }
      return { ...ANSWER, wantsAll: count === 4 };
    });
    copies.set(0, report(0));
    await clock.advance(3_500);
    expect(sent.map(({ atMs, complete }) => [atMs, complete])).toEqual([
      [0, true],
      [1_000, false],
      [2_000, true],
      [3_000, false],
      [3_050, true],
    ]);
  });

  test("log once each that the controller is unreachable, refuses them, and is back", async () => {
    let how: "answers" | "lost" | "refuses" = "answers";
    const { clock, events, heartbeats } = startHeartbeats(async () => {
      if (how === "lost") {
        throw new Error("no answer");
      }
      if (how === "refuses") {
        throw new KvError({ code: "id_taken", message: "That id is taken." });
      }
      return ANSWER;
    });
    for (const next of ["lost", "refuses", "answers"] as const) {
      await clock.advance(3_000);
      how = next;
    }
    await clock.advance(3_000);
    expect(events()).toEqual([
      "controller.heard",
      "controller.lost",
      "controller.refuses",
      "controller.back",
    ]);
    expect(heartbeats.contact).toEqual({ state: "heard" });
  });

  test("do not take a stopping controller for one that refuses them", async () => {
    const { clock, events, heartbeats } = startHeartbeats(async () => {
      throw new KvError({ code: "stopping", message: "The controller is stopping." });
    });
    await clock.advance(3_000);
    expect([events(), heartbeats.contact.state]).toEqual([["controller.lost"], "lost"]);
  });

  test("log the first response as an acceptance, also after failed attempts", async () => {
    const { clock, events } = startHeartbeats(async (_, count) => {
      if (count === 1) throw new Error("no answer");
      return ANSWER;
    });
    await clock.advance(3_000);
    expect(events()).toEqual(["controller.lost", "controller.heard"]);
  });

  test("stop when the worker stops", async () => {
    const { clock, sent, heartbeats } = startHeartbeats(async () => ANSWER);
    await clock.advance(1_500);
    heartbeats.stop();
    heartbeats.sendNow();
    await clock.advance(5_000);
    expect(sent).toHaveLength(2);
  });
});
