/** The API viewer at `/swagger`, in a real browser. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import type { Page, Response } from "playwright-core";
import { hasBrowser } from "../support/browser/browser.ts";
import { consoleOpener } from "../support/browser/console.ts";
import { call } from "../support/http/call.ts";
import { ApiDocument, type Operation } from "../support/http/openapi.ts";
import { untilReady } from "../support/http/until-answer.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { startHttpWorkers } from "../support/in-process/http-workers.ts";
import { LONG_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

/** Their examples name other machines, or change the members. */
const NOT_SENT = ["/admin/drain", "/members", "/members/{node}", "/pull"];

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const field = (page: Page, name: string) => page.locator(`input[data-pname="${name}"]`);
const responseOf = (page: Page) => page.locator("api-request .tab-content").first();

async function choose(page: Page, method: string, path: string): Promise<void> {
  await page.evaluate(`location.hash = "${method}-${path.replaceAll(/[{}]/g, "-")}"`);
  await page.locator(`api-request[method="${method}"][path="${path}"]`).waitFor();
}

async function send(page: Page): Promise<Response> {
  const answer = page.waitForResponse(
    (response) => response.request().resourceType() === "fetch" && response.status() !== 307,
  );
  await button(page, "TRY").click();
  return answer;
}

function hasExample({ path, tags, parameters = [], requestBody }: Operation): boolean {
  if (NOT_SENT.includes(path) || tags.includes("internal")) return false;
  return requestBody !== undefined || parameters.some(({ example }) => example !== undefined);
}

describe.skipIf(!hasBrowser)("the API viewer", () => {
  const openUrl = consoleOpener();
  let group: Awaited<ReturnType<typeof startHttpGroup>>;
  beforeAll(async () => {
    group = await startHttpGroup({ followers: 5, writeQuorum: 5 });
  });
  afterAll(() => group?.stop());

  async function open(url = group.leader.url): Promise<Page> {
    const page = await openUrl(`${url}/swagger`);
    await page.locator("nav").getByText("/health").waitFor();
    return page;
  }

  /** Sends the example of each operation at `url`, and returns those that fail. */
  async function failingExamples(url: string, writable = url): Promise<string[]> {
    const page = await open(url);
    const failures: string[] = [];
    for (const { method, path } of (await ApiDocument.of(url)).operations.filter(hasExample)) {
      await call("PUT", `${writable}/kv/greeting`, { value: "hello" });
      await choose(page, method.toLowerCase(), path);
      // The viewer offers the button only if a field has an example.
      const filled = page.locator('[data-ptype][data-example]:not([data-example=""])');
      if ((await filled.count()) > 0) await button(page, "FILL EXAMPLE").click();
      const response = await send(page);
      if (!response.ok()) failures.push(`${method} ${path}`);
    }
    return failures;
  }

  test("what was typed for one operation does not reach another", async () => {
    await call("PUT", `${group.leader.url}/kv/user:1`, { value: 1 });
    const page = await open();
    await choose(page, "get", "/kv");
    await field(page, "prefix").fill("user:");
    await page.locator("nav").getByText("/kv", { exact: true }).last().click();
    await page.locator('api-request[method="delete"]').waitFor();
    expect((await send(page)).url()).toBe(`${group.leader.url}/kv`);
    expect((await call("GET", `${group.leader.url}/kv/user:1`)).status).toBe(200);

    await choose(page, "put", "/put/{key}");
    await page.locator("textarea:visible").fill('{"value":"typed"}');
    await choose(page, "put", "/kv/{key}");
    expect((await send(page)).request().postDataJSON()).toEqual({ value: "hello" });
  });

  test("a key and the path of /via are sent as their descriptions say", async () => {
    const page = await open();
    await choose(page, "put", "/kv/{key}");
    await page.getByText("Enter the key as it is").waitFor();
    await field(page, "key").fill("a\\b");
    expect(await (await send(page)).json()).toMatchObject({ key: "a\\b" });
    await choose(page, "get", "/via/{node}/{path}");
    await field(page, "path").fill("kv/a%5Cb?level=linearizable");
    expect(await (await send(page)).json()).toMatchObject({ key: "a\\b" });
  });

  test.each<[string, Record<string, string>, string]>([
    ["/watch", {}, "caught-up"],
    ["/backup", { follow: "true" }, "position"],
  ])("%s shows its stream, until it is stopped", async (path, typed, mark) => {
    const page = await open();
    await choose(page, "get", path);
    for (const [name, value] of Object.entries(typed)) await field(page, name).fill(value);
    expect((await send(page)).status()).toBe(200);
    await responseOf(page).getByText(mark).waitFor();
    const isInView = async () =>
      ((await responseOf(page).boundingBox())?.y ?? Number.NaN) <
      (page.viewportSize()?.height ?? 0);
    await waitUntil(isInView, { what: "the stream to scroll into view" });
    await call("PUT", `${group.leader.url}/kv/user:${mark}`, { value: 1 });
    await responseOf(page).getByText(`user:${mark}`).waitFor();
    await button(page, "STOP").click();
    await button(page, "TRY").waitFor();
  });

  test("a stream that is too long for the page is stopped, with a note", async () => {
    for (let index = 0; index < 10; index++) {
      const url = `${group.leader.url}/kv/large:${index}?db=1`;
      expect((await call("PUT", url, { value: "word ".repeat(12_000) })).status).toBe(200);
    }
    const page = await open();
    await choose(page, "get", "/watch");
    await field(page, "db").fill("1");
    await send(page);
    await responseOf(page).getByText("too long for this page").waitFor();
    await button(page, "TRY").waitFor();
    await call("DELETE", `${group.leader.url}/kv?prefix=large:&db=1`);
  });

  test.if(LONG_SUITE)("each example succeeds in a partitioned cluster", async () => {
    const cluster = await startHttpWorkers({ workers: 2 });
    try {
      const { url } = cluster.workers[0]!;
      await untilReady(cluster.controller.url);
      // A worker refuses these whatever their values, and /replicate if it is the key's primary.
      const refused = ["PATCH /config", "POST /admin/promote", "POST /admin/set_quorum"];
      const failures = await failingExamples(url);
      expect(failures.filter((name) => !name.includes("/replicate"))).toEqual(refused);
      expect(await failingExamples(cluster.controller.url, url)).toEqual([]);
    } finally {
      await cluster.stop();
    }
  });

  test.if(LONG_SUITE)("each example succeeds at a leader", async () => {
    // Only followers accept /replicate.
    expect(await failingExamples(group.leader.url)).toEqual(["POST /replicate"]);
  });
});
