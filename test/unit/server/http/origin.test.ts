/** What routing learns about the age of an HTTP request. */
import { expect, test } from "bun:test";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { awaitTurn, RequestOrigin } from "#server/http/request/origin.ts";

test("a request waits since it was read, not since the scheduler let it run", async () => {
  const request = new Request("http://node/kv/key", { method: "DELETE" });
  const turn = awaitTurn(request);
  const readByMs = systemClock.nowMs();
  await turn;
  expect(new RequestOrigin(request).waitsSinceMs).toBeLessThanOrEqual(readByMs);
});
