import { describe, expect, test } from "bun:test";
import { HttpCodec } from "../../bench/load/protocols/http-codec.ts";

function parse(pieces: readonly string[]) {
  const codec = new HttpCodec({ keepBodies: true });
  return pieces
    .flatMap((piece) => codec.feed(Buffer.from(piece, "latin1")) ?? [])
    .map(({ status, body, last }) => ({ status, body, last }));
}

const PLAIN = "HTTP/1.1 200 OK\r\ncontent-type: text/plain\r\nContent-Length: 5\r\n\r\nhello";
const CHUNKED =
  "HTTP/1.1 201 Created\r\nTransfer-Encoding: chunked\r\n\r\n" +
  "3\r\nabc\r\nA;note=1\r\n0123456789\r\n0\r\nTrailer: x\r\n\r\n";
const EMPTY = "HTTP/1.1 204 No Content\r\nServer: x\r\n\r\n";
const CLOSING = "HTTP/1.1 503 Busy\r\nConnection: Close\r\nContent-Length: 0\r\n\r\n";

describe("the driver's parser", () => {
  test.each([
    ["a content-length", PLAIN, 200, "hello"],
    ["chunks with an extension and a trailer", CHUNKED, 201, "abc0123456789"],
    ["no body at all", EMPTY, 204, ""],
    ["a response that closes the connection", CLOSING, 503, ""],
    ["an interim response first", `HTTP/1.1 100 Continue\r\n\r\n${PLAIN}`, 200, "hello"],
  ])("reads %s whole, split at any position, and byte by byte", (_, bytes, status, body) => {
    const halves = [...bytes].map((_, at) => [bytes.slice(0, at), bytes.slice(at)].filter(Boolean));
    for (const pieces of [...halves, [...bytes]]) {
      expect(parse(pieces)).toEqual([{ status, body, last: bytes === CLOSING }]);
    }
  });

  test("reads one response after another", () => {
    const statuses = parse([PLAIN, CHUNKED, EMPTY, CLOSING]).map(({ status }) => status);
    expect(statuses).toEqual([200, 201, 204, 503]);
  });

  test("rejects a body without a length", () => {
    expect(() => parse(["HTTP/1.1 200 OK\r\n\r\nbody"])).toThrow("no length");
  });

  test("does not deliver a truncated response", () => {
    expect(parse([PLAIN.slice(0, -1)])).toEqual([]);
  });

  test("throws on invalid HTTP", () => {
    expect(() => parse(["SSH-2.0-OpenSSH_9.2\r\n\r\n"])).toThrow("not HTTP");
    expect(() => parse([`HTTP/1.1 200 OK\r\nX: ${"x".repeat(70_000)}`])).toThrow("too long");
  });
});
