/** The pages over TLS, with different tokens and against a page from another origin. */
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import type { Browser, Page } from "playwright-core";
import { hasBrowser, startBrowser } from "../support/browser.ts";
import { Credentials, HOLDER_NAMES, type Holder } from "../support/credentials.ts";
import { GuardedNodes } from "../support/guarded-nodes.ts";
import type { GroupNode } from "../support/kvnode-process.ts";
import { temporaryDirectories } from "../support/temporary-directory.ts";

const newDirectory = temporaryDirectories();
const credentials = new Credentials(newDirectory());
const nodes = new GuardedNodes(credentials);
const ONLY_APP = 'The token app is limited to keys that start with "app/"';
let browser: Browser;
let leader: GroupNode;
let follower: GroupNode;
let controller: GroupNode;
let workers: GroupNode[];

/** Opens a page with the token in the browser's credential cache, as if the user had typed it. */
async function open({ url }: GroupNode, holder: Holder): Promise<Page> {
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  page.setDefaultTimeout(15_000);
  await page.goto(url.replace("//", `//me:${credentials.tokens[holder]}@`));
  return page;
}

async function says(page: Page, text: string, card?: string): Promise<void> {
  const place = card === undefined ? page : page.getByRole("region", { name: card });
  await place.getByText(text).filter({ visible: true }).first().waitFor();
}

async function write(page: Page, key: string, answer: string): Promise<void> {
  await page.fill("#write-key", key);
  await page.press("#write-key", "Enter");
  await says(page, answer, "Write Key");
}

describe.skipIf(!hasBrowser)("pages with TLS and tokens", () => {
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

  test.each([
    ["admin", "Written."],
    ["read", "Not allowed. The token read has the role read"],
  ] as const)("%s sees both pages, and a write returns: %s", async (holder, answer) => {
    for (const node of [leader, controller]) {
      const page = await open(node, holder);
      await says(page, node === leader ? "write quorum 1" : "6 partitions");
      await write(page, "other", answer);
    }
  });

  test("a token with a prefix can use its keys and gets a clear error for others", async () => {
    const page = await open(follower, "app");
    await says(page, ONLY_APP);
    await says(page, "Writes appear here");
    await write(page, "app/a", "Written.");
    await says(page, "app/a", "Changes");
    await page.press("#list-prefix", "Enter");
    await says(page, "Keys 1 to 1", "List Keys");
    await write(page, "other", ONLY_APP);
    await page.fill("#changes-prefix", "other");
    await says(page, ONLY_APP, "Changes");
    await says(await open(controller, "app"), "Open a worker's page");
    await write(await open(workers[0]!, "app"), "app/a", "Written.");
  });

  test("/swagger opens with the most restricted token", async () => {
    const page = await open(leader, "app");
    await page.goto(`${leader.url}/swagger`);
    await says(page, "/kv/{key}");
  });

  test("a revoked token is not reported as an unresponsive node", async () => {
    // Playwright answers the password dialog once, and then cancels it.
    const httpCredentials = { username: "me", password: credentials.tokens.write };
    const page = await browser.newPage({ ignoreHTTPSErrors: true, httpCredentials });
    await page.goto(leader.url);
    await says(page, "write quorum 1");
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
