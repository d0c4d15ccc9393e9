/** How the client handles lost responses and delayed requests. */
import { afterAll, afterEach, describe, expect, test } from "bun:test";
import { connect } from "#tools/client/connect.ts";
import { errorOf } from "../support/checks/client-error.ts";
import { type LosingProxy, startLosingProxy } from "../support/faults/losing-proxy.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";

const group = await startHttpGroup({ followers: 2, writeQuorum: 1 });
let proxy: LosingProxy;

afterEach(() => proxy.stop());
afterAll(() => group.stop());

/** Returns a client that can reach the leader only through a lossy proxy. */
async function connectThrough(fateOf: Parameters<typeof startLosingProxy>[1]) {
  proxy = await startLosingProxy(group.leader.url, fateOf);
  return connect(proxy.url, { timeout: "2s" });
}

describe("a client whose responses are lost", () => {
  test("adds once, and gets the original response", async () => {
    const kv = await connectThrough((_, before) => (before < 2 ? "lose-answer" : undefined));
    expect(await kv.add("sold", 5)).toMatchObject({ key: "sold", value: 5 });
    expect(proxy.asked).toEqual(["POST /batch", "POST /batch", "POST /batch"]);
    expect((await connect(group.leader.url).get("sold"))?.value).toBe(5);
  });

  test("does not overwrite later writes by other clients", async () => {
    const other = connect(group.leader.url);
    const kv = await connectThrough(async (_, before) => {
      if (before === 0) return "lose-answer";
      await other.put("colour", "blue");
      return undefined;
    });
    await kv.put("colour", "red");
    expect(proxy.asked).toHaveLength(2);
    expect((await other.get("colour"))?.value).toBe("blue");
  });

  test("reports an indeterminate outcome if it has no idempotency key", async () => {
    const kv = await connectThrough((call) => (call.startsWith("GET") ? undefined : "lose-answer"));
    for (const change of [
      () => kv.put("plain", 1, { idempotencyKey: null }),
      () => kv.add("plain", 1, { idempotencyKey: null }),
      () => kv.delete("plain", { idempotencyKey: null }),
    ]) {
      const { code, outcome } = await errorOf(change());
      expect({ code, outcome }).toEqual({ code: "unreachable", outcome: "indeterminate" });
    }
    expect(proxy.asked).toEqual(["PUT /kv/plain", "POST /batch", "DELETE /kv/plain"]);
    expect(await kv.get("plain")).toBeUndefined();
  });
});

describe("a client whose requests are delayed", () => {
  test("reports a write as refused only if it can never be applied later", async () => {
    const kv = await connectThrough((call) => (call === "POST /batch" ? "keep-back" : undefined));
    const { outcome, message } = await errorOf(kv.add("late"));
    expect(outcome).toBe("refused");
    expect(message).toContain("never will be");
    const answers = await proxy.deliver();
    expect(answers.length).toBeGreaterThan(0);
    for (const answer of answers)
      expect(await answer.json()).toMatchObject({ error: "settled_void" });
    expect(await kv.get("late")).toBeUndefined();
  });

  test("gets the response if a delayed attempt was applied after all", async () => {
    const kv = await connectThrough((call, before) => {
      if (call !== "POST /batch" || proxy.asked.includes("POST /settle")) return undefined;
      return before === 0 ? "lose-answer" : "keep-back";
    });
    expect((await kv.add("found", 7)).value).toBe(7);
    expect(proxy.asked).toContain("POST /settle");
    await proxy.deliver();
    expect((await kv.get("found"))?.value).toBe(7);
  });
});
