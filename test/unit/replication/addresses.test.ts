/** Addresses that lead to another node than the one that is meant: what counts is who answers. */
import { afterEach, describe, expect, test } from "bun:test";
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { type LogFields, silentLogger } from "../../../src/base/log.ts";
import { ownSlot } from "../../../src/replication/members.ts";
import { KeptStorages } from "../../support/kept-storages.ts";
import { kvErrorOf } from "../../support/kv-error.ts";
import { MemoryCluster } from "../../support/memory-cluster.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/temporary-directory.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const opened: KeptStorages[] = [];

afterEach(() => {
  for (const storages of opened.splice(0)) storages.closeAll();
});

/** A group with disks that has formed; `rejected` takes why its leader sent followers away. */
async function withDisks(followers: number, writeQuorum: number) {
  const root = newDirectory();
  const storages = new KeptStorages(root);
  opened.push(storages);
  const rejected: string[] = [];
  const error = (event: string, fields?: LogFields) => {
    if (event === "follower.rejected") rejected.push(String(fields?.reason));
  };
  const logger = { ...silentLogger, error };
  const createStorage = storages.create;
  const options = { followers, writeQuorum, createStorage, logger, replicationTimeoutMs: 20_000 };
  const group = new MemoryCluster(options);
  await group.start();
  return { group, storages, root, rejected };
}

describe("a follower that is found under another one's name (N=4, W=2)", () => {
  /** follower1 is gone, and follower2 is back at its address, to which its name still leads. */
  async function misnamed() {
    const { group } = await withDisks(3, 2);
    const [first, second] = [group.follower(0), group.follower(1)];
    first.stop();
    second.stop();
    await group.untilHolds(() => group.synced === 1);
    second.start();
    const own = second.settings.address;
    const listen = (address: string) => group.network.listen(address, second.node.accept);
    // Its own name leads to nobody.
    listen(own)();
    const end = listen(first.settings.address);
    await group.untilHolds(() => group.synced === 2);
    const correct = () => {
      end();
      listen(own);
    };
    return { group, first, second, correct };
  }

  test("is counted as one node when it is found under its own name again", async () => {
    const { group, correct } = await misnamed();
    group.stall(2);
    const written = kvErrorOf(() => group.write("key", "1"));
    await group.untilHolds(() => group.leader.service.status().followers[0]?.watermark === 1);
    correct();
    group.cut(0);
    const error = await group.outcome(written);
    expect(error.outcome).toBe("indeterminate");
    expect(error.details).toMatchObject({ acks: 1, required: 2 });
    group.resume(2);
    await group.untilHolds(() => group.synced === 2);
    await group.outcome(group.write("key", "2"));
  });

  test("leaves that name to its node when both are there, though its link stands", async () => {
    const { group, first, correct } = await misnamed();
    correct();
    first.start();
    await group.untilHolds(() => group.synced === 3);
    await group.untilEqual();
  });

  test("knows its own place, so that it asks the right others when it is to lead", async () => {
    const { group, first, second, correct } = await misnamed();
    group.leader.stop();
    correct();
    group.follower(2).stop();
    first.start();
    await group.outcome(second.service.promote({ force: false }));
    expect(second.service.status().role).toBe("leader");
  });
});

test("a data directory that was copied for a follower counts once, and is named", async () => {
  const { group, storages, root, rejected } = await withDisks(2, 2);
  const members = [group.leader, ...group.followers];
  for (const member of members) member.stop();
  storages.closeAll();
  rmSync(join(root, "follower2"), { recursive: true });
  cpSync(join(root, "follower1"), join(root, "follower2"), { recursive: true });
  for (const member of members) member.start();
  await group.clock.advance(10_000);
  const error = await kvErrorOf(() => group.write("key", "1"));
  expect(error.details).toMatchObject({ connected: 1, required: 2 });
  expect(rejected.join()).toContain("stop the copy and start it with an empty DATA_DIR");
});

describe("a member's slot", () => {
  const named = ["http://a:5000", "http://b:5000", "http://c:5000"];
  const oneMachine = ["http://127.0.0.1:5000", "http://127.0.0.1:5001", "http://127.0.0.1:5002"];
  const [a = "", b = "", c = ""] = named;
  const untold = "http://127.0.0.1:5000";

  test.each([
    ["is that of its own address, wherever it is found", named, [c, a], 2],
    ["is so on one machine too", oneMachine, ["http://127.0.0.1:5002", untold], 2],
    ["is where it was looked for if its address is nobody's", named, ["http://d:5000", a], 1],
    ["is so if all nodes say the same address", named, [a, a], 1],
    ["is so if it knows no better than its own machine", [untold, b, c], [untold, c], 1],
  ])("%s", (_, members, [address = "", dialer = ""], expected) => {
    expect(ownSlot(members, 1, { address, dialer })).toBe(expected);
  });
});
