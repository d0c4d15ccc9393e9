/** What cluster clients see at a handover. `npm run bench:handover` has their pauses. */
import { expect, test } from "bun:test";
import { HOST } from "../../support/processes/free-port.ts";
import { runKvnode } from "../../support/processes/kvnode-process.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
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

test("a handover splits no pipeline, and nothing overtakes a redirected command", async () => {
  const [leader, successor, other] = await nodes.group(AS_CLUSTER);
  await untilListed([leader, successor, other].map(portOf));
  using writer = dial(leader);
  using consumer = dial(leader);
  using operator = dial(leader);
  const id = (await writer.ask("CLIENT ID")).slice(1).trim();
  // WAIT holds the second write back until the node redirects.
  const written = writer.pipelined(["INCR count", "WAIT 3 0", "INCR count"]);
  const popped = consumer.pipelined(["BLPOP jobs 0", "INCR count"]);
  await waitUntil(async () => (await operator.ask("INFO clients")).includes("blocked_clients:2"));

  expect(await runKvnode(["promote", "--node", successor.url])).toMatchObject({ code: 0 });
  for (const reply of await popped) expect(reply).toStartWith("-MOVED");
  await operator.ask(`CLIENT UNBLOCK ${id}`);
  expect((await written).toSpliced(1, 1)).toEqual([":1\r\n", ":2\r\n"]);
  expect(await writer.ask("INCR count")).toStartWith("-MOVED");
});
