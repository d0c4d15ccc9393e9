/** A group has two sides. The printed advice, followed word by word, keeps either of them. */
import { expect, test } from "bun:test";
import { KVNODE_COMMAND, runKvnode } from "../../support/processes/kvnode-process.ts";
import { useFleets } from "../../upgrade/deployments.ts";
import type { Fleet } from "../../upgrade/fleet.ts";
import { chartGroup } from "./chart-like.ts";
import { command, follow, readyOf, statusOf } from "./operator.ts";
import { dataAfterWrite, put, restart, untilReplicated } from "./volumes.ts";

useFleets();

const CHOICE = "you must choose a side";

const keysAfterWrite = async (fleet: Fleet) => Object.keys((await dataAfterWrite(fleet)).keys);

/**
 * The survivor has gone on alone and was switched off. The other two have then taken a write, and
 * after a power cut all three machines start.
 */
async function afterPowerCut() {
  const { fleet, first, third: survivor } = chartGroup();
  const old = fleet.without(survivor);
  const killOld = () => Promise.all(old.places.map((node) => fleet.end(node, "SIGKILL")));
  await fleet.startAll(KVNODE_COMMAND);
  await put(first, "shared");
  await untilReplicated(fleet);
  await killOld();
  await follow(await statusOf(survivor, "--force-unclean"));
  for (const node of old.places) await command(survivor, "member", "remove", node);
  await put(survivor, "forced");
  await fleet.end(survivor);
  await old.startAll(KVNODE_COMMAND);
  await put(first, "live");
  await untilReplicated(old);
  await killOld();
  await restart(fleet, survivor, { ready: true });
  for (const node of old.places) fleet.start(node, KVNODE_COMMAND);
  for (const node of old.places) await readyOf(node, CHOICE);
  return { fleet, first, old, survivor };
}

test("the advice joins the reporter's side, even if the reporter restarts meanwhile", async () => {
  const { fleet, first, old, survivor } = await afterPowerCut();
  // The stopped nodes refuse to list their keys, which must not end the check.
  expect(await runKvnode(["check", "--node", first.url, "--wait", "1ms"])).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("The nodes differ."),
  });
  for (const node of old.places) {
    const advice = await readyOf(node, `To keep the data of ${survivor.url}, add it again`);
    // Once the first node has joined, it may win the next election.
    await restart(fleet, survivor, { ready: true });
    await follow(advice, "member add");
  }
  expect(await keysAfterWrite(fleet)).toEqual(["0:afterward", "0:forced", "0:shared"]);
  await follow(await statusOf(survivor, "then run: kvnode import"));
  expect(await keysAfterWrite(fleet)).toContain("0:live");
});

test("the advice keeps the other side, even if the reporter is switched on again", async () => {
  const { fleet, first, old, survivor } = await afterPowerCut();
  const steps = `switch off ${survivor.url}, restart this node and any other that says this`;
  await fleet.end(survivor);
  const notes = await statusOf(first, steps);
  expect(notes).toContain(`add or restart ${old.places.map(({ url }) => url).join(" and ")}`);
  expect(notes).not.toMatch(/--force|empty DATA_DIR/);

  // Halfway through, both commands name the voter that is still out, and advise no force.
  await restart(fleet, first, { removed: false });
  const [waiting] = old.without(first).places;
  const halfway = await statusOf(first, `${waiting?.url} is listed as a voter, but does not vote`);
  expect(halfway).not.toContain("--force");
  expect(await runKvnode(["check", "--node", first.url, "--wait", "1ms"])).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(`(${waiting?.url}) is listed as a voter, but does not vote`),
  });

  await restart(fleet, survivor, { ready: true });
  const advice = await readyOf(first, steps);
  await fleet.end(survivor);
  for (const node of old.places) await restart(fleet, node, { removed: false });
  await old.untilReady();
  await follow(advice, "member remove");

  await restart(fleet, survivor, { ready: true });
  await statusOf(first, `warning: ${survivor.url} has data of this group, and reports the removal`);
  expect(await keysAfterWrite(old)).toEqual(["0:afterward", "0:live", "0:shared"]);
});
