/** Streamed responses, as seen by the client and by the data source. */

import { afterAll, beforeEach, expect, test } from "bun:test";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import { streamMembers } from "#server/http/response/stream.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const VALUE = "x".repeat(1_000);

let made: number;
let ended: boolean;
beforeEach(() => {
  made = 0;
  ended = false;
});

function* members(count: number, failsAt?: number): Iterable<string> {
  try {
    for (let index = 0; index < count; index++) {
      if (index === failsAt) throw new Error("The source fails.");
      made++;
      yield `"key${index}":"${VALUE}"`;
    }
  } finally {
    ended = true;
  }
}

const streamed = (items: Iterable<string>) =>
  streamMembers(
    items,
    { head: "{", member: String, tail: "}" },
    systemClock.scheduler.slice(UNSTOPPABLE),
  );

const answers: Readonly<Record<string, () => Response>> = {
  "/none": () => streamed(members(0)),
  "/some": () => streamed(members(500)),
  "/endless": () => streamed(members(Number.POSITIVE_INFINITY)),
  "/fails-at-once": () => streamed(members(9, 0)),
  "/fails-midway": () => streamed(members(500, 300)),
  "/other": () => new Response("served"),
};
const server = Bun.serve({
  port: 0,
  hostname: "127.0.0.1",
  fetch: ({ url }) => (answers[new URL(url).pathname] as () => Response)(),
  error: () => new Response("failed", { status: 500 }),
});
const url = `http://127.0.0.1:${server.port}`;
afterAll(() => server.stop(true));

test("all members arrive, regardless of the number of chunks", async () => {
  expect(await (await fetch(`${url}/none`)).json()).toEqual({});
  const all = (await (await fetch(`${url}/some`)).json()) as Record<string, string>;
  expect(Object.keys(all)).toHaveLength(500);
  expect(all.key499).toBe(VALUE);
});

test("a client that disconnects ends the iteration", async () => {
  const answer = await fetch(`${url}/endless`);
  await answer.body?.cancel();
  await waitUntil(() => ended, { what: "the iteration to end" });
});

test("a client that does not read pauses the iteration", async () => {
  const answer = await fetch(`${url}/endless`);
  const reader = answer.body?.getReader();
  await reader?.read();
  await waitUntil(
    async () => {
      const before = made;
      for (let call = 0; call < 20; call++) await (await fetch(`${url}/other`)).text();
      return made === before;
    },
    { what: "the source to be paused" },
  );
  await reader?.cancel();
  await waitUntil(() => ended, { what: "the iteration to end" });
});

test("an early failure is an error response, and a later one aborts the body", async () => {
  expect((await fetch(`${url}/fails-at-once`)).status).toBe(500);
  const answer = await fetch(`${url}/fails-midway`);
  expect(answer.status).toBe(200);
  expect(await answer.text().catch(() => "cut off")).toBe("cut off");
  expect(ended).toBe(true);
});
