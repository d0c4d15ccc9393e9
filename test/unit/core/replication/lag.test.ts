/** A follower's lag, as reported in its leader's status. */
import { expect, test } from "bun:test";
import { startWithKey } from "../../../support/in-process/memory-cluster.ts";

const cluster = (writeQuorum: number) => startWithKey({ followers: 3, writeQuorum });

test("is measured from a quorum change, however old the last write is", async () => {
  const group = await cluster(1);
  group.follower(2).stop();
  await group.clock.advance(60_000);
  await group.outcome(group.leader.service.configure({ writeQuorum: 2 }));
  await group.clock.advance(1_000);
  const lagging = group.leader.service.status().followers[2];
  expect(lagging).toMatchObject({ connected: false, lagEntries: 2 });
  expect(lagging?.lagMs).toBeGreaterThanOrEqual(1_000);
  expect(lagging?.lagMs).toBeLessThan(1_100);
});

test("is not 0 ms for a follower that has never connected to the new leader", async () => {
  const group = await cluster(2);
  group.leader.stop();
  const { service } = group.follower(0);
  await group.outcome(service.promote({ force: false }));
  await group.clock.advance(1_000);
  const gone = service.status().followers.find(({ address }) => address === "http://leader");
  expect(gone).toMatchObject({ connected: false });
  expect(gone?.lagMs).toBeGreaterThanOrEqual(1_000);
});
