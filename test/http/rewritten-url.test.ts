/**
 * Every kind of node interprets a request exactly as sent, or explains why it can't. The tests
 * write to a raw socket, because `fetch` would normalize the URL first.
 */
import { afterAll, describe, expect, test } from "bun:test";
import {
  brotliCompressSync,
  deflateRawSync,
  deflateSync,
  gzipSync,
  zstdCompressSync,
} from "node:zlib";
import { call } from "../support/http/call.ts";
import { sendRaw, statusOf } from "../support/http/raw-http.ts";
import { MAX_VALUE_BYTES, startHttpGroup } from "../support/in-process/http-group.ts";
import { startHttpWorkers } from "../support/in-process/http-workers.ts";
import { byTier } from "../support/runner/tier.ts";

const group = await startHttpGroup({ followers: 1, writeQuorum: 1 });
const cluster = await startHttpWorkers({ workers: 2 });
afterAll(() => Promise.all([group.stop(), cluster.stop()]));

/** The base URL of each kind of node. */
const NODES = {
  "a leader": () => group.leader.url,
  "a worker": () => cluster.workers[0]!.url,
  "a worker, through the controller": () => `${cluster.controller.url}/via/w1`,
};

interface Sent {
  /** One character per byte. */
  readonly target: string;
  readonly method?: string;
  readonly body?: string;
  readonly agent?: string;
}

async function send(base: string, { target, method = "GET", body, agent }: Sent) {
  const { port, pathname } = new URL(base);
  const head = [
    `${method} ${pathname.replace(/\/$/, "")}${target} HTTP/1.1`,
    "Host: 127.0.0.1",
    "Connection: close",
    ...(agent === undefined ? [] : [`User-Agent: ${agent}`]),
    ...(body === undefined ? [] : [`Content-Length: ${body.length}`]),
  ];
  const bytes = Buffer.from(`${head.join("\r\n")}\r\n\r\n${body ?? ""}`, "latin1");
  const answer = await sendRaw(Number(port), bytes);
  return { status: statusOf(answer), text: Buffer.from(answer, "latin1").toString() };
}

/** The runtime would change each of these segments. The second column is the advice. */
const REWRITTEN_SEGMENTS = [
  ["a\\b", "%5C"],
  ["\\", "%5C"],
  ["a\\..\\b", "%5C"],
  [".", "%2F"],
  ["..", "%2F"],
  ["%2e", "%2F"],
  ["%2E%2e", "%2F"],
  [".%2e", "%2F"],
] as const;
const METHODS = ["PUT", "GET", "DELETE", "PATCH", "POST", "HEAD", "OPTIONS"];
const SEGMENTS_MAX = 32;

/** The keys of `length` segments with one `//` in each position, with and without a last slash. */
function* keysWithEmptySegment(length: number): Generator<string[]> {
  const segments = Array.from({ length }, (_, index) => `s${index}`);
  for (let empty = 0; empty < length; empty++) {
    yield segments.with(empty, "");
    yield [...segments.with(empty, ""), ""];
  }
}

const put = (target: string) => ({ target, method: "PUT", body: '{"value":"new"}' });

describe.each(Object.keys(NODES) as (keyof typeof NODES)[])("at %s", (kind) => {
  const base = NODES[kind];

  test.each([
    ["a\\b", "a/b", "%5C"],
    ["a\\\\b", "a//b", "%5C"],
    ["C:\\dir\\", "C:/dir/", "%5C"],
    ["x/a\\b%5Cc", "x/a/b%5Cc", "%5C"],
    ["x\\..\\y", "y", "%5C"],
    [".\\b", "b", "%5C"],
    ["x\\%2e%2e\\y", "y", "%5C"],
    ["a/x\\..\\y", "a/y", "%5C"],
    ["a/../b", "b", "%2F"],
    ["a/%2E%2e/b", "b", "%2F"],
    ["a/./b", "a/b", "%2F"],
    ["a/b/c/smb://d/e\\f", "a/b/c/smb://d/e/f", "%5C"],
    ["a/b/c/smb://d/../f", "a/b/c/smb://f", "%2F"],
    ["a/b/c/file:///d\\e", "a/b/c/file:///d/e", "%2F"],
    ["http://a/b/http://c/./d", "http://a/b/http://c/d", "%2F"],
    [`${"d/".repeat(40)}../e`, `${"d/".repeat(39)}e`, "%2F"],
    [`${"d/".repeat(40)}e\\f`, `${"d/".repeat(40)}e/f`, "%2F"],
    ["..", "", "?key=.."],
    [".", "", "?key=.."],
  ])("the key %s is not mistaken for %s", async (sent, taken, advice) => {
    const standing = { value: "standing" };
    const other = `${base()}/kv/${encodeURIComponent(decodeURIComponent(taken))}`;
    if (taken !== "") expect((await call("PUT", other, standing)).status).toBe(200);
    for (const request of [put(`/kv/${sent}`), { target: `/kv/${sent}`, method: "DELETE" }]) {
      const { status, text } = await send(base(), request);
      expect([status, text]).toEqual([400, expect.stringContaining(advice)]);
      expect(text).toContain('"outcome":"refused"');
    }
    expect((await send(base(), { target: `/kv/${sent}` })).status).toBe(400);
    if (taken !== "") expect((await call("GET", other)).body).toMatchObject(standing);
  });

  test.each([
    ["a%5Cb", "a\\b"],
    ["x/%5cserver%5Cshare/", "x/\\server\\share/"],
    ["a%2F..%2Fb", "a/../b"],
    ["?key=..", ".."],
    ["a//b/", "a//b/"],
    ["a+b", "a+b"],
    ["100%25", "100%"],
    [`${"d%2F".repeat(40)}e`, `${"d/".repeat(40)}e`],
    ["a/b/c/file:%2F%2F%2Fd", "a/b/c/file:///d"],
    ["a#b/../c\\d", "a#b/../c\\d"],
    ["\xc3\xa9", "é"],
    ["%C3%A9", "é"],
    ["%ef%bf%bd", "\ufffd"],
  ])("%s refers to the key %s", async (sent, key) => {
    const { status, text } = await send(base(), put(`/kv/${sent}`));
    expect([status, text]).toEqual([200, expect.stringContaining(`"key":${JSON.stringify(key)}`)]);
  });

  test("a key with one // in any position is reached as sent, or refused", async () => {
    const usedSegments = `${new URL(base()).pathname}/kv`.match(/[^/]+/g)!.length;
    const longest = SEGMENTS_MAX - usedSegments;
    const every = Array.from({ length: longest - 1 }, (_, index) => index + 2);
    const some = [6, longest];
    const lengths = byTier({ quick: some, all: kind === "a leader" ? every : some, long: every });
    let turn = 0;
    for (const segments of lengths.flatMap((length) => [...keysWithEmptySegment(length)])) {
      const key = segments.join("/");
      expect((await send(base(), put(`/kv/${key}`))).text).toContain(`"key":"${key}"`);

      // The faults, their positions and the methods take turns.
      turn += 1;
      const [fault, advice] = REWRITTEN_SEGMENTS[turn % REWRITTEN_SEGMENTS.length]!;
      const method = METHODS[turn % METHODS.length]!;
      const named = segments.filter((segment) => segment !== "");
      const faulty = segments.with(segments.indexOf(named[turn % named.length]!), fault);
      const target = `/kv/${faulty.join("/")}`;
      const { status, text } = await send(base(), { target, method });
      expect(status, `${method} ${target}`).toBe(400);
      if (method !== "HEAD") expect(text).toContain(advice);
    }
  });

  test("programs can still use a key that contains U+FFFD", async () => {
    const path = `${base()}/kv/${encodeURIComponent("a\ufffdb")}`;
    expect((await call("PUT", path, { value: 1 })).body.key).toBe("a\ufffdb");
    expect((await call("GET", path)).body).toMatchObject({ key: "a\ufffdb", value: 1 });
    const typed = await send(base(), {
      target: "/kv/a%EF%BF%BDb?level=local",
      agent: "curl/8.5.0",
    });
    expect(typed.text).toContain('"value":1');
  });

  test("invalid UTF-8 is rejected from clients that may send unescaped URLs", async () => {
    const query = ["/kv/?key=\xe9", "/kv?prefix=\x84\xae\xac"];
    for (const [agent, targets] of [
      ["curl/8.5.0", query],
      ["Go-http-client/1.1", query],
      ["Java/17.0.2", ["/kv/\xe9", ...query]],
      [undefined, ["/kv/\xe9", "/kv/a/\x84\xae\xac", ...query]],
    ] as const) {
      for (const target of targets) {
        const { status, text } = await send(base(), { target, ...(agent && { agent }) });
        expect([target, status, text]).toEqual([target, 400, expect.stringContaining("UTF-8")]);
      }
    }
  });

  test.each([
    ["/kv/100%", "%25"],
    ["/kv/100%zz", "%25"],
    ["/kv/?key=100%", "%25"],
    ["/kv/%E9", "UTF-8"],
    ["/kv/?key=a&key=b", "twice"],
    ["/kv?limit=1&limit=2", "twice"],
  ])("%s is rejected with the reason", async (target, cause) => {
    const { status, text } = await send(base(), { target });
    expect([status, text]).toEqual([400, expect.stringContaining(cause)]);
  });

  const json = Buffer.from('{"value":"packed é"}');
  test.each([
    ["gzip", gzipSync(json)],
    ["GZIP", gzipSync(json)],
    ["x-gzip", gzipSync(json)],
    ["deflate", deflateSync(json)],
    ["deflate", deflateRawSync(json)],
    ["br", brotliCompressSync(json)],
    ["zstd", zstdCompressSync(json)],
    ["identity", json],
    ["utf-8", json],
  ])("a body compressed with %s is accepted", async (encoding, body) => {
    const headers = { "content-encoding": encoding };
    expect((await call("PUT", `${base()}/kv/packed`, body, headers)).status).toBe(200);
    expect((await call("GET", `${base()}/kv/packed`)).body.value).toBe("packed é");
  });

  const packed = gzipSync(json);
  const large = gzipSync(`{"value":"${"x".repeat(MAX_VALUE_BYTES * 50)}"}`);
  test.each([
    ["an unknown encoding", "compress", packed, "Content-Encoding"],
    ["a mismatched encoding", "br", packed, "Content-Encoding"],
    ["half a gzip", "gzip", packed.subarray(0, 20), "Content-Encoding"],
    ["a gzip that expands too far", "gzip", large, "exceeds the limit"],
    ["Latin-1 in a gzip", "gzip", gzipSync(Buffer.from([0xe9])), "UTF-8"],
    ["UTF-16", "identity", Buffer.from('{"value":1}', "utf16le"), "UTF-16"],
    ["a form", "identity", "value=1&more=2", "form"],
    ["multipart form data", "identity", "--------x\r\nContent-Disposition: form-data", "form"],
  ])("a body with %s is rejected with the reason", async (_what, encoding, body, cause) => {
    const answer = await call("PUT", `${base()}/kv/a`, body, { "content-encoding": encoding });
    expect(answer.status).toBe(body === large ? 413 : 400);
    expect(answer.body).toMatchObject({ outcome: "refused" });
    expect(answer.body.message).toContain(cause);
  });

  test.each(["If-Match", "If-None-Match"])(
    "a write to a compatibility endpoint with %s is not applied",
    async (name) => {
      const path = `${base()}/kv/kept`;
      expect((await call("PUT", path, { value: "kept" })).status).toBe(200);
      const body = { key: "kept", value: "new" };
      const answer = await call("POST", `${base()}/write`, body, { [name]: "*" });
      expect([answer.status, answer.body.outcome]).toEqual([400, "refused"]);
      expect(answer.body.message).toContain(name);
      expect((await call("GET", path)).body.value).toBe("kept");
    },
  );

  test("a byte order mark before the JSON is ignored", async () => {
    const answer = await call("PUT", `${base()}/kv/marked`, '\ufeff{"value":1}');
    expect([answer.status, answer.body.key]).toEqual([200, "marked"]);
  });
});

test.each([
  ["PUT", "/kv/", () => group.followers[0]!.url],
  ["PUT", "/via/leader/kv/", () => group.followers[0]!.url],
  ["PUT", "/put/", () => group.leader.url],
  ["POST", "/put/", () => group.leader.url],
  ["GET", "/get/", () => group.leader.url],
  ["POST", "/replicate/", () => cluster.workers[0]!.url],
])("%s %s checks a key that contains a URL", async (method, route, base) => {
  const key = "users/ann/links/smb://server/docs";
  const sendKey = (rest: string) => send(base(), { ...put(`${route}${key}${rest}`), method });
  expect((await sendKey("\\plan")).text).toContain("write it as %5C");
  expect((await sendKey("/../plan")).text).toContain("slashes as %2F");
  expect((await sendKey("/plan")).text).not.toContain("invalid_request");
});

test.each([
  ["several empty segments among its first five", "a///b/c/d/e\\f"],
  ["33 segments, of which the runtime leaves 31", `${"d/".repeat(30)}../e`],
  ["two empty segments, of which the runtime leaves one", "a/b/c/file:///../d"],
])("a rewritten path is refused if it has %s", async (_, key) => {
  expect((await send(group.leader.url, put(`/kv/${key}`))).status).toBe(400);
});
