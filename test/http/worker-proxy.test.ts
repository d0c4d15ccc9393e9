/** `/via/{worker}/…`: the controller's proxy to registered workers. */
import { afterAll, describe, expect, spyOn, test } from "bun:test";
import { MemoryControllerStore } from "#playground/simulation/memory-controller-store.ts";
import { expectAnswer } from "../support/checks/expect-outcome.ts";
import { call } from "../support/http/call.ts";
import { sendRaw, statusOf } from "../support/http/raw-http.ts";
import { startHttpController } from "../support/in-process/http-controller.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { freePort } from "../support/processes/free-port.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

// A single-node group stands in for a worker, since it serves the same API.
const group = await startHttpGroup({ followers: 0, writeQuorum: 0 });
const controller = startHttpController(new MemoryControllerStore(), { forwardTimeoutMs: 100 });
/** A worker that accepts requests but never responds. */
const mute = Bun.serve({ port: 0, hostname: "127.0.0.1", fetch: () => new Promise(() => {}) });
/** A worker with long responses. */
const long = Bun.serve({ port: 0, hostname: "127.0.0.1", fetch: ({ url }) => answerAtLength(url) });
for (const [id, address] of [
  ["w1", group.leader.url],
  ["mute", `http://127.0.0.1:${mute.port}`],
  ["long", `http://127.0.0.1:${long.port}`],
  ["gone", `http://127.0.0.1:${freePort()}`],
]) {
  const answer = await call("POST", `${controller.url}/heartbeat`, { id, address });
  expect(answer.status).toBe(200);
}
const via = `${controller.url}/via`;
afterAll(async () => {
  await controller.stop();
  await group.stop();
  await mute.stop(true);
  await long.stop(true);
});

/** Streams a response that ends after ten chunks, fails, or never ends. */
function answerAtLength(url: string): Response {
  let pieces = 0;
  const body = new ReadableStream({
    async pull(controller) {
      await new Promise((resolve) => setImmediate(resolve));
      if (pieces++ < 10 || url.endsWith("leave")) controller.enqueue(new Uint8Array(64 * 1024));
      else if (url.endsWith("broken")) controller.error();
      else controller.close();
    },
  });
  return new Response(body);
}

describe("a proxied request", () => {
  test("writes, reads and deletes on the worker, and relays responses and headers", async () => {
    const put = await call("PUT", `${via}/w1/kv/a%2Fb%20c`, { value: { n: 1 } });
    expect(put.status).toBe(200);
    const direct = await call("GET", `${group.leader.url}/kv/a%2Fb%20c`);
    const passed = await call("GET", `${via}/w1/kv/a%2Fb%20c?level=local`);
    expect(passed.body).toEqual(direct.body);
    expect(passed.headers.get("etag")).toBe(`"${put.body.version}"`);
    const etag = { "if-none-match": passed.headers.get("etag") ?? "" };
    expect((await call("GET", `${via}/w1/kv/a%2Fb%20c`, undefined, etag)).status).toBe(304);
    const removed = await call("DELETE", `${via}/w1/kv/a%2Fb%20c`);
    expect(removed.body.existed).toBe(true);
    expect((await call("GET", `${via}/w1/kv/a%2Fb%20c`)).body.error).toBe("not_found");
  });

  test("is applied once if it is repeated with an idempotency key", async () => {
    const once = () => call("PUT", `${via}/w1/kv/a`, { value: 1 }, { "idempotency-key": "once" });
    const { version } = (await once()).body;
    expect((await once()).body.version).toBe(version);
  });

  test("preserves an invalid escape, so that the worker can reject it", async () => {
    const bytes = "GET /via/w1/kv/%zz HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
    const answer = await sendRaw(Number(new URL(controller.url).port), bytes);
    expect(statusOf(answer)).toBe(400);
    expect(answer).toContain("%25");
  });

  test("passes a large value through", async () => {
    const value = "x".repeat(60_000);
    expect((await call("PUT", `${via}/w1/kv/large`, { value })).status).toBe(200);
    expect((await call("GET", `${via}/w1/kv/large`)).body.value).toBe(value);
  });

  test("relays the worker's errors unchanged", async () => {
    const answer = await call("PUT", `${via}/w1/kv/a`, { valeu: 1 });
    expectAnswer(answer, 400, { error: "invalid_request" });
  });

  test("goes only to registered workers", async () => {
    for (const path of ["w9/kv/a", "127.0.0.1/kv/a", "/kv/a", "w1", "w1/", "..%2Fw1/kv/a"]) {
      const answer = await call("GET", `${via}/${path}`);
      expect([path, answer.status, answer.body.error]).toEqual([path, 404, "not_found"]);
    }
  });

  test("may be for the function libraries, which kvnode check compares", async () => {
    expect((await call("GET", `${via}/gone/functions`)).body.error).toBe("worker_unreachable");
  });

  test("must be for a client endpoint", async () => {
    for (const path of ["admin/promote", "swagger", "peer", "via/w1/kv/a"]) {
      const answer = await call("GET", `${via}/w1/${path}`);
      expect([path, answer.status]).toEqual([path, 404]);
    }
  });

  test.each([
    ["whose client disconnects", "leave"],
    ["whose worker aborts", "broken"],
    ["that completes", "whole"],
  ])("%s leaves no timer behind", async (_what, how) => {
    using made = spyOn(globalThis, "setTimeout");
    using cleared = spyOn(globalThis, "clearTimeout");
    // Only the response to a write has a time limit.
    const write = { method: "DELETE" };
    // On a busy machine, an aborted response may end before its headers are read.
    const answer = await fetch(`${via}/long/kv/a?${how}`, write).catch(() => undefined);
    if (how === "leave") await answer?.body?.cancel();
    else await answer?.arrayBuffer().catch(() => {});
    await waitUntil(
      () => {
        const timers = made.mock.results.filter((_, at) => made.mock.calls[at]?.[1] === 120_000);
        const ended = new Set<unknown>(cleared.mock.calls.map(([timer]) => timer));
        return timers.length === 1 && timers.every(({ value }) => ended.has(value));
      },
      { what: "the timer to be cleared" },
    );
  });

  test("is refused if the worker is unreachable", async () => {
    expectAnswer(await call("GET", `${via}/gone/kv/a`), 504, { error: "worker_unreachable" });
    const write = await call("PUT", `${via}/gone/kv/a`, { value: 1 });
    expect(write.body).toMatchObject({ error: "worker_unreachable", outcome: "refused" });
    expect(write.body.message).toContain("check that it is running");
  });

  test("that times out is indeterminate if it is a write", async () => {
    expectAnswer(await call("GET", `${via}/mute/kv/a`), 504, { error: "worker_unreachable" });
    const write = await call("PUT", `${via}/mute/kv/a`, { value: 1 });
    expectAnswer(write, 504, { error: "forward_lost" });
    expect(write.body.outcome).toBe("indeterminate");
  });
});
