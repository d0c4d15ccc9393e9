/** Checks that the lock and counter workloads detect injected client bugs, against a real node. */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { Client } from "#tools/client/client.ts";
import type { Lock, LockOptions } from "#tools/client/lock.ts";
import type { AddOptions, Entry } from "#tools/client/types.ts";
import { startLosingProxy } from "../../support/faults/losing-proxy.ts";
import type { GroupNode } from "../../support/processes/kvnode-process.ts";
import { startAlone } from "../../support/processes/long-command.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { KeylessCounter } from "./keyless-counter.ts";
import { Ledger } from "./ledger.ts";
import { Programs } from "./programs.ts";
import { Tally } from "./tally.ts";

let node: GroupNode;

beforeAll(async () => {
  node = await startAlone({ ROLE: "leader" });
});

afterAll(() => node.stop());

/** Returns the violations found when every tenth response to a write is lost. */
async function found(label: string, Connected: typeof Client): Promise<readonly string[]> {
  let changes = 0;
  const proxy = await startLosingProxy(node.url, (call) => {
    return call === "POST /batch" && ++changes % 10 === 0 ? "lose-answer" : undefined;
  });
  const tally = new Tally();
  const programs = new Programs({
    label,
    tally,
    urls: [proxy.url],
    ledger: new Ledger(),
    random: createSeededRandom(7),
    connect: (urls) => new Connected(urls),
  });
  const worked = () => tally.increments > 100 && tally.held > 15;
  await waitUntil(worked, { what: "the workloads to make progress", timeoutMs: 40_000 });
  await programs.stop();
  const violations = await programs.check();
  await proxy.stop();
  return violations;
}

test("the real client keeps locks and counters correct when responses are lost", async () => {
  expect(await found("honest", Client)).toEqual([]);
});

test("detects a client that retries increments without their idempotency key", async () => {
  class Repeating extends Client {
    override async add(key: string, by = 1, options: AddOptions = {}): Promise<Entry<number>> {
      const once = () => super.add(key, by, { ...options, idempotencyKey: null });
      return await once().catch(once);
    }
  }
  const violations = (await found("repeating", Repeating)).join("\n");
  expect(violations).toMatch(/repeating-count0: \d+ increments were applied, but the value is \d+/);
  expect(violations).toMatch(/no client received \d+ \(after [\w-]{36} from [\d.]+ to [\d.]+ ms\)/);
});

test("detects a client that takes a lock without checking that it is free", async () => {
  class Taking extends Client {
    override async lock(name: string, options: LockOptions = {}): Promise<Lock> {
      const { version } = await this.put(name, true, { ttl: options.ttl ?? "1s" });
      const release = async () => {};
      return { name, version, signal: new AbortController().signal, release };
    }
  }
  const held = String.raw`holder\d held it with token [\d.]+ at [\d.]+ ms`;
  expect((await found("taking", Taking)).join("\n")).toMatch(
    new RegExp(`taking-lock\\d: ${held}, though ${held}`),
  );
});

test("detects a forwarder that applies an increment twice, even if its reply is lost", async () => {
  const body = JSON.stringify({ do: [{ add: "twice-0", by: 1 }] });
  const proxy = await startLosingProxy(node.url, async (_call, before) => {
    if (before > 0) await fetch(`${node.url}/batch`, { method: "POST", body });
    return before === 2 ? "lose-answer" : undefined;
  });
  const ledger = new Ledger();
  const counter = new KeylessCounter({ url: proxy.url, name: "twice", ledger, tally: new Tally() });
  for (let left = 3; left > 0; left--) await counter.increment();
  await proxy.stop();
  expect(counter.violations).toEqual([`twice-0: increment 2 at ${proxy.url} returned 3`]);
  const { value, version } = (await new Client([node.url]).get("twice-0")) ?? {};
  expect(ledger.check("twice-0", { value: "4", version })).toBeUndefined();
  expect(ledger.check("twice-0", { value: String(value), version })?.message).toMatch(/, 5 /);
});
