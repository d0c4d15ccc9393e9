/** How each protocol encodes requests, and parses responses that arrive in any pieces. */
import { describe, expect, test } from "bun:test";
import {
  type Answer,
  type Codec,
  type Operation,
  type Protocol,
  SERVED,
} from "../../bench/load/protocol.ts";
import { kvnodeConditional } from "../../bench/load/protocols/conditional.ts";
import { etcdGrpc } from "../../bench/load/protocols/etcd-grpc.ts";
import { outcomeOf, replacement } from "../../bench/load/protocols/etcd-messages.ts";
import {
  FLAG,
  FRAME,
  frame,
  settings,
  windowUpdate,
} from "../../bench/load/protocols/http2-frames.ts";
import { kvnode } from "../../bench/load/protocols/kvnode.ts";
import { redis } from "../../bench/load/protocols/redis.ts";
import { redisScripts } from "../../bench/load/protocols/redis-scripts.ts";

const PUT = { kind: "put", key: "key-1", value: "abc" } as const;
const GET = { kind: "get", key: "key-1" } as const;

/** Returns the codec's result after each piece. */
function feedAll(codec: Codec, pieces: readonly Buffer[]): (Answer | undefined)[] {
  return pieces.map((piece) => codec.feed(piece));
}

/** Expects the response only after its last byte, for every split and byte by byte. */
function expectAnswer(begin: () => Codec, bytes: Buffer, expected: Answer): void {
  expect(begin().feed(bytes)).toEqual(expected);
  for (let at = 1; at < bytes.length; at++) {
    const halves = [bytes.subarray(0, at), bytes.subarray(at)];
    expect(feedAll(begin(), halves)).toEqual([undefined, expected]);
  }
  const each = Array.from(bytes, (byte) => Buffer.from([byte]));
  expect(feedAll(begin(), each).filter((answer) => answer !== undefined)).toEqual([expected]);
}

/** Returns a function that makes a codec which has sent these operations. */
function started(protocol: Protocol, ...operations: [Operation, ...Operation[]]): () => Codec {
  return () => {
    const codec = protocol.codec();
    codec.prepare?.(protocol.encode(...operations));
    return codec;
  };
}

const text = (bytes: Uint8Array) => Buffer.from(bytes).toString("latin1");
const failed = (failure: Answer["failure"], body: string): Answer => {
  return { status: 0, body, last: false, failure };
};

describe("Redis scripts", () => {
  const answerTo = (codec: Codec, reply: string) => codec.feed(Buffer.from(reply));

  test("a rate limiter's reply needs a count, a TTL and enough replicas", async () => {
    const { codec, scripts } = await redisScripts("long-limiter", { replicas: 1 });
    expect(scripts[0]?.length).toBeWithin(40_000, 40_100);
    expectAnswer(codec, Buffer.from("*2\r\n:7\r\n:3599000\r\n:2\r\n"), SERVED);
    expect(answerTo(codec(), "*2\r\n:7\r\n:3599000\r\n:0\r\n")?.failure).toBe("short");
    for (const reply of ["*2\r\n:7\r\n:-1\r\n", "*1\r\n:7\r\n", "-NOSCRIPT\r\n"]) {
      expect(answerTo(codec(), `${reply}:1\r\n`)?.failure).toBe("wrong");
    }
  });

  test("a script with WAITAOF needs enough replicas that have synced it", async () => {
    const { codec } = await redisScripts("limiter", { replicas: 2, synced: true });
    const reply = "*2\r\n:7\r\n:3599000\r\n*2\r\n:1\r\n";
    expectAnswer(codec, Buffer.from(`${reply}:2\r\n`), SERVED);
    expect(answerTo(codec(), `${reply}:1\r\n`)?.failure).toBe("short");
  });

  test("a lock is requested until it is granted, and its release must succeed", async () => {
    const protocol = await redisScripts("lock", { replicas: 1 });
    const [acquire, release] = protocol.scripts.map((script) => Bun.SHA1.hash(script, "hex"));
    const [codec, request] = [protocol.codec(), protocol.encode(PUT)];
    const sentAfter = (reply: number) => {
      expect(answerTo(codec, `:${reply}\r\n:1\r\n`)).toBeUndefined();
      return text(codec.takeOutgoing?.() ?? new Uint8Array()).split("\r\n")[4];
    };
    for (const released of [1, 0]) {
      codec.prepare?.(request);
      expect([sentAfter(0), sentAfter(1)]).toEqual([acquire, release]);
      const answer = answerTo(codec, `:${released}\r\n:1\r\n`);
      expect(answer).toMatchObject({ failure: released ? undefined : "wrong" });
    }
  });
});

describe("Redis", () => {
  const protocol = redis({ replicas: 3, waitMs: 4000 });

  test("counts a write as served after both replies, if enough replicas have it", () => {
    expectAnswer(started(protocol, PUT), Buffer.from("+OK\r\n:3\r\n"), SERVED);
    expectAnswer(started(protocol, PUT), Buffer.from("+OK\r\n:12\r\n"), SERVED);
  });

  test("with WAITAOF, counts the replicas and not the local disk", () => {
    const synced = redis({ replicas: 1, synced: true });
    expect(text(synced.encode(PUT))).toContain("WAITAOF\r\n$1\r\n1\r\n$1\r\n1\r\n");
    expectAnswer(started(synced, PUT), Buffer.from("+OK\r\n*2\r\n:1\r\n:2\r\n"), SERVED);
    const short = failed("short", "WAIT counted 0 of 1 replicas");
    expectAnswer(started(synced, PUT), Buffer.from("+OK\r\n*2\r\n:1\r\n:0\r\n"), short);
  });

  test("reports an error reply with its message", () => {
    const reply = Buffer.from("-READONLY You can't write\r\n:0\r\n");
    expectAnswer(started(protocol, PUT), reply, failed("wrong", "READONLY You can't write"));
  });

  test("fails a read whose value has another size than was written", () => {
    const sized = redis({ replicas: 1, valueBytes: 3 });
    const begin = started(sized, GET);
    expectAnswer(begin, Buffer.from("$3\r\na\r\n\r\n"), SERVED);
    expectAnswer(begin, Buffer.from("$2\r\nab\r\n"), failed("wrong", "the value has a wrong size"));
  });

  test("throws on invalid or unexpected replies", () => {
    const feeding = (reply: string) => () => started(protocol, GET)().feed(Buffer.from(reply));
    expect(feeding("HTTP/1.1 400\r\n")).toThrow("not valid RESP");
    expect(feeding("+OK\r\n+OK\r\n")).toThrow("without a request");
  });

  test("does not mistake the results of pipelined INCRs for the reply to WAIT", () => {
    const pipelined = redis({ replicas: 3, waitMs: 4000, pipeline: 2 });
    const incr = { kind: "increment", key: "key-1" } as const;
    const begin = started(pipelined, incr, incr);
    expectAnswer(begin, Buffer.from(":1\r\n:2\r\n:3\r\n"), SERVED);
    const short = failed("short", "WAIT counted 2 of 3 replicas");
    expectAnswer(begin, Buffer.from(":8\r\n:9\r\n:2\r\n"), short);
  });
});

describe("kvnode over HTTP", () => {
  const protocol = kvnode();

  test("encodes writes and reads, and counts only status 200 as success", () => {
    const request = text(protocol.encode(PUT));
    expect(request).toStartWith("PUT /kv/key-1 HTTP/1.1\r\n");
    expect(request).toEndWith('\r\n\r\n{"value":"abc"}');
    expect(text(protocol.encode(GET))).toStartWith("GET /kv/key-1 HTTP/1.1\r\n");
    const served = Buffer.from("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}");
    expectAnswer(() => protocol.codec(), served, SERVED);
    const refused = Buffer.from("HTTP/1.1 503 Busy\r\nContent-Length: 4\r\n\r\nbusy");
    const wrong = { status: 503, body: "busy", last: false, failure: "wrong" } as const;
    expectAnswer(() => protocol.codec(), refused, wrong);
  });
});

describe("etcd over gRPC", () => {
  const protocol = etcdGrpc({ serializable: false });
  const header = Buffer.from([0x0a, 4, 1, 2, 3, 4]);
  const message = (...parts: Buffer[]) => {
    const body = Buffer.concat(parts);
    return Buffer.concat([Buffer.from([0, 0, 0, 0, body.length]), body]);
  };
  /** The first request uses stream 3, because the opening call uses stream 1. */
  const answer = (body: Buffer, stream = 3) =>
    Buffer.concat([
      frame(FRAME.headers, FLAG.endHeaders, stream, Buffer.from([0x88])),
      frame(FRAME.data, FLAG.none, stream, body.subarray(0, 5)),
      frame(FRAME.data, FLAG.none, stream, body.subarray(5)),
      frame(FRAME.headers, FLAG.endHeaders | FLAG.endStream, stream, Buffer.from([0x80])),
    ]);
  const found = Buffer.from([0x12, 2, 9, 9]);

  test("fails if the key is missing or the call ends without a message", () => {
    const absent = failed("wrong", "the key is absent");
    expectAnswer(started(protocol, GET), answer(message(header)), absent);
    const ended = failed("wrong", "etcd ended the call without a response");
    const trailers = frame(FRAME.headers, FLAG.endHeaders | FLAG.endStream, 3, Buffer.from([0x88]));
    expectAnswer(started(protocol, PUT), trailers, ended);
    expectAnswer(started(protocol, PUT), frame(FRAME.reset, FLAG.none, 3, Buffer.alloc(4)), ended);
  });

  test("does not carry data over from the previous response", () => {
    const codec = started(protocol, GET)();
    expect(codec.feed(answer(message(header, found)))).toEqual(SERVED);
    codec.prepare?.(protocol.encode(GET));
    expect(codec.feed(answer(message(header), 5))?.failure).toBe("wrong");
  });

  test("skips the response to the opening call, and control frames", () => {
    const received = Buffer.concat([
      settings([3, 250]),
      windowUpdate(0, 1000),
      answer(message(header), 1),
      answer(message(header)),
    ]);
    expectAnswer(started(protocol, PUT), received, SERVED);
  });

  test("acknowledges settings immediately, and a ping with the next request", () => {
    const request = protocol.encode(PUT);
    const codec = protocol.codec();
    const first = Buffer.from(codec.prepare?.(request) ?? []);
    codec.feed(settings([3, 250]));
    const acknowledged = frame(FRAME.settings, FLAG.acknowledged, 0, Buffer.alloc(0));
    expect(text(codec.takeOutgoing?.() ?? Buffer.alloc(0))).toBe(text(acknowledged));
    codec.feed(frame(FRAME.ping, FLAG.none, 0, Buffer.from("12345678")));
    expect(codec.takeOutgoing?.()).toBeUndefined();
    const second = Buffer.from(codec.prepare?.(request) ?? []);
    const ping = frame(FRAME.ping, FLAG.acknowledged, 0, Buffer.from("12345678"));
    expect(text(second.subarray(0, ping.length))).toBe(text(ping));
    expect(second.length).toBe(first.length + ping.length);
    // The stream ID follows the length, type and flags: 3 for the first call and 5 for the second.
    expect(first.readUInt32BE(5)).toBe(3);
    expect(second.readUInt32BE(ping.length + 5)).toBe(5);
    expect(Buffer.from(codec.prepare?.(request) ?? []).readUInt32BE(5)).toBe(7);
  });

  test("respects the server's flow-control windows, and sends the rest when they open", () => {
    const large = protocol.encode({ ...PUT, value: "x".repeat(100_000) });
    const codec = protocol.codec();
    const sent = [Buffer.from(codec.prepare?.(large) ?? [])];
    const dataBytes = () => sent.reduce((sum, bytes) => sum + dataBytesIn(bytes), 0);
    expect(dataBytes()).toBe(3 * 16_384);
    codec.feed(windowUpdate(0, 60_000));
    expect(codec.takeOutgoing?.()).toBeUndefined();
    for (const _ of [1, 2]) {
      codec.feed(windowUpdate(3, 30_000));
      sent.push(Buffer.from(codec.takeOutgoing?.() ?? []));
    }
    const body = 100_000 + "key-1".length + 2 + 4 + 5;
    expect(dataBytes()).toBe(body);
    const streams = sent.flatMap(framesIn).map(({ stream }) => stream);
    expect(new Set(streams)).toEqual(new Set([3]));
    expect(sent.flatMap(framesIn).at(-1)?.flags).toBe(FLAG.endStream);
  });

  test("throws on a response that is not HTTP/2", () => {
    expect(() =>
      started(protocol, PUT)().feed(Buffer.from("HTTP/1.1 400 Bad Request\r\n")),
    ).toThrow("HTTP/2");
  });
});

function framesIn(bytes: Buffer): { type: number; flags: number; stream: number; bytes: number }[] {
  const frames = [];
  for (let at = 0; at < bytes.length; at += 9 + bytes.readUIntBE(at, 3)) {
    const [, , , type = 0, flags = 0] = bytes.subarray(at);
    frames.push({
      type,
      flags,
      stream: bytes.readUInt32BE(at + 5),
      bytes: bytes.readUIntBE(at, 3),
    });
  }
  return frames;
}

function dataBytesIn(bytes: Buffer): number {
  const data = framesIn(bytes).filter(({ type }) => type === FRAME.data);
  return data.reduce((sum, frame) => sum + frame.bytes, 0);
}

describe("conditional writes", () => {
  const value = Buffer.from("abc");

  test("each kvnode connection uses its own key and the version from its previous response", () => {
    const protocol = kvnodeConditional();
    const [one, other] = [protocol.codec(), protocol.codec()];
    expect(text(one.prepare?.(value) ?? value)).toStartWith("PUT /kv/own-0 HTTP/1.1\r\n");
    expect(text(other.prepare?.(value) ?? value)).toStartWith("PUT /kv/own-1 HTTP/1.1\r\n");
    const body = '{"key":"own-0","version":"1.42"}';
    one.feed(Buffer.from(`HTTP/1.1 200 OK\r\nContent-Length: ${body.length}\r\n\r\n${body}`));
    expect(text(one.prepare?.(value) ?? value)).toContain('\r\nIf-Match: "1.42"\r\n');
    expect(text(other.prepare?.(value) ?? value)).not.toContain("If-Match");
  });

  test("the etcd transaction compares the revision from the previous response", () => {
    expect([...replacement({ key: "k", value: Buffer.from("v"), revision: 300 })]).toEqual([
      // A Compare: target MOD, the key, mod_revision 300.
      ...[0x0a, 8, 0x10, 2, 0x1a, 1, 107, 0x30, 0xac, 2],
      // The success branch: a RequestOp with a put.
      ...[0x12, 8, 0x12, 6, 0x0a, 1, 107, 0x12, 1, 118],
    ]);
    const header = [0x0a, 9, 0x08, 0xff, 0xff, 3, 0x10, 7, 0x18, 0xac, 2];
    expect(outcomeOf(Buffer.from([...header, 0x10, 1]))).toEqual({
      revision: 300,
      succeeded: true,
    });
    expect(outcomeOf(Buffer.from(header))).toEqual({ revision: 300, succeeded: false });
  });
});
