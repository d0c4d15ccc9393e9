/** The Keys view of a group, in a real browser. Each test has its own prefix. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { RedisClient } from "bun";
import type { Locator, Page } from "playwright-core";
import { pathOfKey } from "#server/console/keys/paths.ts";
import { hrefOf, type RouteParameters } from "#server/console/shell/route.ts";
import { hasBrowser } from "../support/browser/browser.ts";
import {
  answerDialog,
  cardOf,
  consoleOpener,
  createKey,
  expectAccessible,
  pressByKeyboard,
} from "../support/browser/console.ts";
import { call } from "../support/http/call.ts";
import { freePort } from "../support/processes/free-port.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { Nodes } from "../support/processes/nodes.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

let leader: GroupNode;
let follower: GroupNode;

const urlOf = (key: string, query = "") => pathOfKey(leader.url, key, query);
const get = (key: string) => call("GET", urlOf(key));
const put = (key: string, value: unknown, more = {}) => call("PUT", urlOf(key), { value, ...more });
const putAll = (keys: readonly string[]) =>
  call("POST", `${leader.url}/batch`, { do: keys.map((key) => ({ put: key, value: 1 })) });

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const valueBox = (page: Page, name = "Value") => page.getByRole("group", { name });
const editor = (page: Page) => page.locator("textarea");
const names = (page: Page) => page.getByRole("tree").locator(".keys-name");

const rowOf = (page: Page, name: string) =>
  page.getByRole("table", { name }).getByRole("row").nth(1).getByRole("cell");

async function send(...commands: (string | string[])[]): Promise<void> {
  const redis = new RedisClient(`redis://127.0.0.1:${leader.env.REDIS_PORT}`);
  for (const command of commands) {
    const [name, ...args] = Array.isArray(command) ? command : command.split(" ");
    await redis.send(name!, args);
  }
  redis.close();
}

/** Waits until the elements have exactly these texts. */
async function untilTexts(elements: Locator, texts: readonly string[]): Promise<void> {
  let last: readonly string[] = [];
  const isThere = async () => {
    last = await elements.allTextContents();
    return Bun.deepEquals(last, texts);
  };
  await waitUntil(isThere, { what: "the texts" }).catch(() => expect(last).toEqual(texts));
}

describe.skipIf(!hasBrowser)("the Keys view", () => {
  const openUrl = consoleOpener();
  async function open(parameters: RouteParameters, node = leader): Promise<Page> {
    const page = await openUrl(`${node.url}/${hrefOf("keys", parameters)}`);
    await page.getByText("Writes appear here as they commit.").waitFor();
    return page;
  }

  const nodes = new Nodes();
  beforeAll(async () => {
    follower = nodes.start({ NODE_ID: "follower", ROLE: "follower" });
    const own = { FOLLOWERS: follower.url, WRITE_QUORUM: "1", REDIS_PORT: String(freePort()) };
    leader = nodes.start({ NODE_ID: "leader", ...own });
    await nodes.ready(leader, follower);
  });
  afterAll(() => nodes[Symbol.asyncDispose]());

  test("opens odd keys from the tree, and shows markup as text", async () => {
    const page = await open({});
    await page.getByText("There are no keys yet.").waitFor();
    const markup = '<img src="x" onerror="document.title=1">';
    const keys = [" two  spaces", "%2F", ".", "..", markup, "a/", "a//b", "🎉".repeat(200)];
    for (const key of keys) await put(key, `${markup} ${key}`);
    // Counts follow live changes only after a pause, which grows with the machine's load.
    await page.reload();
    await page.getByRole("treeitem", { name: "a/ 2 keys" }).click();
    await page.getByRole("treeitem", { name: /^\/ 1 key/ }).click();
    await untilTexts(names(page), [...keys.slice(0, 6), "a/", "/", "b", keys[7]!]);
    for (const [index, key] of keys.entries()) {
      await page.locator(".keys-row-key").nth(index).click();
      await untilTexts(valueBox(page), [`${markup} ${key}`]);
      expect(await cardOf(page, "Key").getByRole("heading").textContent()).toBe(key);
    }
    expect(await page.locator("main img").count()).toBe(0);
    await expectAccessible(page);
  });

  test("pages through a collection, follows its changes, and deletes it", async () => {
    const redis = new RedisClient(`redis://127.0.0.1:${leader.env.REDIS_PORT}`);
    const elements = Array.from({ length: 50 }, (_, index) => `job ${index}`);
    await redis.send("RPUSH", ["jobs", ...elements, "<b>last</b>"]);
    const page = await open({ key: "jobs" }, follower);
    await page.getByRole("treeitem", { name: "jobs list, 51 elements" }).waitFor();
    await page.getByText("1–50 of 51").waitFor();
    await button(page, "Next").click();
    const cells = page.getByRole("table", { name: "Members" }).getByRole("cell");
    await untilTexts(cells, ["50", "<b>last</b>"]);
    await redis.rpush("jobs", Buffer.from([0xff, 0]));
    redis.close();
    await untilTexts(cells, ["50", "<b>last</b>", "51", "hex ff 00"]);
    for (const name of ["Edit", "Set TTL"])
      expect(await button(page, name).isDisabled()).toBe(true);
    await expectAccessible(page);
    await button(page, "Delete …").click();
    await answerDialog(page, "Delete");
    await page.getByText("There is no such key.").waitFor();
  });

  test("reverses and searches a ranking, and pages from both of its ends", async () => {
    const scores = Array.from({ length: 6_000 }, (_, at) => [`${at}`, `player ${at}`]);
    await send(["ZADD", "ranking", ...scores.flat()]);
    const page = await open({ key: "ranking" }, follower);
    for (const [name, range, top] of [
      ["Last", "5,951–6,000", 5950],
      ["Previous", "5,901–5,950", 5900],
      ["Next", "5,951–6,000", 5950],
      ["Reverse", "1–50", 5999],
      ["Next", "51–100", 5949],
      ["Last", "5,951–6,000", 49],
      ["First", "1–50", 5999],
    ] as const) {
      await button(page, name).click();
      await page.getByText(`${range} of 6,000`).waitFor();
      await untilTexts(rowOf(page, "Members"), [`${top}`, `player ${top}`]);
    }
    await page.getByLabel("Find text").fill("player 0");
    await page.getByText("1 match on this page").waitFor();
    await untilTexts(rowOf(page, "Members"), ["0", "player 0"]);
  });

  test("opens a stack trace in full, and keeps it after the job has changed", async () => {
    const lines = Array.from({ length: 40 }, (_, at) => `at step (C:\\new.js:${at})`);
    const stored = JSON.stringify([lines.join("\n")]);
    await send(["HSET", "failed", "stacktrace", stored]);
    const page = await open({ key: "failed" });
    await pressByKeyboard(page, button(page, "stacktrace"));
    await untilTexts(valueBox(page), [
      `[\n  "${lines.join("\n    ").replaceAll("\\", "\\\\")}"\n]`,
    ]);
    await expectAccessible(page);
    await send("HSET failed stacktrace retried");
    await page.getByText("retried").waitFor();
    await button(page, "Show as stored").click();
    await untilTexts(valueBox(page), [stored]);
    await answerDialog(page, "Close");
  });

  test("shows a stream's groups, consumers and pending entries as they change", async () => {
    await send("XADD mail 1-0 to ada", "XADD mail 2-0 to bob", "XGROUP CREATE mail a&b 0");
    await send("XREADGROUP GROUP a&b ann COUNT 1 STREAMS mail >");
    const page = await open({ key: "mail" }, follower);
    await button(page, "Groups").click();
    await untilTexts(rowOf(page, "Groups"), ["a&b", "1", "1", "1", "1-0"]);
    await button(page, "a&b").click();
    await page.getByRole("row", { name: /^ann 1 \d+ s$/ }).waitFor();
    await button(page, "Pending").click();
    await page.getByRole("row", { name: /^1-0 ann \d+ s 1$/ }).waitFor();
    await expectAccessible(page);
    await button(page, "1-0").click();
    await untilTexts(valueBox(page, "to"), ["ada"]);
    await answerDialog(page, "Close");
    await send("XACK mail a&b 1-0");
    await page.getByText("Nothing here.").waitFor();
  });

  test("searches keys by pattern and type, and then offers no Delete all", async () => {
    await send("HSET u:1:cart a 1", "SET u:1:name Ada", "SET u:2:cart none");
    const page = await open({});
    await page.getByRole("searchbox").fill("u:*:cart");
    await untilTexts(names(page), ["u:1:cart", "u:2:cart"]);
    expect(await button(page, "Delete all …").count()).toBe(0);
    await page.getByRole("combobox", { name: "Show" }).selectOption("hash");
    await page.reload();
    await untilTexts(names(page), ["u:1:cart"]);
    await send("DEL u:1:cart");
    await page.getByText("No key matches.").waitFor();
  });

  test("takes ? and [ for a pattern, unless a key starts with the text", async () => {
    await putAll(["q:1", "q:2", "q:10", "q:page?id=1", "q:page-id="]);
    const page = await open({});
    for (const [search, ...keys] of [
      ["q:?", "q:1", "q:2"],
      ["q:page?id=", "q:page?id=1"],
      ["q:[2-9]", "q:2"],
    ] as const) {
      await page.getByRole("searchbox").fill(search);
      await untilTexts(names(page), keys);
    }
  });

  test("says that a key which expired during an edit has no TTL to keep", async () => {
    await put("lease", "held", { ttl: "1h" });
    const page = await open({ prefix: "lease", key: "lease" });
    const ttl = page.getByLabel("TTL (optional)");
    await button(page, "Edit").click();
    expect(await ttl.getAttribute("placeholder")).toBe("unchanged");
    await call("PATCH", urlOf("lease"), { ttl: "1ms" });
    await waitUntil(async () => (await get("lease")).status === 404, { what: "the expiry" });
    await button(page, "Save").click();
    await page.getByText("Its TTL is gone: enter one, or your value will never expire.").waitFor();
    expect(await ttl.getAttribute("placeholder")).toStartWith("none");
    await ttl.fill("2 days");
    await button(page, "Create again").click();
    await page.getByRole("timer").getByText("1 d 23 h").waitFor();
  });

  test("searches, pages, opens a key and deletes a prefix by keyboard", async () => {
    await putAll(Array.from({ length: 105 }, (_, index) => `t/many:${100 + index}`));
    await putAll(["t/other/1", "t/z"]);
    const page = await open({});
    const { keyboard } = page;
    await pressByKeyboard(page, page.getByRole("searchbox"), "t");
    await keyboard.type("/");
    await untilTexts(names(page), ["t/many:", "t/other/", "t/z"]);
    await cardOf(page, "Largest prefixes").getByText("105 keys").waitFor();

    await pressByKeyboard(page, page.getByRole("tree"), "ArrowRight");
    await page.getByRole("treeitem", { name: "Show more" }).waitFor();
    for (const key of ["End", "ArrowUp", "ArrowUp", "Enter"]) await keyboard.press(key);
    await page.getByRole("treeitem", { name: "204" }).waitFor();
    await keyboard.press("Enter");
    await cardOf(page, "Key").getByRole("heading", { name: "t/many:200" }).waitFor();
    expect(page.url()).toEndWith("#/keys?prefix=t/&key=t/many:200");

    for (const key of ["ArrowLeft", "Delete"]) await keyboard.press(key);
    await answerDialog(page, "Cancel");
    expect((await get("t/many:100")).status).toBe(200);
    await keyboard.press("Delete");
    await answerDialog(page, "Delete 105 keys");
    await untilTexts(names(page), ["t/other/", "t/z"]);
    await page.getByText("There is no such key.").waitFor();

    await page.getByRole("searchbox").fill("t/other/1");
    await keyboard.press("Enter");
    await untilTexts(valueBox(page), ["1"]);
  });

  test("creates, edits and deletes a key at a follower, and keeps its JSON and TTL", async () => {
    const key = "price/€ 1.. %2F";
    const page = await open({ prefix: "price/" }, follower);
    await createKey(page, { key, value: '{"a":' });
    await page.getByText("Not sent.").waitFor();
    await createKey(page, { key, value: '{"b":1.10,"1":2.50}', ttl: "2 weeks" });
    await page.getByText("The ttl 2 weeks is not a duration").waitFor();
    await page.getByLabel("TTL (optional)").fill("3d");
    await page.keyboard.press("Enter");
    await page
      .getByText("confirmed by 1 follower (1 required) and acknowledged by leader")
      .waitFor();
    await untilTexts(valueBox(page), ['{\n  "b": 1.10,\n  "1": 2.50\n}']);
    expect(await page.locator(":focus").getAttribute("aria-label")).toBe("Key");
    await page.getByRole("treeitem", { name: "days left" }).waitFor();
    await page.getByText('from node "follower"').waitFor();
    await page.getByLabel("Read level").selectOption("linearizable");
    await page.getByText('from node "leader"').waitFor();

    await pressByKeyboard(page, button(page, "Edit"));
    await editor(page).fill((await editor(page).inputValue()).replace("2.50", "3.50"));
    // A renewal does not change the version.
    await call("PATCH", urlOf(key), { ttl: "1000h" });
    await pressByKeyboard(page, button(page, "Save"));
    await valueBox(page).getByText("3.50").waitFor();
    expect((await get(key)).text).toContain('"value":{"b":1.10,"1":3.50}');
    await page.getByRole("timer").getByText("41 d").waitFor();

    await pressByKeyboard(page, button(page, "Change TTL"));
    await page.getByLabel("New TTL").fill("9 d 5 h 30 min");
    await page.keyboard.press("Enter");
    await page.getByRole("timer").getByText("9 d 5 h").waitFor();
    await pressByKeyboard(page, button(page, "Change TTL"));
    await page.getByLabel("New TTL").fill("50m");
    await page.keyboard.press("Enter");
    await page
      .getByRole("timer")
      .getByText(/^4\d min \d+ s$/)
      .waitFor();
    await pressByKeyboard(page, button(page, "Change TTL"));
    await pressByKeyboard(page, button(page, "Remove TTL"));
    await page.getByRole("timer").getByText("none").waitFor();

    await pressByKeyboard(page, button(page, "Delete …"));
    await answerDialog(page, "Delete");
    await page.getByText("No key starts with “price/”.").waitFor();
    expect((await get(key)).status).toBe(404);
  });

  test("keeps the type of Redis values, and shows the start of a large one", async () => {
    const redis = new RedisClient(`redis://127.0.0.1:${leader.env.REDIS_PORT}`);
    await redis.set("r:bytes", new Uint8Array([0x41, 0xff]));
    await redis.set("r:digits", "7");
    await redis.set("r:large", "word ".repeat(200_000));
    redis.close();
    const page = await open({ prefix: "r:", key: "r:bytes" });
    const save = async (text: string) => {
      await button(page, "Edit").click();
      await editor(page).fill(text);
      await button(page, "Save").click();
      await page.getByText("Saved.").waitFor();
    };
    await valueBox(page).getByText("000000 41 ff A.").waitFor();
    await save("00 fe ff");
    expect((await get("r:bytes")).body.base64).toBe("AP7/");
    await page.getByRole("treeitem", { name: "r:digits" }).click();
    await untilTexts(valueBox(page), ["7"]);
    await save("8");
    expect((await get("r:digits")).body.value).toBe("8");
    await page.getByRole("treeitem", { name: "r:large" }).click();
    await page.getByText("This is only the start of the value.").waitFor();
    expect((await valueBox(page).textContent())?.length).toBeLessThan(50_000);
  });

  test("counts down the TTL of a field, and drops the field when it expires", async () => {
    await send("HSET f:codes ann 1 ben 2", "HEXPIRE f:codes 3000 FIELDS 1 ann");
    const page = await open({ prefix: "f:", key: "f:codes" });
    const table = page.getByRole("table", { name: "Members" });
    await table.getByRole("row", { name: /ann 1 49 min \d+ s/ }).waitFor();
    await table.getByRole("row", { name: "ben 2 none" }).waitFor();
    await send("HPEXPIRE f:codes 100 FIELDS 1 ann");
    await untilTexts(table.getByRole("cell"), ["ben", "2"]);
  });

  test("shows the count of a HyperLogLog, and the set bits of a bitmap", async () => {
    await send("PFADD p:sparse a b c", `PFADD p:dense e${[...Array(5_000).keys()].join(" e")}`);
    await send("SETBIT p:text 7 1", "SETBIT p:text 100 1", "BITFIELD p:bytes SET u9 0 511");
    const page = await open({ prefix: "p:" });
    const counts = { "p:sparse": "about 3", "p:dense": "about 4,968" };
    const bits = { "p:text": "2 (at 7, 100)", "p:bytes": "9 (at 0, 1, 2, 3, 4, 5, 6, 7, …)" };
    for (const [name, fact] of Object.entries({ ...counts, ...bits })) {
      await page.getByRole("treeitem", { name }).click();
      await untilTexts(page.locator(".keys-facts dd").nth(2), [fact]);
      expect(await page.locator(".keys-value pre").textContent()).toStartWith("000000  ");
    }
  });

  test("keeps what the user types when the key changes, and shows the conflict", async () => {
    await put("c", "first");
    const page = await open({ prefix: "c", key: "c" });
    await put("c", "second");
    await untilTexts(valueBox(page), ["second"]);
    async function conflict(theirs: string): Promise<void> {
      await button(page, "Edit").click();
      await editor(page).fill("mine");
      await put("c", theirs);
      await page.getByText("The key changed while you were editing.").waitFor();
      await button(page, "Save").click();
      await untilTexts(valueBox(page, "Theirs"), [theirs]);
      expect([await editor(page).inputValue(), (await get("c")).body.value]).toEqual([
        "mine",
        theirs,
      ]);
    }
    await conflict("third");
    await expectAccessible(page);
    await pressByKeyboard(page, button(page, "Take theirs"));
    await untilTexts(valueBox(page), ["third"]);
    await conflict("fourth");
    await pressByKeyboard(page, button(page, "Overwrite"));
    await untilTexts(valueBox(page), ["mine"]);

    await createKey(page, { key: "c", value: "new" });
    await page.getByText("This key already exists.").waitFor();
    expect((await get("c")).body.value).toBe("mine");
    await page.getByRole("treeitem").first().click();
    await untilTexts(valueBox(page), ["mine"]);
    await button(page, "New key").click();
    expect(await editor(page).inputValue()).toBe("new");
  });

  test("lists a follower's changes under the prefix, also those made during a pause", async () => {
    const page = await open({ prefix: "w/" }, follower);
    const rows = cardOf(page, "Changes").locator("tbody tr");
    const cells = rows.locator("> :not(:first-child)");
    await put("elsewhere", 1);
    const { version } = (await put("w/a", "x", { ttl: "100h" })).body;
    await untilTexts(cells, ["w/a", '"x"', "4 days", version]);
    await untilTexts(names(page), ["w/a"]);

    await button(page, "Pause").click();
    await page.getByText("Paused.").waitFor();
    await call("DELETE", urlOf("w/a"));
    await button(page, "Resume").click();
    await rows.first().getByText("deleted").waitFor();
    await page.getByText("Writes appear here").waitFor();
    await putAll([..."1234567"].map((digit) => `w/b/${digit}`));
    await rows.getByText("and 2 more").waitFor();
    await untilTexts(rows.locator("th"), [..."12345"].map((n) => `w/b/${n}`).concat("w/a", "w/a"));
    await untilTexts(names(page), ["w/b/"]);
  });

  test("opens just one new stream after one has failed", async () => {
    const page = await open({ prefix: "retry/" });
    await page.clock.install();
    let streams = 0;
    await page.route("**/watch?*", (route) => (++streams === 1 ? route.abort() : route.continue()));
    await page.reload();
    await page.getByText("Writes appear here as they commit.").waitFor();
    await page.clock.runFor(5_000);
    await put("retry/a", 1);
    await untilTexts(names(page), ["retry/a"]);
    expect(streams).toBe(2);
  });

  test("chooses a database, which is part of the link", async () => {
    await call("PUT", urlOf("in-three", "db=3"), { value: "three" });
    const page = await open({ prefix: "in-" });
    await page.getByLabel("Database").selectOption({ label: "3 (1 key)" });
    await untilTexts(names(page), ["in-three"]);
    await createKey(page, { key: "in-new", value: "1" });
    await untilTexts(names(page), ["in-new", "in-three"]);
    expect((await get("in-new")).status).toBe(404);
    await page.reload();
    await untilTexts(names(page), ["in-new", "in-three"]);
  });

  test("says whether a failed write may have been applied, and keeps the input", async () => {
    const page = await open({ prefix: "f" });
    follower.kill("SIGKILL");
    await waitUntil(async () => (await put("probe", 1)).body.outcome === "refused", {
      what: "the leader to miss its follower",
    });
    await createKey(page, { key: "f", value: "kept" });
    await cardOf(page, "New key").getByText("Refused.").waitFor();
    await leader.stop("SIGKILL");
    await button(page, "Save").click();
    await page.getByText("Outcome unknown.").waitFor();
    expect(await editor(page).inputValue()).toBe("kept");
  });
});
