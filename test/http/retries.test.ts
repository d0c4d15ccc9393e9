/** Idempotent retries and `POST /settle`, over HTTP on a group of real nodes. */
import { afterAll, describe, expect, test } from "bun:test";
import { expectAnswer } from "../support/checks/expect-outcome.ts";
import { call } from "../support/http/call.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";

const group = await startHttpGroup({ followers: 2, writeQuorum: 1 });
const { url } = group.leader;
afterAll(() => group.stop());

const once = (idempotencyKey: string) => ({ "idempotency-key": idempotencyKey });
const add = (key: string, by: number, idempotencyKey: string) =>
  call("PATCH", `${url}/kv/${key}`, { add: by }, once(idempotencyKey));
const settle = (idempotencyKey: string, key: string, more = {}) =>
  call("POST", `${url}/settle`, { idempotencyKey, key, ...more });
const valueAt = async (key: string) => (await call("GET", `${url}/kv/${key}`)).body.value;

describe("a request with an idempotency key", () => {
  test("is applied once, and always gets its first response", async () => {
    const answers = await Promise.all(Array.from({ length: 5 }, () => add("paid", 7, "order-1")));
    expect(new Set(answers.map(({ text }) => text)).size).toBe(1);
    expect(answers[0]?.body).toMatchObject({ value: 7, acks: 1, required: 1 });
    expect(await valueAt("paid")).toBe(7);
  });

  test("does not use up the idempotency key if it was refused", async () => {
    await call("PUT", `${url}/kv/text`, { value: "x" });
    expect((await add("text", 1, "order-2")).status).toBe(400);
    expect((await add("number", 1, "order-2")).body.value).toBe(1);
  });

  test("can't share its idempotency key with a different request", async () => {
    await add("mine", 1, "order-3");
    expectAnswer(await add("mine", 2, "order-3"), 422, { error: "key_reused" });
    expect(await valueAt("mine")).toBe(1);
  });

  test.each([
    ["POST", "/set"],
    ["POST", "/write"],
    ["PUT", "/put/report"],
  ])("is also applied once through %s %s", async (method, path) => {
    const item = { key: "report", value: "first" };
    const body = path === "/put/report" ? { value: "first" } : item;
    const send = () => call(method, url + path, body, once(`report${path}`));
    const first = await send();
    expect(first.status).toBe(200);
    await call("PUT", `${url}/kv/report`, { value: "second" });
    expect((await send()).text).toBe(first.text);
    expect(await valueAt("report")).toBe("second");
  });

  test("deletes only once, even if the key was absent", async () => {
    const remove = () => call("DELETE", `${url}/kv/nothing`, undefined, once("order-4"));
    const first = await remove();
    expect(first.body.existed).toBe(false);
    await call("PUT", `${url}/kv/nothing`, { value: 1 });
    expect((await remove()).text).toBe(first.text);
    expect(await valueAt("nothing")).toBe(1);
  });
});

describe("a doubt", () => {
  test("settles as applied, with its version", async () => {
    const { version } = (await add("known", 1, "doubt-1")).body;
    expect((await settle("doubt-1", "known")).body).toEqual({ outcome: "applied", version });
  });

  test("settles as void, permanently, if it was not applied", async () => {
    expect((await settle("doubt-2", "late")).body).toEqual({ outcome: "void" });
    expectAnswer(await add("late", 1, "doubt-2"), 409, { error: "settled_void" });
    expect((await settle("doubt-2", "late")).body).toEqual({ outcome: "void" });
    expect(await valueAt("late")).toBeUndefined();
  });

  test("can be settled at any age if no request record has expired", async () => {
    expect((await settle("doubt-3", "old", { age: "11m" })).body).toEqual({ outcome: "void" });
    expect((await add("old", 1, "doubt-3")).status).toBe(409);
  });
});
