/** Conventions that HTTP clients rely on: preconditions, quoted idempotency keys, JSON numbers. */
import { afterAll, describe, expect, test } from "bun:test";
import { call } from "../support/http/call.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { placesOf, startHttpWorkers } from "../support/in-process/http-workers.ts";

const [group, cluster] = await Promise.all([
  startHttpGroup({ followers: 1, writeQuorum: 1 }),
  startHttpWorkers({ workers: 3 }),
]);
afterAll(() => Promise.all([group.stop(), cluster.stop()]));

/** All keys have this tag, so they are in one partition. */
const TAG = "{t}";
let keys = 0;
const newKey = () => `${TAG}${++keys}`;

const WRITERS = {
  "a leader": () => group.leader.url,
  "a worker that forwards": () => placesOf(cluster, TAG).replicas[0]!.url,
};

/** Each row has a header (V is the key's version) and its result for that key and an absent key. */
const PRECONDITIONS = [
  ["if-match", "*", true, false],
  ["if-match", '"V"', true, false],
  ["if-match", '"0.1", "V"', true, false],
  ["if-match", ', "a,b" ,,"V",', true, false],
  ["if-match", '"0.1", "0.2"', false, false],
  ["if-match", 'W/"V"', false, false],
  ["if-match", 'W/"V", "0.1"', false, false],
  ["if-match", '"xyzzy"', false, false],
  ["if-none-match", "*", false, true],
  ["if-none-match", '"V"', false, true],
  ["if-none-match", '"0.1", W/"V"', false, true],
  ["if-none-match", '"0.1", W/"0.2", "xyzzy"', true, true],
] as const;

describe.each(Object.entries(WRITERS))("at %s", (_, base) => {
  test.each(PRECONDITIONS)("writes obey %s: %s", async (name, text, holds, holdsIfAbsent) => {
    const bodies = { PUT: { value: 2 }, PATCH: { add: 1 }, DELETE: undefined };
    for (const [method, body] of Object.entries(bodies)) {
      const url = `${base()}/kv/${newKey()}`;
      const { version } = (await call("PUT", url, { value: 1 })).body;
      const headers = { [name]: text.replace("V", version) };
      const { status } = await call(method, url, body, headers);
      const isChanged = (await call("GET", url)).body.value !== 1;
      expect([method, status, isChanged]).toEqual([method, holds ? 200 : 412, holds]);
      const absent = await call(method, `${base()}/kv/${newKey()}`, body, headers);
      expect([method, absent.status]).toEqual([method, holdsIfAbsent ? 200 : 412]);
    }
  });

  test.each(["1.42", '"1.1" "1.2"', '*, "1.1"', '"1.1', ",", 'w/"1.1"'])(
    "a write with the malformed precondition %s is refused",
    async (text) => {
      for (const name of ["If-Match", "If-None-Match"]) {
        const url = `${base()}/kv/${newKey()}`;
        const { status, body } = await call("PUT", url, { value: 1 }, { [name]: text });
        expect([status, body.field]).toEqual([400, name]);
      }
    },
  );

  test.each([
    ['"K"', "K"],
    ["K", '"K"'],
    ['"K"', '"K"'],
    ['"K\\"\\\\"', 'K"\\'],
    [`"K${"x".repeat(56)}"`, `K${"x".repeat(56)}`],
  ])("the idempotency key %s is the same as %s", async (one, other) => {
    const spell = () => {
      const id = crypto.randomUUID().slice(0, 8);
      return [one, other].map((text) => text.replace("K", id)) as [string, string];
    };
    const key = newKey();
    const add = async (id: string) =>
      (await call("PATCH", `${base()}/kv/${key}`, { add: 1 }, { "idempotency-key": id })).body;
    const settle = async (idempotencyKey: string) =>
      (await call("POST", `${base()}/settle`, { idempotencyKey, key })).body;
    const [first, second] = spell();
    const { version } = await add(first);
    expect(await add(second)).toMatchObject({ value: 1, version });
    expect(await settle(second)).toEqual({ outcome: "applied", version });
    const [voided, late] = spell();
    expect(await settle(voided)).toEqual({ outcome: "void" });
    expect((await add(late)).error).toBe("settled_void");
  });

  test.each([
    ["1.0", 1],
    ["1e3", 1_000],
    ["-2.50E+1", -25],
    ["100e-2", 1],
    ["-0.0", 0],
  ])("%s counts as a whole number, both as increment and as value", async (text, number) => {
    const key = newKey();
    const url = `${base()}/kv/${key}`;
    await call("PUT", url, `{"value":${text}}`);
    expect((await call("PATCH", url, `{"add":${text}}`)).body.value).toBe(2 * number);
    const { body } = await call(
      "POST",
      `${base()}/batch`,
      `{"do":[{"add":"${key}","by":${text}}]}`,
    );
    expect(body.results[0].value).toBe(3 * number);
  });
});

test.each(["1.5", "1.0000000000000000001", "1e-400", "1e400", "9007199254740992.0", '"1"'])(
  "%s can't be added",
  async (text) => {
    const { status } = await call("PATCH", `${group.leader.url}/kv/n`, `{"add":${text}}`);
    expect(status).toBe(400);
  },
);

test("the other numeric fields take whole numbers in any notation", async () => {
  const { url } = group.leader;
  const entry = '{"key":"by-hand","value":1,"version":1e0}';
  const answers = [
    await call("GET", `${url}/kv?limit=1e1`),
    await call("PATCH", `${url}/config`, '{"writeQuorum":1.0}'),
    await call("POST", `${url}/admin/set_quorum`, '{"quorum":1e0}'),
    await call("POST", `${group.followers[0]!.url}/replicate`, entry),
    await call("GET", `${cluster.workers[0]!.url}/digest?partition=1.0`),
    await call("GET", `${cluster.controller.url}/events?after=1.0`),
  ];
  expect(answers.filter(({ status }) => status !== 200).map(({ text }) => text)).toEqual([]);
});

test.each(['"V"', '"0.1", "V"'])(
  "a write with If-Match: %s can be retried at another worker",
  async (text) => {
    const key = newKey();
    const { primary, replicas } = placesOf(cluster, key);
    const { version } = (await call("PUT", `${primary.url}/kv/${key}`, { value: 1 })).body;
    const headers = { "if-match": text.replace("V", version), "idempotency-key": key };
    const first = await call("PUT", `${primary.url}/kv/${key}`, { value: 2 }, headers);
    const again = await call("PUT", `${replicas[0]!.url}/kv/${key}`, { value: 2 }, headers);
    expect([again.status, again.body.version]).toEqual([200, first.body.version]);
  },
);

test.each(PRECONDITIONS)("reads obey %s: %s", async (name, text, holds) => {
  const path = `/kv/${newKey()}`;
  const { version } = (await call("PUT", group.leader.url + path, { value: 1 })).body;
  const headers = { [name]: text.replace("V", version) };
  const expected = holds ? 200 : name === "if-match" ? 412 : 304;
  for (const { url } of group.nodes) {
    for (const method of ["GET", "HEAD"]) {
      const { status } = await call(method, `${url}${path}?level=linearizable`, undefined, headers);
      expect([method, status]).toEqual([method, expected]);
    }
  }
});

test("a read that includes a TTL is not cached", async () => {
  const url = `${group.leader.url}/kv/${newKey()}`;
  await call("PUT", url, { value: 1, ttl: "1h" });
  for (const headers of [{}, { "if-none-match": "*" }]) {
    const answer = await call("GET", url, undefined, headers);
    expect(answer.headers.get("cache-control")).toBe("no-store");
  }
});

test("a follower returns raw bytes from a linearizable read", async () => {
  const bytes = Uint8Array.of(0, 255, 34);
  const { version } = (await call("PUT", `${group.leader.url}/kv/bytes?raw`, bytes)).body;
  const answer = await fetch(`${group.followers[0]!.url}/kv/bytes?raw&level=linearizable`);
  expect([new Uint8Array(await answer.arrayBuffer()), answer.headers.get("etag")]).toEqual([
    bytes,
    `"${version}"`,
  ]);
});
