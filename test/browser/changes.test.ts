/** The live list of changes on a leader's and a follower's page, in a real browser. */
import { afterAll, afterEach, beforeAll, expect, test } from "bun:test";
import type { Browser, Locator } from "playwright-core";
import { hasBrowser, openPage, startBrowser, type WatchedPage } from "../support/browser.ts";
import { call } from "../support/call.ts";
import { type HttpGroup, startHttpGroup } from "../support/http-group.ts";
import { waitUntil } from "../support/wait-until.ts";

let browser: Browser;
let group: HttpGroup;
let opened: WatchedPage | undefined;

beforeAll(async () => {
  if (!hasBrowser) return;
  [browser, group] = await Promise.all([
    startBrowser(),
    startHttpGroup({ followers: 1, writeQuorum: 1 }),
  ]);
});
afterEach(async () => {
  const { faults } = opened ?? { faults: [] };
  await opened?.close();
  opened = undefined;
  expect(faults).toEqual([]);
});
afterAll(async () => {
  await browser?.close();
  await group?.stop();
});

/** Opens the Changes card and waits until its stream is connected. */
async function openCard(url: string): Promise<Locator> {
  opened = await openPage(browser, url);
  const card = opened.page.getByRole("region", { name: "Changes" });
  await card.getByText("Writes appear here as they commit.").waitFor();
  return card;
}

const put = (key: string, value: unknown, more = {}) =>
  call("PUT", `${group.leader.url}/kv/${encodeURIComponent(key)}`, { value, ...more });

/** The text of each row without its time, newest first. */
async function shown(card: Locator): Promise<string[]> {
  const writes = await card.locator("tbody").all();
  return Promise.all(
    writes.map(async (write) => {
      const cells = await write.locator("th, td:not(.change-time)").allTextContents();
      return cells.filter((text) => text !== "").join(" ");
    }),
  );
}

async function untilShown(card: Locator, rows: readonly string[]): Promise<void> {
  let last: readonly string[] = [];
  const isThere = async () => {
    last = await shown(card);
    return Bun.deepEquals(last, rows);
  };
  await waitUntil(isThere, { what: "the changes" }).catch(() => expect(last).toEqual(rows));
}

const NODES = { leader: () => group.leader, follower: () => group.followers[0]! };

test.skipIf(!hasBrowser).each(Object.keys(NODES) as (keyof typeof NODES)[])(
  "a %s's page shows each write, and a batch as one row",
  async (kind) => {
    const card = await openCard(NODES[kind]().url);
    const first = await put("price", 1, { ttl: "1h" });
    // A watcher may miss a value that is overwritten immediately.
    await untilShown(card, [`price 1 60 min ${first.body.version}`]);
    const removed = await call("DELETE", `${group.leader.url}/kv/price`);
    const changes = Array.from({ length: 7 }, (_, index) => ({
      put: `many/${index}`,
      value: index,
    }));
    const batch = await call("POST", `${group.leader.url}/batch`, { do: changes });
    await untilShown(card, [
      `many/0 0 ${batch.body.version} many/1 1 many/2 2 many/3 3 many/4 4 and 2 more`,
      `price deleted ${removed.body.version}`,
      `price 1 60 min ${first.body.version}`,
    ]);
  },
);

test.skipIf(!hasBrowser)("changes can be filtered, paused and resumed", async () => {
  const card = await openCard(group.followers[0]!.url);
  const versions = new Map<string, string>();
  const write = async (key: string) => {
    versions.set(key, (await put(key, "x")).body.version);
  };
  const rows = (...keys: string[]) => keys.map((key) => `${key} "x" ${versions.get(key)}`);
  for (const key of ["a/1", "b/1"]) await write(key);
  await untilShown(card, rows("b/1", "a/1"));
  await card.getByLabel("Prefix").fill("a/");
  await untilShown(card, rows("a/1"));
  for (const key of ["b/2", "a/2"]) await write(key);
  await untilShown(card, rows("a/2", "a/1"));

  await card.getByRole("button", { name: "Pause changes" }).click();
  await card.getByText("Paused").waitFor();
  await write("a/3");
  expect(await shown(card)).toEqual(rows("a/2", "a/1"));
  await card.getByRole("button", { name: "Resume changes" }).click();
  await untilShown(card, rows("a/3", "a/2", "a/1"));
  expect(await card.locator(".change-time").first().textContent()).toBe("earlier");
});

test.skipIf(!hasBrowser)("only the newest 100 changes are shown", async () => {
  const card = await openCard(group.leader.url);
  for (let number = 0; number < 120; number++) await put(`counter/${number}`, number);
  await card.getByText("Showing the newest 100 of 120 changes.").waitFor();
  const rows = await shown(card);
  expect(rows).toHaveLength(100);
  expect(rows[0]).toStartWith("counter/119 ");
});
