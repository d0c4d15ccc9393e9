/** What cluster clients see when the leader stops. `npm run bench:handover` has their pauses. */
import { expect, test } from "bun:test";
import { HOST } from "../../support/processes/free-port.ts";
import { dial, portOf, redisNodes } from "../nodes.ts";
import { bulk } from "../wire.ts";
import { AS_CLUSTER, untilListed } from "./shards.ts";

const { nodes } = redisNodes();

test("a leader that stops redirects its clients to its successor before it closes", async () => {
  const [leader, ...others] = await nodes.group(AS_CLUSTER);
  await untilListed([leader, ...others].map(portOf));
  using writer = dial(leader);
  using consumer = dial(leader);
  const popped = consumer.ask("BLPOP count:jobs 0");
  let count = 0;
  let reply = await writer.ask("INCR count");
  const stopped = leader.stop();
  for (; reply.startsWith(":"); count++) reply = await writer.ask("INCR count");

  const successor = await nodes.leaderAmong(others);
  const moved = new RegExp(`^-MOVED \\d+ ${HOST}:${portOf(successor)}\r\n`);
  expect(reply).toMatch(moved);
  expect(await popped).toMatch(moved);
  using wire = dial(successor);
  expect(await wire.ask("GET count")).toBe(bulk(`${count}`));
  expect(await stopped).toMatchObject({ code: 0 });
});
