/** A node without a leader keeps asking the other members about its membership. */
import { expect, test } from "bun:test";
import type { Network } from "#core/links/network.ts";
import { MembershipCheck } from "#core/replication/node/membership-check.ts";
import { startMemoryCluster } from "../../../../support/in-process/memory-cluster.ts";

test("a member whose machine was off is dialed again", async () => {
  const group = await startMemoryCluster({ followers: 1, writeQuorum: 1 });
  group.leader.stop();
  const { clock, logger } = group;
  await clock.advance(1_000);

  // Like connections to a machine that is off, these links neither open nor fail.
  const events: string[] = [];
  const network: Network = {
    connect(address, { closed }) {
      events.push(`dial ${address}`);
      const close = (reason: string) => {
        events.push("close");
        closed(reason);
      };
      return { protocol: 3, receivedBytes: 0, send: () => 0, close };
    },
  };
  new MembershipCheck({ node: group.follower(0).node, network, clock, logger }).start();
  await clock.advance(7_000);

  const dial = `dial ${group.leader.settings.address}`;
  expect(events).toEqual([dial, "close", dial]);
});
