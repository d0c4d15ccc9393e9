/** Blocking commands on a call link, and at a node that routes them. */
import { expect, test } from "bun:test";
import type { ForwardPort } from "#core/contracts/interfaces/forward-port.ts";
import type { RedisCall } from "#core/contracts/requests/operations.ts";
import { WAIT_CANCELED, type Wait, type WaitAnswer } from "#core/contracts/requests/wait.ts";
import { RoutedWaits } from "#core/routing/blocking/routed-waits.ts";
import { UNANSWERED_MAX } from "#core/routing/calls/records.ts";
import { Router } from "#core/routing/router.ts";
import type { Topology } from "#core/routing/topology.ts";
import { kvErrorOf } from "../../../../support/checks/kv-error.ts";
import { CallWorld, DONE, TIMEOUT_MS, TO } from "./call-world.ts";

const CALL: RedisCall = {
  do: "call",
  key: "jobs",
  keys: ["jobs"],
  args: ["BLPOP", "jobs", "0"],
  writes: true,
  protocol: 2,
  database: 0,
  script: undefined,
  grant: undefined,
};
const WAIT: Wait = { call: CALL, awaited: ["jobs"], type: "list", timeoutMs: Infinity };
const HOUR_MS = 3_600_000;

class WaitWorld extends CallWorld {
  /** The waits that the callee holds, and how to answer each. */
  readonly held = new Map<Wait, (answer: WaitAnswer) => void>();
  leader: string | undefined = TO;
  readonly router = new Router({
    node: this.node,
    clock: this.clock,
    forward: {
      block: (to, wait) => this.caller.block(to, wait),
      confirm: (to, receipt) => this.caller.confirm(to, receipt),
    } as ForwardPort,
    topology: {
      route: (partition) => ({ partition, ...(this.leader && { primary: this.leader }) }),
      outdated() {},
    } as Topology,
  });
  readonly routed = new RoutedWaits(this.router);

  constructor() {
    super();
    this.block = (wait) => {
      const { promise, resolve, reject } = Promise.withResolvers<WaitAnswer>();
      this.held.set(wait, resolve);
      const answer = promise.finally(() => this.held.delete(wait));
      return { answer, cancel: () => reject(WAIT_CANCELED) };
    };
    this.startCallee();
  }

  /** Resolves to the only wait that the callee holds, once there is one. */
  async arrived(): Promise<Wait> {
    await this.untilHolds(() => this.held.size === 1);
    return this.held.keys().next().value as Wait;
  }
}

test("idle waits have no timeout, hold up no call, and cost only the link's pings", async () => {
  const world = new WaitWorld();
  for (let count = 0; count < 2 * UNANSWERED_MAX; count++) world.routed.start(0, WAIT);
  await world.clock.advance(40 * TIMEOUT_MS);
  expect([world.held.size, world.dialed]).toEqual([2 * UNANSWERED_MAX, 1]);
  expect(world.received.filter(({ type }) => type === "calls")).toEqual([]);
  expect(world.received.length).toBeLessThan(200);
  expect(await world.kindOf("other")).toBe("answer");
});

test("a callee cancels the waits of a silent caller, which repeats them in doubt", async () => {
  const world = new WaitWorld();
  world.routed.start(0, WAIT);
  const first = await world.arrived();
  await world.clock.advance(HOUR_MS / 10);
  world.network.stall(TO);
  await world.untilHolds(() => world.held.size === 0, 2 * TIMEOUT_MS);
  await world.clock.advance(TIMEOUT_MS);
  world.network.resume(TO);
  const { attempt } = await world.arrived();
  expect([attempt?.serial, attempt?.resumes]).toEqual([first.attempt?.serial, true]);
  expect(attempt?.doubtMs).toBeLessThan(60_000);
});

test("a callee keeps the waits of a caller that reports a long command", async () => {
  const world = new WaitWorld();
  world.routed.start(0, WAIT);
  await world.arrived();
  world.network.stall(TO);
  world.clock.every(100, () => world.clock.longWork.reported(world.node.hello.instance));
  await world.clock.advance(2 * TIMEOUT_MS);
  expect(world.held.size).toBe(1);
});

test("a wait outlasts an hour without a leader", async () => {
  const world = new WaitWorld();
  const { answer } = world.routed.start(0, WAIT);
  await world.arrived();
  world.leader = undefined;
  world.network.cut(TO);
  await world.clock.advance(HOUR_MS);
  world.leader = TO;
  const wait = await world.arrived();
  expect(wait.attempt?.doubtMs).toBeGreaterThanOrEqual(HOUR_MS);
  world.held.get(wait)?.(DONE);
  expect(await world.outcome(answer)).toMatchObject({ node: "callee" });
});

test("without a leader, a timeout is nil only if no attempt is in doubt", async () => {
  const world = new WaitWorld();
  const sent = kvErrorOf(() => world.routed.start(0, { ...WAIT, timeoutMs: 500 }).answer);
  await world.arrived();
  world.leader = undefined;
  world.network.cut(TO);
  const unsent = world.routed.start(0, { ...WAIT, timeoutMs: 500 });
  expect(await world.outcome(unsent.answer)).toBeUndefined();
  expect(await world.outcome(sent)).toMatchObject({ outcome: "indeterminate" });
});

test("a wait that is made to expire pops nothing more", async () => {
  const world = new WaitWorld();
  const waiting = world.routed.start(0, WAIT);
  await world.arrived();
  waiting.expire?.();
  expect(await world.outcome(waiting.answer)).toBeUndefined();
  expect(world.held.size).toBe(0);
});

test("a wait in doubt still gets its element after it was made to expire", async () => {
  const world = new WaitWorld();
  const waiting = world.routed.start(0, WAIT);
  await world.arrived();
  world.leader = undefined;
  world.network.cut(TO);
  await world.untilHolds(() => world.held.size === 0);
  waiting.expire?.();
  world.leader = TO;
  const wait = await world.arrived();
  expect(wait.timeoutMs).toBe(0);
  world.held.get(wait)?.(DONE);
  expect(await world.outcome(waiting.answer)).toMatchObject({ node: "callee" });
});

test("a node needs only as many records as it has waits at one time", async () => {
  const world = new WaitWorld();
  const retryIds = new Set<string | undefined>();
  for (let count = 1; count <= 20; count++) {
    const { answer } = world.routed.start(0, WAIT);
    const wait = await world.arrived();
    expect(wait.attempt?.serial).toBe(count);
    retryIds.add(wait.attempt?.retryId);
    world.held.get(wait)?.(DONE);
    await world.outcome(answer);
  }
  expect(retryIds.size).toBe(1);
});

test("a forwarded wait is blocked when its leader says so", async () => {
  let reports = 0;
  const wait = { ...WAIT, onBlocked: () => void reports++ };
  const world = new WaitWorld();
  world.routed.start(0, wait);
  const held = await world.arrived();
  expect(reports).toBe(0);
  held.onBlocked?.();
  await world.untilHolds(() => reports === 1);
});
