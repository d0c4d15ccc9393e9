/** The shell and the Overview of a group, in a real browser. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { hasBrowser } from "../support/browser/browser.ts";
import {
  answerDialog,
  boxOf,
  cardOf,
  consoleOpener,
  expectAccessible,
  pressByKeyboard,
} from "../support/browser/console.ts";
import { call } from "../support/http/call.ts";
import { untilBody } from "../support/http/until-answer.ts";
import { freePort } from "../support/processes/free-port.ts";
import { type GroupNode, startNode } from "../support/processes/kvnode-process.ts";
import { type Group, startGroup } from "../support/processes/leader-group.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

let group: Group;
let spare: GroupNode;

describe.skipIf(!hasBrowser)("the overview of a group", () => {
  const open = consoleOpener();
  beforeAll(async () => {
    const place = { HOST: "127.0.0.1", PORT: String(freePort()), NODE_ID: "spare" };
    spare = startNode({ ...place, ROLE: "follower" });
    group = await startGroup({ followers: 2, env: { WRITE_QUORUM: "1" } });
  });
  afterAll(async () => {
    spare?.kill("SIGKILL");
    await group?.stop();
  });

  test("shows the nodes, their traffic and the first keys, which stay text", async () => {
    const key = "<img src=x onerror=alert(1)>";
    const write = () =>
      call("PUT", `${group.leader.url}/kv/${encodeURIComponent(key)}`, { value: 1 });
    await write();
    const page = await open(group.leader.url);
    await page.getByText("A write waits for 1 of 2 followers").waitFor();
    await boxOf(page, group.followers[0]!.id).getByText("no lag").waitFor();
    const latency = cardOf(page, "Traffic").getByRole("definition").nth(2);
    await waitUntil(async () => (await write()) && /\d m?s/.test(await latency.innerText()), {
      what: "the latency of writes",
    });
    await expectAccessible(page);

    await pressByKeyboard(page, cardOf(page, "First keys").getByRole("link", { name: key }));
    await page.locator("[aria-current]").getByText("Keys").waitFor();
    expect(new URLSearchParams(page.url().split("?")[1]).get("key")).toBe(key);
    await page.goBack();
    await cardOf(page, "Nodes").waitFor();
  });

  test("opens a binary key from the first keys", async () => {
    await call("PUT", `${group.leader.url}/kv/?key=Ymlu_w&keyEncoding=base64`, { value: "found" });
    const page = await open(group.leader.url);
    await cardOf(page, "First keys").getByRole("link", { name: /^bin/ }).click();
    await cardOf(page, "Key").getByText("found", { exact: true }).waitFor();
  });

  test("adds and removes a member from a follower, and explains a refusal", async () => {
    const page = await open(group.followers[0]!.url);
    const members = cardOf(page, "Members");
    const add = async (address: string) => {
      await members.getByLabel("Address of a running").fill(address);
      await page.keyboard.press("Enter");
      await answerDialog(page, "Add");
    };
    await add(`127.0.0.1:${freePort()}`);
    await members.getByText("Request failed.").waitFor();
    await waitUntil(() => call("GET", `${spare.url}/health`), { what: "the spare node" });
    await add(spare.url);
    await boxOf(page, "spare").getByText("follower").waitFor();
    await untilBody(`${spare.url}/members`, ({ changing }) => changing === null);
    await members.getByText(`Added ${spare.url}.`).waitFor();
    await add(spare.url);
    await members.getByText(`${spare.url} is already a member.`).waitFor();

    await pressByKeyboard(page, members.getByRole("button", { name: "Remove spare" }));
    await answerDialog(page, "Remove spare");
    await members.getByText("Removed spare.").waitFor();
    await boxOf(page, "spare").waitFor({ state: "detached" });
  });

  test("shows a lost leader with what to do, and promotes another follower", async () => {
    const [here, other] = group.followers as [GroupNode, GroupNode];
    const page = await open(here.url);
    await boxOf(page, group.leader.id).getByText("leader").last().waitFor();
    group.leader.kill("SIGKILL");
    await boxOf(page, group.leader.id).getByText("down").waitFor();
    await cardOf(page, "Warnings").getByText("kvnode promote --node").waitFor();
    await expectAccessible(page);

    await pressByKeyboard(page, page.getByRole("button", { name: `Promote ${other.id}` }));
    await answerDialog(page, `Promote ${other.id}`);
    await boxOf(page, other.id).getByText("now the leader", { exact: true }).waitFor();
    await page.getByText(`Node "${group.leader.id}" is not connected.`).waitFor();

    other.kill("SIGKILL");
    await page.getByText("There is no leader.").waitFor();
    await pressByKeyboard(page, page.getByRole("button", { name: `Promote ${here.id}` }));
    await answerDialog(page, `Promote ${here.id}`);
    await pressByKeyboard(page, page.getByRole("button", { name: "Force the promotion" }));
    await answerDialog(page, "Promote and accept the loss");
    await page.getByText(`${here.id} is the leader.`).waitFor();

    here.kill("SIGKILL");
    await page.getByText(`${here.id} is not responding.`).waitFor();
  });
});
