/** How soon a group replaces its leader, in simulated time, and when it must not. */
import { describe, expect, test } from "bun:test";
import { LEASE_WAIT_MS } from "#core/replication/leader/lease.ts";
import type { Process } from "#playground/simulation/machine.ts";
import { byTier } from "../support/runner/tier.ts";
import {
  CRASHES,
  FAILOVER_MS,
  falseRefusal,
  HARMLESS,
  rollingRestart,
  SILENCES,
  Trial,
} from "./failover-trials.ts";

const SEEDS = Array.from({ length: byTier({ quick: 1, all: 3 }) }, (_, index) => index + 1);

function run(nodes: number, fault: (trial: Trial) => void): Trial[] {
  return SEEDS.map((seed) => {
    const trial = new Trial(seed, nodes);
    fault(trial);
    // A rival would show in this time.
    trial.pass(500);
    return trial;
  });
}

describe.each([3, 5])("in a group of %d", (nodes) => {
  test.each(Object.entries(CRASHES))("writes resume when the lease ends after %s", (_, fault) => {
    for (const { pauseMs } of run(nodes, fault)) expect(pauseMs).toBeLessThan(LEASE_WAIT_MS + 200);
  });

  test.each(Object.entries(SILENCES))("%s is replaced right after the timeout", (_, fault) => {
    for (const { pauseMs, elections } of run(nodes, fault)) {
      expect(pauseMs).toBeWithin(FAILOVER_MS, FAILOVER_MS + LEASE_WAIT_MS + 200);
      expect(elections.size).toBe(1);
    }
  });

  test.each(Object.entries(HARMLESS))("there is no election after %s", (_, fault) => {
    for (const { elections } of run(nodes, fault)) expect(elections.size).toBe(0);
  });
});

describe.each([
  { commandMs: 250, clients: 2 },
  { commandMs: 250, clients: 2, work: "uncounted" },
  { commandMs: 250, clients: 2, reconnects: true },
  { commandMs: 4_000, clients: 2 },
] as const)("under the load %j", (load) => {
  /** One command with its settling, and the intervals of heartbeats and checks. */
  const delayMs = 1.25 * load.commandMs + 1_500;
  const runBusy = (slots: number[], fault: (trial: Trial) => void, afterMs = 2_000) =>
    run(3, (trial) => {
      for (const slot of slots) trial.keepBusy(slot, load);
      trial.pass(afterMs + trial.random.next() * load.commandMs);
      fault(trial);
    });

  // A node holds a client back only after its first slow command.
  test.each([
    ["one command later", 2_000 + load.commandMs, delayMs],
    ["two commands later if a client has not been slow yet", 0, delayMs + load.commandMs],
  ])("busy followers replace a frozen leader %s", (_, afterMs, laterMs) => {
    for (const { pauseMs } of runBusy([1, 2], SILENCES["a frozen leader"], afterMs)) {
      expect(pauseMs).toBeLessThan(FAILOVER_MS + laterMs);
    }
  });

  test("a busy leader notices that its followers have vanished", () => {
    runBusy([0], ({ world }) => {
      world.machine(1).kill("machine");
      const isNoticed = () => world.events.has("follower.lost");
      expect(world.runUntil(isNoticed, FAILOVER_MS + 3 * delayMs)).toBe(true);
      world.machine(2).kill("machine");
      const hasGivenUp = () => world.events.has("leader.gave_up");
      expect(world.runUntil(hasGivenUp, 2 * FAILOVER_MS + delayMs)).toBe(true);
    });
  });

  test("busy nodes keep their links", () => {
    for (const { world } of runBusy([0, 1, 2], (trial) => trial.pass(5 * FAILOVER_MS))) {
      expect([...world.events].filter((event) => event.endsWith(".lost"))).toEqual([]);
    }
  });
});

test.each([
  ["reported", 0],
  ["unreported", 1],
] as const)("a leader's long command that is %s causes %d elections", (work, count) => {
  const trials = run(3, (trial) => {
    trial.keepBusy(0, { commandMs: 5 * FAILOVER_MS, clients: 0, work });
    trial.pass(6 * FAILOVER_MS);
  });
  for (const { elections } of trials) expect(elections.size).toBe(count);
});

test("a node without a leader holds slow commands back for one timeout", () => {
  run(3, (trial) => {
    const busy = trial.keepBusy(1, { commandMs: 250, clients: 2 });
    trial.pass(1_000);
    for (const slot of [0, 2]) trial.kill(slot);
    trial.pass(100);
    const { commands } = busy;
    trial.pass(FAILOVER_MS);
    expect(busy.commands).toBe(commands);
    trial.pass(1_000);
    expect(busy.commands).toBeGreaterThan(commands);
  });
});

test("a follower reads its links after a stall before it judges its leader", () => {
  const trials = run(3, (trial) => {
    const { gate, clock } = trial.at(1).process as Process;
    // Only this node's time passes, so the leader has no reason to close the link.
    for (let stall = 0; stall < 10; stall++) {
      gate.run(() => clock.jump(FAILOVER_MS));
      trial.pass(1_050);
    }
  });
  for (const { world } of trials) expect(world.events).not.toContain("leader.lost");
});

test("a refusal that only one follower gets causes no election", () => {
  for (const { elections } of run(5, falseRefusal)) expect(elections.size).toBe(0);
});

test("a rolling restart causes one election for each leader that stops", () => {
  run(3, (trial) => expect(rollingRestart(trial)).toBe(trial.elections.size));
});
