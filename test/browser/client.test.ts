/** The client in a page served by a node. It connects to that node without an address. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import type { Browser } from "playwright-core";
import { hasBrowser, newWindow, openPage, startBrowser } from "../support/browser/browser.ts";
import { startLosingProxy } from "../support/faults/losing-proxy.ts";
import { type HttpGroup, startHttpGroup } from "../support/in-process/http-group.ts";

let browser: Browser;
let group: HttpGroup;

async function clientScript(): Promise<string> {
  const entrypoints = [join(import.meta.dir, "client-in-page.ts")];
  const { outputs } = await Bun.build({ entrypoints, target: "browser", format: "iife" });
  return (await outputs[0]?.text()) ?? "";
}

/** Runs the script in that node's page and returns its result. */
async function runAt(node: string, script: string): Promise<unknown> {
  const { page, faults, close } = await openPage(browser, node);
  await page.evaluate(await clientScript());
  const result = await page.evaluate(`(async () => { ${script} })()`);
  expect(faults).toEqual([]);
  await close();
  return result;
}

describe.skipIf(!hasBrowser)("the client in a browser", () => {
  beforeAll(async () => {
    [browser, group] = await Promise.all([
      startBrowser(),
      startHttpGroup({ followers: 1, writeQuorum: 1 }),
    ]);
  });
  afterAll(async () => {
    await browser.close();
    await group.stop();
  });

  test("reads, writes, locks and watches", async () => {
    const result = await runAt(
      group.leader.url,
      `const kv = connect();
      const lock = await kv.lock("lock");
      await kv.put("greeting", "hello");
      const { value } = await kv.add("visitors", 2);
      await lock.release();
      for await (const { changes } of kv.watch({ prefix: "greeting" })) {
        return [value, changes[0].value, (await kv.get("greeting")).value];
      }`,
    );
    expect(result).toEqual([2, "hello", "hello"]);
  });

  test("reads the new TTL after a renewal", async () => {
    const result = await runAt(
      group.leader.url,
      `const kv = connect();
      await kv.put("session", 1);
      await kv.get("session");
      await kv.renew("session", "1h");
      return (await kv.get("session")).ttl;`,
    );
    expect(result).toMatch(/^(1h|359\ds)$/);
  });

  test("applies a resent request once, even outside a secure context", async () => {
    const proxy = await startLosingProxy(group.leader.url, (call, before) =>
      call === "POST /batch" && before === 0 ? "lose-answer" : undefined,
    );
    const page = await newWindow(browser);
    await page.goto(`${proxy.url}/health`);
    // Browsers provide this function only over HTTPS or on localhost.
    await page.evaluate("delete Crypto.prototype.randomUUID");
    await page.evaluate(await clientScript());
    const added = await page.evaluate(`connect().add("resent", 1, { idempotencyKey: null })`);
    await page.context().close();
    await proxy.stop();
    expect(added).toMatchObject({ value: 1 });
  });

  test("fails at once with the leader's address if the page can't reach the leader", async () => {
    const result = await runAt(
      group.followers[0]!.url,
      `const kv = connect(undefined, { timeout: "1h" });
      const { value } = await kv.get("greeting");
      const { code, outcome, details } = await kv.put("greeting", 1).catch((error) => error);
      return [value, code, outcome, details.leader];`,
    );
    expect(result).toEqual(["hello", "not_leader", "refused", group.leader.url]);
  });
});
