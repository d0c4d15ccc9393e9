/** The page of a durable group asks for confirmation before it changes the write quorum. */
import { expect, test } from "bun:test";
import { hasBrowser, openPage, startBrowser } from "../support/browser.ts";
import { call } from "../support/call.ts";
import { Credentials } from "../support/credentials.ts";
import { GuardedNodes } from "../support/guarded-nodes.ts";
import { temporaryDirectories } from "../support/temporary-directory.ts";

const makeDirectory = temporaryDirectories();

test.skipIf(!hasBrowser)(
  "quorum 0 needs a confirmation, and the page warns while it is set",
  async () => {
    await using nodes = new GuardedNodes(new Credentials(makeDirectory()));
    await using browser = await startBrowser();
    const [leader] = await nodes.group({});
    const { page, faults } = await openPage(browser, leader.url);
    const press = (name: string) => page.getByRole("button", { name, exact: true }).click();
    const quorum = async () => (await call("GET", `${leader.url}/config`)).body.writeQuorum;
    await press("0");
    expect(await page.getByRole("dialog").innerText()).toContain("can lose writes");
    await press("Cancel");
    await press("Try every quorum");
    await press("Cancel");
    expect(await quorum()).toBe(1);
    await press("0");
    await press("Set it to 0");
    await page.getByText("No safe failover.").waitFor();
    expect(await quorum()).toBe(0);
    expect(faults).toEqual([]);
  },
);
