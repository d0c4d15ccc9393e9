/** The Activity view on a controller with tokens, in a real browser. */
import { beforeAll, describe, expect, test } from "bun:test";
import { dial, redisNodes } from "../redis/nodes.ts";
import { hasBrowser } from "../support/browser/browser.ts";
import {
  answerDialog,
  cardOf,
  consoleOpener,
  expectAccessible,
  pressByKeyboard,
} from "../support/browser/console.ts";
import type { Holder } from "../support/processes/credentials.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";

const { nodes, directory } = redisNodes();
const { tokens, env } = nodes.credentials;
const MARKUP = "<img/src=x>";
let controller: GroupNode;
let workers: [GroupNode, GroupNode, GroupNode];

describe.skipIf(!hasBrowser)("the Activity view", () => {
  const open = consoleOpener();
  const openAs = (holder: Holder, query = "") =>
    open(`${controller.url}/#/activity${query}`, {
      httpCredentials: { username: "me", password: tokens[holder] },
    });

  beforeAll(async () => {
    const { TOKENS_FILE = "", PEER_SECRET = "" } = env;
    const ofWorker = () => ({ SLOWLOG_THRESHOLD: "0" });
    const secured = { TOKENS_FILE, PEER_SECRET };
    ({ controller, workers } = await nodes.cluster(directory(), secured, ofWorker));
  });

  test("shows the selected node's slow requests, clients and events", async () => {
    using wire = dial(workers[1]);
    await wire.oneByOne([`AUTH ${tokens.write}`, `CLIENT SETNAME ${MARKUP}`, `SET ${MARKUP} 1`]);
    const watch = await nodes.open(workers[1], "GET /watch?prefix=app/", { as: "app" });
    const page = await openAs("admin");
    await cardOf(page, "Clients").getByText("No Redis client is connected").waitFor();
    await pressByKeyboard(page, page.getByRole("combobox"), "ArrowDown");
    await page.waitForURL(/#\/activity\?node=w2$/);

    const slow = cardOf(page, "Slow requests");
    const link = slow.getByRole("link", { name: MARKUP });
    expect(await link.getAttribute("href")).toBe("#/keys?key=%3Cimg/src%3Dx%3E");
    await slow.getByRole("img", { name: /(followers|leader) [\d.]+ m?s/ }).waitFor();
    const clients = cardOf(page, "Clients");
    await clients.getByRole("row").filter({ hasText: MARKUP }).getByText("SET").waitFor();
    await clients.getByText("prefix app/").waitFor();
    await cardOf(page, "Events").getByText("The controller accepted this worker.").waitFor();
    await cardOf(page, "Cluster events").getByText("placed", { exact: true }).waitFor();
    expect(await page.locator("main img").count()).toBe(0);
    await expectAccessible(page);

    await pressByKeyboard(page, slow.getByRole("button", { name: "Clear" }));
    await answerDialog(page, "Clear");
    await slow.getByText("No request has taken 0 ms or longer.").waitFor();
    await watch.body?.cancel();
  });

  test("explains what a restricted token may not see", async () => {
    const page = await openAs("read");
    await cardOf(page, "Events").getByText("node.started").waitFor();
    for (const card of ["Slow requests", "Clients"]) {
      await cardOf(page, card).getByText("This needs a token with the role admin").waitFor();
    }
    const clear = page.getByRole("button", { name: "Clear" });
    expect(await clear.getAttribute("aria-disabled")).toBe("true");
    await (await openAs("app")).getByText("This needs a token without a prefix").waitFor();
  });

  test("says that a node is down, and shows the cluster's event", async () => {
    workers[2].kill("SIGKILL");
    const page = await openAs("admin", "?node=w3");
    await page.getByRole("main").getByText("w3 is down.").waitFor();
    await cardOf(page, "Cluster events").getByText("worker_down").first().waitFor();
    expect(await cardOf(page, "Slow requests").count()).toBe(0);
  });
});
