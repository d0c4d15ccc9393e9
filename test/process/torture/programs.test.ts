/** Would the torture's programs find what they look for? At a real node, with planted mistakes. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { createSeededRandom } from "../../../src/base/random.ts";
import { Client } from "../../../src/client/client.ts";
import type { Lock, LockOptions } from "../../../src/client/lock.ts";
import type { AddOptions, Entry } from "../../../src/client/types.ts";
import { freePort } from "../../support/free-port.ts";
import { type GroupNode, startNode, waitUntilReady } from "../../support/kvnode-process.ts";
import { startLosingProxy } from "../../support/losing-proxy.ts";
import { waitUntil } from "../../support/wait-until.ts";
import { Ledger } from "./ledger.ts";
import { Programs } from "./programs.ts";
import { Tally } from "./tally.ts";

let node: GroupNode;

beforeAll(async () => {
  const env = { HOST: "127.0.0.1", PORT: String(freePort()), WRITE_QUORUM: "0" };
  node = startNode({ ...env, ROLE: "leader", NODE_ID: "alone" });
  await waitUntilReady(node);
});

afterAll(async () => {
  node.kill("SIGTERM");
  await node.finished;
});

/** What is found when every tenth answer to a change is lost. */
async function found(label: string, Connected: typeof Client): Promise<readonly string[]> {
  let changes = 0;
  const proxy = await startLosingProxy(node.url, (call) => {
    return call === "POST /batch" && ++changes % 10 === 0 ? "lose-answer" : undefined;
  });
  const tally = new Tally();
  const programs = new Programs({
    ...{ label, tally, urls: [proxy.url], ledger: new Ledger() },
    random: createSeededRandom(7),
    connect: (urls) => new Connected(urls),
  });
  const worked = () => tally.increments > 100 && tally.held > 15;
  await waitUntil(worked, { what: "the programs to do something", timeoutMs: 40_000 });
  await programs.stop();
  const wrong = await programs.judge();
  await proxy.stop();
  return wrong;
}

test("the product's client takes turns and counts exactly, though answers are lost", async () => {
  expect(await found("honest", Client)).toEqual([]);
});

test("a client that repeats increments without their idempotency key is found out", async () => {
  class Repeating extends Client {
    override async add(key: string, by = 1, options: AddOptions = {}): Promise<Entry<number>> {
      const once = () => super.add(key, by, { ...options, idempotencyKey: null });
      return await once().catch(once);
    }
  }
  const wrong = (await found("repeating", Repeating)).join("\n");
  expect(wrong).toMatch(/repeating-count0: \d+ increments were applied, and it stands at \d+/);
  expect(wrong).toMatch(/nobody was told \d+ \(after [\w-]{36} from [\d.]+ to [\d.]+ ms\)/);
});

test("a client that takes a lock without asking whether it is free is found out", async () => {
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
