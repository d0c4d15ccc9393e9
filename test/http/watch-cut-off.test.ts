/** Watches and blocking reads over HTTP, on a follower that has lost its leader. */
import { expect, test } from "bun:test";
import { call } from "../support/http/call.ts";
import { EventReader } from "../support/http/event-stream.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";

test("a follower without a leader ends and refuses watches and blocking reads", async () => {
  await using group = await startHttpGroup({ followers: 1, writeQuorum: 1 });
  const { url } = group.followers[0]!;
  const { version } = (await call("PUT", `${group.leader.url}/kv/flag`, { value: 1 })).body;
  const wait = () =>
    call("GET", `${url}/kv/flag?wait=1m`, undefined, { "if-none-match": `"${version}"` });
  const waiting = wait();
  const reader = new EventReader(`${url}/watch?prefix=other`);
  const [caughtUp] = await reader.upTo("caught-up");
  await group.leader.stop();

  const ended = await reader.next().catch((error: Error) => error.message);
  expect(ended).toBe("the stream has ended");
  const resumed = call("GET", `${url}/watch?after=${caughtUp?.id}`);
  for (const { status, body } of await Promise.all([waiting, wait(), resumed])) {
    expect([status, body.error]).toEqual([503, "recovering"]);
  }
  expect((await call("GET", `${url}/kv/flag`)).body.value).toBe(1);
});
