/** One of each kind of entry, written and read through a given node. */
import { expect } from "bun:test";
import { partitionIn } from "../../src/api/placement.ts";
import { bulk, OK, Wire } from "../redis/wire.ts";
import { call } from "../support/call.ts";
import { waitUntil } from "../support/wait-until.ts";
import { PARTITIONS } from "./deployments.ts";

/** Where to send requests. A node of the first release has no Redis port. */
export interface Endpoint {
  readonly url: string;
  readonly redisPort: number | undefined;
}

/** The name of a sample is its hash tag, and a prefix of its keys. */
export interface Sample {
  store(at: Endpoint, name: string): Promise<void>;
  /** `writer` accepts HTTP writes, and `at` may be any node. */
  check(at: Endpoint, name: string, writer: Endpoint): Promise<void>;
}

const VALUE = { text: 'é\u0001\n"𝄞', list: [1, null] };
/** Not UTF-8. */
const BYTES = Buffer.from([0, 255, 128]);
/** UTF-8 that JSON has to escape, one character per byte. */
const TEXT = Buffer.from('"é\\\n\u0001').toString("latin1");

const keyOf = (name: string, kind: string) => `{${name}}${kind}`;
const urlOf = ({ url }: Endpoint, name: string, kind: string) => `${url}/kv/${keyOf(name, kind)}`;

/** Waits for this status, because a node that has just started may have no leader yet. */
async function read(at: Endpoint, name: string, kind: string, status = 200) {
  const answer = await waitUntil(
    async () => {
      const got = await call("GET", urlOf(at, name, kind));
      expect(got).toMatchObject({ status });
      return got;
    },
    { what: `${keyOf(name, kind)} at ${at.url}` },
  );
  return answer.body;
}

/** What the first release can store. */
export const PLAIN: Sample = {
  async store(at, name) {
    const answers = [
      await call("PUT", urlOf(at, name, "deleted"), { value: 1 }),
      await call("DELETE", urlOf(at, name, "deleted")),
      await call("PUT", urlOf(at, name, "plain"), { value: VALUE }),
    ];
    for (const answer of answers) expect(answer).toMatchObject({ status: 200 });
    if (at.redisPort === undefined) return;
    using wire = new Wire(at.redisPort);
    // A leader of the first release can serve no other Redis command.
    expect(await wire.ask(["SET", keyOf(name, "set"), TEXT])).toBe(OK);
    expect((await read(at, name, "set")).value).toBe(Buffer.from(TEXT, "latin1").toString());
  },
  async check(at, name) {
    expect((await read(at, name, "plain")).value).toEqual(VALUE);
    await read(at, name, "deleted", 404);
  },
};

/** The second key of a batch. A cluster of the first release has no hash tags to group the two. */
function rightOf(name: string): string {
  const partitionOf = (kind: string) => partitionIn({ partitions: PARTITIONS }, keyOf(name, kind));
  let kind = "right";
  while (partitionOf(kind) !== partitionOf("left")) kind += "-";
  return kind;
}

const add = (at: Endpoint, name: string) =>
  call("PATCH", urlOf(at, name, "counter"), { add: 1 }, { "idempotency-key": name });

/** What the second release can store. */
export const FULL: Sample = {
  async store(at, name) {
    await PLAIN.store(at, name);
    const key = (kind: string) => keyOf(name, kind);
    using wire = new Wire(at.redisPort ?? 0);
    const replies = await wire.oneByOne([
      ["SET", key("binary"), BYTES.toString("latin1"), "EX", "3600"],
      `INCRBY ${key("visits")} 41`,
      `INCR ${key("visits")}`,
      // A new TTL keeps the value's version.
      `EXPIRE ${key("set")} 3600`,
      `GET ${key("set")}`,
    ]);
    expect(replies).toEqual([OK, ":41\r\n", ":42\r\n", ":1\r\n", bulk(TEXT)]);
    const batch = {
      do: [
        { put: key("left"), value: 1 },
        { put: key(rightOf(name)), value: 2 },
      ],
    };
    const answers = [
      await call("PUT", urlOf(at, name, "brief"), { value: name, ttl: "200ms" }),
      await call("PUT", `${urlOf(at, name, "raw")}?raw`, BYTES),
      await call("PUT", `${urlOf(at, name, "raw-text")}?raw`, Buffer.from("text")),
      await call("POST", `${at.url}/batch`, batch),
      await add(at, name),
      await call("PUT", urlOf(at, name, "session"), { value: name, ttl: "1h" }),
    ];
    for (const answer of answers) expect(answer).toMatchObject({ status: 200 });
  },
  async check(at, name, writer) {
    const get = (kind: string) => read(at, name, kind);
    const ttl = expect.any(String);
    expect(await get("session")).toMatchObject({ value: name, ttl });
    await PLAIN.check(at, name, writer);
    expect(await get("raw")).toMatchObject({ base64: BYTES.toString("base64") });
    expect(await get("raw-text")).toMatchObject({ base64: btoa("text") });
    expect(await get("binary")).toMatchObject({ base64: BYTES.toString("base64"), ttl });
    expect(await get("set")).toMatchObject({ value: Buffer.from(TEXT, "latin1").toString(), ttl });
    expect(await get(rightOf(name))).toMatchObject({
      value: 2,
      version: (await get("left")).version,
    });
    // The idempotency record answers the retry, so nothing is added.
    expect(await add(writer, name)).toMatchObject({ status: 200, body: { value: 1 } });
    using wire = new Wire(at.redisPort ?? 0);
    const gets = ["binary", "set", "visits", "counter"].map((kind) => `GET ${keyOf(name, kind)}`);
    const values = [BYTES.toString("latin1"), TEXT, "42", "1"];
    expect(await wire.oneByOne(gets)).toEqual(values.map(bulk));
    await read(at, name, "brief", 404);
  },
};
