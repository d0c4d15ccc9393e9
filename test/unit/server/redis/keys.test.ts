/** `KEYS` at a node that has left its keys out of the key order. */
import { expect, spyOn, test } from "bun:test";
import { UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import type { ListOptions } from "#core/entries/replica.ts";
import { UNREAD_MAX } from "#core/entries/store/index-demand.ts";
import { commandOf } from "#server/redis/commands/table/table.ts";
import type { Client } from "#server/redis/session/client.ts";
import { FlushingGroup } from "../../core/engine/flushing-group.ts";

/** What `KEYS` needs of a connection to the group's leader. */
function clientOf({ leading: { node, service }, replica }: FlushingGroup): Client {
  const { clock } = node;
  const keyspace = {
    passBarrier() {},
    sourceHere: () => ({ replica, clockMs: () => clock.nowMs() }),
    list: (_: number, options: ListOptions) => service.list(options),
  };
  const slice = () => clock.scheduler.slice(UNSTOPPABLE);
  const client = { server: { clock }, database: 0, keyspace, slice, whileOpen: () => UNSTOPPABLE };
  return client as unknown as Client;
}

test("KEYS tracks no changes until the keys are sorted", async () => {
  const node = new FlushingGroup({ followers: 0, writeQuorum: 0 });
  await node.start();
  await node.fill(UNREAD_MAX + 2_000);
  const { replica } = node;
  expect(replica.indexes.hasKeyOrder).toBe(false);

  const wasSorted: boolean[] = [];
  const listen = replica.listen.bind(replica);
  spyOn(replica, "listen").mockImplementation((listener) => {
    wasSorted.push(replica.indexes.hasKeyOrder);
    return listen(listener);
  });
  const args = ["KEYS", "old:0"];
  const command = commandOf(args);
  if (command.kind !== "node") throw new Error("KEYS does not run at the client's node");
  const reply = await node.outcome(Promise.resolve(command.run(args, clientOf(node))));
  expect(String(reply)).toBe("*1\r\n$5\r\nold:0\r\n");
  expect(wasSorted).toEqual([true]);
});
