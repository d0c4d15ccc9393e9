import { describe, expect, test } from "bun:test";
import { HttpCodec } from "../../bench/load/protocols/http-codec.ts";

interface Parsed {
  status: number;
  body: string;
  last: boolean;
}

function parse(pieces: readonly string[]): Parsed[] {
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

const table: { name: string; bytes: string; expected: Parsed[] }[] = [
  {
    name: "a content-length",
    bytes: PLAIN,
    expected: [{ status: 200, body: "hello", last: false }],
  },
  {
    name: "chunks with an extension and a trailer",
    bytes: CHUNKED,
    expected: [{ status: 201, body: "abc0123456789", last: false }],
  },
  { name: "no body at all", bytes: EMPTY, expected: [{ status: 204, body: "", last: false }] },
  {
    name: "a response that closes the connection",
    bytes: CLOSING,
    expected: [{ status: 503, body: "", last: true }],
  },
  {
    name: "an interim response before the final one",
    bytes: `HTTP/1.1 100 Continue\r\n\r\n${PLAIN}`,
    expected: [{ status: 200, body: "hello", last: false }],
  },
];

describe("the driver's parser", () => {
  for (const { name, bytes, expected } of table) {
    test(`reads ${name} from one read`, () => {
      expect(parse([bytes])).toEqual(expected);
    });

    test(`reads ${name} split at any position`, () => {
      for (let at = 1; at < bytes.length; at++) {
        expect(parse([bytes.slice(0, at), bytes.slice(at)])).toEqual(expected);
      }
    });

    test(`reads ${name} byte by byte`, () => {
      expect(parse([...bytes])).toEqual(expected);
    });
  }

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
