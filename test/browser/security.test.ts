/** The console over TLS, with different tokens and against a page from another origin. */
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import type { Browser, Locator, Page } from "playwright-core";
import { hasBrowser, newWindow, startBrowser } from "../support/browser/browser.ts";
import { answerDialog, cardOf, createKey } from "../support/browser/console.ts";
import { Credentials, HOLDER_NAMES, type Holder } from "../support/processes/credentials.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { Nodes } from "../support/processes/nodes.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const newDirectory = temporaryDirectories();
const credentials = new Credentials(newDirectory());
const nodes = new Nodes(credentials);
const ONLY_APP = 'The token app is limited to keys that start with "app/"';
let browser: Browser;
let leader: GroupNode;
let follower: GroupNode;
let controller: GroupNode;
let workers: GroupNode[];

/** Opens a page with the token in the browser's credential cache, as if the user had typed it. */
async function open({ url }: GroupNode, holder: Holder, route = "keys"): Promise<Page> {
  const page = await newWindow(browser, { ignoreHTTPSErrors: true });
  await page.goto(`${url.replace("//", `//me:${credentials.tokens[holder]}@`)}/#/${route}`);
  return page;
}

async function says(page: Page, text: string, card?: string): Promise<void> {
  const place = card === undefined ? page : cardOf(page, card);
  await place.getByText(text).filter({ visible: true }).first().waitFor();
}

describe.skipIf(!hasBrowser)("the console with TLS and tokens", () => {
  beforeAll(async () => {
    follower = nodes.start({ ...credentials.env, ROLE: "follower" });
    leader = nodes.start({ ...credentials.env, FOLLOWERS: follower.url, WRITE_QUORUM: "1" });
    [browser, { controller, workers }] = await Promise.all([
      startBrowser(),
      nodes.cluster(newDirectory()),
    ]);
    await nodes.ready(leader, follower);
  });
  afterEach(async () => {
    for (const context of browser.contexts()) await context.close();
  });
  afterAll(() => Promise.all([nodes[Symbol.asyncDispose](), browser.close()]));

  test("an admin writes, reads at each worker and deletes a prefix at a controller", async () => {
    const page = await open(controller, "admin");
    await says(page, "Writes appear here");
    await createKey(page, { key: "demo/1", value: "00 ff", type: "Bytes (hex)" });
    await says(page, "confirmed by 1 other replica (1 required)");
    await says(page, "2 bytes: 00 ff", "Changes");
    const { partition } = (await nodes.ask(controller, "GET /map?key=demo/1", { as: "read" })).body;
    await says(page, `Partition${partition}`, "Key");
    expect(await page.getByLabel("Read level").inputValue()).toBe("linearizable");
    await page.getByRole("button", { name: "Compare nodes" }).click();
    await says(page, "3 of 3 nodes responded, and they agree.");

    const isAtW2 = page.waitForResponse((answer) => answer.url().includes("/via/w2/kv/demo"));
    await page.getByLabel("Send to").selectOption("w2");
    expect((await isAtW2).status()).toBe(200);
    // The tree loads again, and its cursor moves to the open key when that appears.
    await page.getByRole("treeitem", { selected: true }).waitFor();
    await page.getByRole("tree").press("Home");
    await page.keyboard.press("Delete");
    await answerDialog(page, "Delete 1 key");
    await says(page, "Deleted 1 key");
    await says(page, "There is no such key.");
  });

  test.each(["follower", "worker"] as const)(
    "a token that may only read sees all nodes at a %s, and why it can't change them",
    async (kind) => {
      const isGroup = kind === "follower";
      const page = await open(isGroup ? follower : workers[0]!, "read");
      await page.getByRole("link", { name: "Overview" }).click();
      await says(page, "Healthy.");
      // A second node's memory is known only if that node has accepted the token.
      await cardOf(page, "Nodes").getByText("MiB").nth(1).waitFor();
      await says(page, "This needs a token with the role admin; read has the role read.");
      const control = page.getByRole("button", { name: isGroup ? "Add member" : "Drain w1" });
      expect(await control.isDisabled()).toBe(true);
      expect(await page.getByRole("main").innerText()).not.toContain("http://");
    },
  );

  test("a token that may only read sees a key, and why it can't change it", async () => {
    await nodes.ask(leader, "PUT /kv/seen", { as: "admin", body: { value: "visible" } });
    const page = await open(leader, "read", "keys?key=seen");
    await says(page, "visible", "Key");
    await says(page, "This needs a token with the role write; read has the role read.");
    for (const name of ["New key", "Edit", "Delete …", "Set TTL"]) {
      expect(await page.getByRole("button", { name }).isDisabled()).toBe(true);
    }
  });

  test.each(["follower", "worker", "controller"] as const)(
    "a token with a prefix starts at its keys at a %s, and gets a clear error for others",
    async (kind) => {
      const page = await open({ follower, worker: workers[0]!, controller }[kind], "app");
      await says(page, "Writes appear here");
      expect(await page.getByRole("searchbox").inputValue()).toBe("app/");
      await createKey(page, { key: `app/${kind}`, value: "1" });
      await says(page, "Saved.");
      for (const card of ["Changes", "Keys"]) await says(page, `app/${kind}`, card);
      await createKey(page, { key: "other", value: "1" });
      await says(page, ONLY_APP, "New key");
      await page.getByRole("searchbox").fill("other");
      await says(page, ONLY_APP, "Keys");
    },
  );

  test("the Lab view says what a token may not do, and what faults need", async () => {
    const page = await open(follower, "read", "lab");
    await says(page, "This needs a token with the role admin");
    for (const name of ["0", "no delay", "Write 40 times", "Try every quorum", "Write once"]) {
      expect(await page.getByRole("button", { name, exact: true }).isDisabled()).toBe(true);
    }
    await page.getByRole("link", { name: "Faults" }).click();
    await says(page, "they need the local cluster that kvnode cluster starts");
    await says(await open(follower, "app", "lab"), "This needs a token without a prefix");
  });

  test("/swagger opens with the most restricted token", async () => {
    const page = await open(leader, "app");
    await page.goto(`${leader.url}/swagger`);
    await says(page, "The first request writes a key");
  });

  test("/swagger sends the example of a write unchanged, and needs no scrolling", async () => {
    const page = await open(leader, "write");
    await page.goto(`${leader.url}/swagger#put-/kv/-key-`);
    const answer = page.waitForResponse((response) => response.request().method() === "PUT");
    const send = page.getByRole("button", { name: "TRY" });
    const isInView = async (part: Locator) =>
      ((await part.boundingBox())?.y ?? Number.NaN) < (page.viewportSize()?.height ?? 0);
    expect(await isInView(send)).toBe(true);
    await send.click();
    expect((await answer).status()).toBe(200);
    const status = page.getByText("Response Status");
    await waitUntil(() => isInView(status), { what: "the response to scroll into view" });
  });

  test("a wrong token gets a sentence on how to sign in", async () => {
    const httpCredentials = { username: "me", password: "wrong" };
    const page = await newWindow(browser, { ignoreHTTPSErrors: true, httpCredentials });
    expect((await page.goto(leader.url))?.status()).toBe(401);
    expect(await page.locator("body").innerText()).toStartWith("The console needs a valid token.");
  });

  test("a revoked token is not reported as an unresponsive node", async () => {
    // Playwright answers the password dialog once, and then cancels it.
    const httpCredentials = { username: "me", password: credentials.tokens.write };
    const page = await newWindow(browser, { ignoreHTTPSErrors: true, httpCredentials });
    await page.goto(`${leader.url}/#/keys`);
    await says(page, "Writes appear here");
    credentials.admit(HOLDER_NAMES.filter((name) => name !== "write"));
    await says(page, "Your token is no longer valid.");
  });

  test("a page from another origin can't read or write with the user's credentials", async () => {
    await nodes.ask(leader, "PUT /kv/mine", { as: "admin", body: { value: "private" } });
    const fetch = () => new Response("<p>other</p>", { headers: { "content-type": "text/html" } });
    using other = Bun.serve({ hostname: "127.0.0.1", port: 0, tls: credentials.issue(), fetch });
    const page = await open(leader, "admin");
    await page.goto(other.url.href);
    const read = await page.evaluate(`Promise.all([
      ["/kv/mine", {}],
      ["/kv/mine", { mode: "no-cors" }],
      ["/kv/mine", { method: "DELETE" }],
      ["/batch", { method: "POST", mode: "no-cors", body: '{"do":[{"delete":"mine"}]}' }],
    ].map(([path, init]) => fetch("${leader.url}" + path, { ...init, credentials: "include" })
      .then((answer) => answer.text(), () => "")))`);
    expect(read).toEqual(["", "", "", ""]);
    // 403 and not 401: the browser did send the password.
    for (const [path, html] of [
      ["/kv/mine?level=local", '<iframe src="URL"></iframe>'],
      ["/batch", '<form method="post" action="URL"></form>'],
    ] as const) {
      const url = leader.url + path;
      const answer = page.waitForResponse(
        (each) => each.url() === url && each.request().isNavigationRequest(),
      );
      const markup = JSON.stringify(html.replace("URL", url));
      await page.evaluate(`document.body.innerHTML = ${markup}; document.forms[0]?.submit()`);
      expect((await answer).status()).toBe(403);
    }
    expect((await nodes.ask(leader, "GET /kv/mine", { as: "read" })).body.value).toBe("private");
  });
});
