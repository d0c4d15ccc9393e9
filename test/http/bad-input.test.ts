/**
 * A table of invalid requests. Each must get a clear JSON error, never a 500 or a stack trace, and
 * must change nothing. Further tests send input that is not valid HTTP.
 */
import { afterAll, afterEach, beforeEach, describe, expect, test } from "bun:test";
import { call } from "../support/http/call.ts";
import { sendRaw, statusOf } from "../support/http/raw-http.ts";
import { untilReplicated } from "../support/http/until-replicated.ts";
import {
  type HttpNode,
  MAX_VALUE_BYTES,
  startHttpGroup,
} from "../support/in-process/http-group.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const group = await startHttpGroup({ followers: 5, writeQuorum: 3 });
const leader = group.leader;
const follower = group.followers[0] as HttpNode;
await call("PUT", `${leader.url}/kv/standing`, { value: "untouched" });
afterAll(() => group.stop());

/** Returns all state that an invalid request could have changed. */
async function everything(): Promise<unknown> {
  await untilReplicated(group.nodes);
  const texts = group.nodes.map(async ({ url }) => [
    (await call("GET", `${url}/digest`)).text,
    (await call("GET", `${url}/dump`)).text,
    (await call("GET", `${url}/status`)).body.watermark,
  ]);
  return [await Promise.all(texts), (await call("GET", `${leader.url}/config`)).body];
}

let before: unknown;
beforeEach(async () => {
  before = await everything();
});
afterEach(async () => {
  expect(await everything()).toEqual(before);
  for (const node of group.nodes) expect(node.errors).toEqual([]);
});

const LONG_KEY = "k".repeat(1025);
const LARGE = "x".repeat(MAX_VALUE_BYTES + 1);
const HUGE = `{"value":"${"x".repeat(7 * MAX_VALUE_BYTES)}"}`;
const BROKEN_UTF8 = Buffer.concat([
  Buffer.from('{"key":"a","value":"'),
  Buffer.from([0xc3, 0x28, 0xff]),
  Buffer.from('"}'),
]);
const DEEP = `{"key":"a","value":${"[".repeat(513)}${"]".repeat(513)}}`;
const value = (text: string) => `{"key":"a","value":${text}}`;

/** The expected error is 400 `invalid_request` unless a row names another. */
type Row = readonly [
  what: string,
  method: string,
  path: string,
  body: unknown,
  status?: number,
  code?: string,
];

const CANONICAL: readonly Row[] = [
  ["a body that is not JSON", "PUT", "/kv/a", "hello"],
  ["truncated JSON", "PUT", "/kv/a", '{"value":'],
  ["JSON with trailing data", "PUT", "/kv/a", '{"value":1} x'],
  ["two JSON texts", "PUT", "/kv/a", '{"value":1}{"value":2}'],
  ["no body", "PUT", "/kv/a", undefined],
  ["an empty body", "PUT", "/kv/a", ""],
  ["a body of white space", "PUT", "/kv/a", " \n "],
  ["an array as body", "PUT", "/kv/a", "[1]"],
  ["null as body", "PUT", "/kv/a", "null"],
  ["a string as body", "PUT", "/kv/a", '"value"'],
  ["no value field", "PUT", "/kv/a", "{}"],
  ["a misspelled field", "PUT", "/kv/a", '{"valeu":1}'],
  ["one field too many", "PUT", "/kv/a", '{"value":1,"ttl":5}'],
  ["a trailing comma", "PUT", "/kv/a", '{"value":1,}'],
  ["a number that is infinite", "PUT", "/kv/a", '{"value":1e400}'],
  ["a number that becomes 0", "PUT", "/kv/a", '{"value":[1e-400]}'],
  ["an imprecise number", "PUT", "/kv/a", '{"value":9007199254740993}'],
  ["NaN", "PUT", "/kv/a", '{"value":NaN}'],
  ["nesting beyond 512", "PUT", "/kv/a", DEEP.replace('"key":"a",', "")],
  ["a body that is not UTF-8", "PUT", "/kv/a", BROKEN_UTF8],
  ["an empty key", "PUT", "/kv/", '{"value":1}'],
  ["an empty key to read", "GET", "/kv/", undefined],
  ["an empty key in the query", "PUT", "/kv/?key=", '{"value":1}'],
  ["no key", "PUT", "/kv", '{"value":1}'],
  ["no key to delete", "DELETE", "/kv", undefined],
  ["a key twice", "PUT", "/kv/a?key=b", '{"value":1}'],
  ["a key of 1,025 bytes", "PUT", `/kv/${LONG_KEY}`, '{"value":1}'],
  ["a key of 342 × 3 bytes", "PUT", `/kv/${"€".repeat(342)}`, '{"value":1}'],
  ["a key that is not UTF-8", "PUT", "/kv/a%ff", '{"value":1}'],
  ["half an escape", "PUT", "/kv/a%zz", '{"value":1}'],
  ["a truncated escape", "GET", "/kv/a%c3", undefined],
  ["a lone surrogate", "GET", "/kv/%ED%A0%80", undefined],
  ["a broken escape in the query", "GET", "/kv?prefix=%ff", undefined],
  ["a value that is too large", "PUT", "/kv/a", `{"value":"${LARGE}"}`, 413, "too_large"],
  ["a body that is far too large", "PUT", "/kv/a", HUGE, 413, "too_large"],
  ["an unknown query parameter", "PUT", "/kv/a?quorum=1", '{"value":1}'],
  ["an unknown level", "GET", "/kv/a?level=strong", undefined],
  ["limit 0", "GET", "/kv?limit=0", undefined],
  ["limit 1001", "GET", "/kv?limit=1001", undefined],
  ["a non-numeric limit", "GET", "/kv?limit=ten", undefined],
  ["a misspelled parameter", "GET", "/kv?limits=10", undefined],
  ["quorum −1", "PATCH", "/config", '{"writeQuorum":-1}'],
  ["quorum 6 of 5", "PATCH", "/config", '{"writeQuorum":6}'],
  ["quorum 2.5", "PATCH", "/config", '{"writeQuorum":2.5}'],
  ['quorum "3"', "PATCH", "/config", '{"writeQuorum":"3"}'],
  ["quorum null", "PATCH", "/config", '{"writeQuorum":null}'],
  ["quorum true", "PATCH", "/config", '{"writeQuorum":true}'],
  ["quorum 1e30", "PATCH", "/config", '{"writeQuorum":1e30}'],
  ["a misspelled quorum", "PATCH", "/config", '{"writequorum":2}'],
  ["no setting at all", "PATCH", "/config", "{}"],
  ["a good quorum, a bad delay", "PATCH", "/config", '{"writeQuorum":2,"minDelay":"soon"}'],
  ["a delay below 0", "PATCH", "/config", '{"maxDelay":-1}'],
  ["minDelay above maxDelay", "PATCH", "/config", '{"minDelay":"2ms"}'],
  ...[
    '{"revertAfter":"soon"}',
    '{"revertAfter":"25h"}',
    '{"revertAfter":0,"writeQuorum":2}',
    '{"revertAfter":"1s","writeQuorum":2,"force":true}',
  ].map((body): Row => [body, "PATCH", "/config", body]),
  ["config with a query", "GET", "/config?writeQuorum=2", undefined],
  ["an unknown route", "GET", "/nowhere", undefined, 404, "not_found"],
  ["a path above the root", "GET", "/../../etc/passwd", undefined, 404, "not_found"],
  ["a wrong method on a key", "POST", "/kv/a", '{"value":1}', 405, "method_not_allowed"],
  ["a wrong method on a route", "DELETE", "/status", undefined, 405, "method_not_allowed"],
  ["an unusual method", "PROPFIND", "/kv/a", undefined, 405, "method_not_allowed"],
];

/** Compatibility endpoints return the code in `error`, or in `code` if `error` is a message. */
const COMPATIBILITY: readonly Row[] = [
  ...(["/set", "/write", "/put/a", "/admin/set_quorum", "/replicate"] as const).flatMap(
    (path): Row[] => [
      ["a body that is not JSON", "POST", path, "hello"],
      ["no body", "POST", path, undefined],
      ["an array", "POST", path, "[]"],
      ["no field", "POST", path, "{}"],
      ["a body that is not UTF-8", "POST", path, BROKEN_UTF8],
      ["a body that is far too large", "POST", path, HUGE, 413, "too_large"],
    ],
  ),
  ...(["/set", "/write", "/replicate"] as const).flatMap((path): Row[] => [
    ["no key", "POST", path, '{"value":1}'],
    ["no value", "POST", path, '{"key":"a"}'],
    ["an empty key", "POST", path, '{"key":"","value":1}'],
    ["a key that is a number", "POST", path, '{"key":7,"value":1}'],
    ["a key that is null", "POST", path, '{"key":null,"value":1}'],
    ["a key that is too long", "POST", path, { key: LONG_KEY, value: 1 }],
    ["a surrogate as key", "POST", path, '{"key":"\\ud800","value":1}'],
    ["an imprecise number", "POST", path, value("9007199254740993")],
    ["nesting beyond 512", "POST", path, DEEP],
    ["a value that is too large", "POST", path, value(`"${LARGE}"`), 413, "too_large"],
  ]),
  ["no key in the query", "POST", "/write?value=1", undefined],
  ["no value in the query", "POST", "/write?key=a", undefined],
  ["a broken escape", "POST", "/write?key=%ff&value=1", undefined],
  ["no key", "GET", "/read", undefined],
  ["an empty key", "GET", "/read?key=", undefined],
  ["an empty key", "GET", "/get/", undefined],
  ["an empty key", "PUT", "/put/", '{"value":1}'],
  ["a broken escape", "GET", "/get/%ff", undefined],
  ...["-1", "6", "2.5", '"3"', "null", "[]"].map(
    (quorum): Row => [`quorum ${quorum}`, "POST", "/admin/set_quorum", `{"quorum":${quorum}}`],
  ),
  ...["0", "-1", "1.5", '"7"', "null", "9007199254740992"].map(
    (version): Row => [
      `version ${version}`,
      "POST",
      "/replicate",
      `{"key":"a","value":1,"version":${version}}`,
    ],
  ),
  ["a wrong method", "GET", "/set", undefined, 405, "method_not_allowed"],
  ["a wrong method", "DELETE", "/dump", undefined, 405, "method_not_allowed"],
];

describe.each([
  ["canonical", CANONICAL],
  ["compatibility", COMPATIBILITY],
])("invalid %s input is rejected and changes nothing:", (surface, rows) => {
  for (const [what, method, path, body, status = 400, code = "invalid_request"] of rows) {
    test(`${what} (${method} ${path.slice(0, 40)})`, async () => {
      const { url } = path === "/replicate" ? follower : leader;
      const answer = await call(method, url + path, body);
      expect(answer.status).toBe(status);
      expect(answer.headers.get("content-type")).toBe("application/json");
      const { error, message, reason } = answer.body;
      if (surface === "canonical" || status === 405) {
        expect(error).toBe(code);
        expect(message).toBeString();
      } else {
        expect([error, answer.body.code]).toContain(code);
        expect(message ?? reason).toBeString();
      }
      if (status === 400 || status === 413) expect(answer.body.outcome).toBe("refused");
      if (status === 405) expect(answer.headers.get("allow")).toBe(answer.body.allow.join(", "));
      expect(answer.text).not.toMatch(/\bat .*\.ts|node_modules|Error:/);
    });
  }
});

describe("malformed HTTP does no harm:", () => {
  const put = (headers: string, body: string) =>
    `PUT /kv/a HTTP/1.1\r\nHost: node\r\n${headers}\r\n\r\n${body}`;

  test.each([
    ["a body that is cut off", put("Content-Length: 50", '{"value":"cut')],
    ["a chunked body that is cut off", put("Transfer-Encoding: chunked", 'b\r\n{"value":1}\r\n')],
    ["two Content-Lengths", put("Content-Length: 11\r\nContent-Length: 12", '{"value":1} ')],
    ["bytes that are not HTTP", "\u0000\u0001\u0002 rubbish\r\n\r\n"],
  ])("%s", async (_, bytes) => {
    expect(statusOf(await sendRaw(leader.port, bytes, { hangUpAfterMs: 200 }))).not.toBe(200);
  });

  test.each([
    ["10,000 headers", Array.from({ length: 10_000 }, (_, at) => `x-${at}: 1`).join("\r\n"), 431],
    ["one header of 100,000 bytes", `x: ${"y".repeat(100_000)}`, 431],
    ["a non-numeric Content-Length", "Content-Length: many", 400],
  ])("%s", async (_, headers, status) => {
    expect(statusOf(await sendRaw(leader.port, put(headers, "")))).toBe(status);
  });

  test("an upgrade request for a key that ends like the peer route", async () => {
    const upgrade =
      "Host: node\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n" +
      "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n";
    for (const [target, status] of [
      ["/peer", 101],
      ["/kv/a/peer", 404],
      ["/kv/a?level=/peer", 400],
    ] as const) {
      const raw = await sendRaw(leader.port, `GET ${target} HTTP/1.1\r\n${upgrade}`, {
        hangUpAfterMs: 200,
      });
      expect({ target, status: statusOf(raw) }).toEqual({ target, status });
    }
  });

  test("a Content-Length of a terabyte is rejected before the body arrives", async () => {
    const raw = await sendRaw(leader.port, put("Content-Length: 1099511627776", "{"), {
      hangUpAfterMs: 300,
    });
    expect(statusOf(raw)).toBe(413);
    expect(raw).toContain('"error":"too_large"');
  });

  test("an endless body is cut off at the limit", async () => {
    let pulled = 0;
    const endless = new ReadableStream({
      pull(controller) {
        pulled += 65_536;
        controller.enqueue(new Uint8Array(65_536).fill(0x20));
      },
    });
    const answer = await call("PUT", `${leader.url}/kv/a`, endless).catch(() => undefined);
    // A client that is still sending may see the connection close before it reads the response.
    if (answer !== undefined)
      expect([answer.status, answer.body.error]).toEqual([413, "too_large"]);
    expect(pulled).toBeLessThan(64 * 1024 * 1024);
  });

  test("a request without a Host header is still served", async () => {
    const raw = await sendRaw(leader.port, "GET /kv/standing/ HTTP/1.0\r\n\r\n");
    expect(statusOf(raw)).toBe(404);
    expect(raw).toContain('"key":"standing/"');
    const found = await sendRaw(leader.port, "GET /kv/standing HTTP/1.0\r\n\r\n");
    expect(found).toContain('"value":"untouched"');
  });

  test.each([
    ["a string", "hello"],
    ["no bytes", new Uint8Array(0)],
    ["random bytes", crypto.getRandomValues(new Uint8Array(4096))],
    ["zeros", new Uint8Array(1000)],
    ["a truncated frame", new Uint8Array([1, 255, 255, 255, 255, 255, 255, 255, 255, 1])],
  ])("a WebSocket that sends %s to the peer route is disconnected", async (_what, rubbish) => {
    for (const node of [leader, follower]) {
      const socket = new WebSocket(`${node.url.replace("http", "ws")}/peer`);
      let closed = false;
      socket.onclose = () => {
        closed = true;
      };
      socket.onerror = () => {};
      await waitUntil(() => closed || socket.readyState === WebSocket.OPEN);
      socket.send(rubbish);
      await waitUntil(() => closed, { what: `${node.id} to close the link` });
    }
  });

  test("a plain request to the peer route", async () => {
    const answer = await call("GET", `${leader.url}/peer`);
    expect([answer.status, answer.body.error]).toEqual([404, "not_found"]);
  });
});
