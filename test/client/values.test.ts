/**
 * Values that JSON would lose are rejected before sending, and long durations don't overflow
 * timers.
 */
import { afterAll, expect, test } from "bun:test";
import { runInNewContext } from "node:vm";
import { connect } from "#tools/client/connect.ts";
import { errorOf } from "../support/checks/client-error.ts";
import { startLosingProxy } from "../support/faults/losing-proxy.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";

const group = await startHttpGroup({ followers: 0, writeQuorum: 0 });
const kv = connect(group.leader.url);
afterAll(() => group.stop());

class Point {
  x = 1;
  get double() {
    return 2 * this.x;
  }
}

class Secret {
  readonly #text = "hidden";
  reveal() {
    return this.#text;
  }
}

const cycle: unknown[] = [];
cycle.push({ cycle });

const LOST = Object.entries<unknown>({
  NaN: Number.NaN,
  Infinity: Number.NEGATIVE_INFINITY,
  "a boxed NaN": Object(Number.NaN),
  "a BigInt": 1n,
  "a function": () => 1,
  "a symbol": Symbol("s"),
  "a symbol as key": { [Symbol("s")]: 1 },
  "a Map": new Map([["a", 1]]),
  "a Map of another realm": runInNewContext("new Map([[1, 2]])"),
  "a Set with a property": Object.assign(new Set([1]), { name: "s" }),
  "a WeakMap": new WeakMap(),
  "an ArrayBuffer": new ArrayBuffer(1),
  "a DataView": new DataView(new ArrayBuffer(1)),
  "a Float32Array": Float32Array.of(1),
  "bytes inside an object": { bytes: Uint8Array.of(1) },
  "a Blob": new Blob(["a"]),
  "a Response": new Response("a"),
  "a Promise": Promise.resolve(1),
  "an Error with a code": Object.assign(new Error("a"), { code: 1 }),
  "a RegExp": /a/,
  "an iterator": [1].values(),
  "an invalid Date": new Date(Number.NaN),
  "a sparse array": new Array(2),
  "undefined in an array": [undefined],
  "an array with a named property": Object.assign([1], { total: 2 }),
  "an instance with private fields only": new Secret(),
  "inherited values only": Object.create({ a: 1 }),
  "a toJSON that returns NaN": { toJSON: () => Number.NaN },
  "a cycle": cycle,
}).map(([name, value]) => ({ name, value }));

test.each(LOST)("$name is refused at any depth and in any call", async ({ value }) => {
  const errors = await Promise.all(
    [
      kv.put("k", value),
      kv.put("k", { list: [{ value }] }, { idempotencyKey: null }),
      kv.put("k", 1, { if: { value } }),
      kv.delete("k", { if: { value } }),
      kv.batch({ do: [{ add: "k" }, { put: "k", value }] }),
      kv.lock("k", { value }),
    ].map(errorOf),
  );
  for (const error of errors) {
    expect([error.code, error.outcome]).toEqual(["invalid_request", "refused"]);
  }
  expect(await kv.get("k")).toBeUndefined();
});

test("the error gives the path to the value", async () => {
  const value = { name: {}, items: [{}, { price: Number.NaN }] };
  expect((await errorOf(kv.put("k", value))).message).toStartWith("value.items[1].price is NaN");
  const { message } = await errorOf(kv.batch({ do: [{ get: "k" }, { put: "k", value }] }));
  expect(message).toStartWith("do[1].value.items[1].price is NaN");
});

test("a ttl of NaN and an invalid header value are rejected", async () => {
  const calls = [
    kv.put("k", 1, { ttl: Number.NaN as never }),
    kv.put("k", 1, { idempotencyKey: "заказ-7" }),
  ];
  for (const error of await Promise.all(calls.map(errorOf))) {
    expect([error.code, error.outcome]).toEqual(["invalid_request", "refused"]);
  }
});

const shared = { a: 1 };

test.each<[string, unknown, unknown]>([
  ["a Date", { at: new Date(0) }, { at: "1970-01-01T00:00:00.000Z" }],
  ["toJSON", Object.assign(new Map(), { toJSON: () => [1] }), [1]],
  ["an undefined property", { a: 1, b: undefined }, { a: 1 }],
  ["a class instance", new Point(), { x: 1 }],
  ["empty things", [{}, [], Object.create(null), new (class {})(), null], [{}, [], {}, {}, null]],
  ["one object twice", [shared, shared], [shared, shared]],
  ["an object of another realm", runInNewContext("({ a: [{}] })"), { a: [{}] }],
  ["bytes of another realm", runInNewContext("Uint8Array.of(7)"), Uint8Array.of(7)],
])("%s is stored", async (key, value, stored) => {
  await kv.put(key, value);
  expect((await kv.get(key))?.value).toEqual(stored);
});

test.each(["720h", "87600h"] as const)("a lock with a ttl of %s stays held", async (ttl) => {
  const lock = await kv.lock("long", { ttl, wait: ttl });
  // An overflowed timer fires after 1 ms, well before this wait is over.
  expect((await errorOf(kv.lock("long", { wait: "20ms" }))).code).toBe("condition_failed");
  expect(lock.signal.aborted).toBe(false);
  await lock.release();
});

test("a lock that expires before it is confirmed fails when the wait is over", async () => {
  const proxy = await startLosingProxy(group.leader.url, () => Bun.sleep(5).then(() => undefined));
  const error = await errorOf(connect(proxy.url).lock("short", { ttl: "1ms", wait: "0s" }));
  await proxy.stop();
  expect(error.code).toBe("lock_lost");
});
