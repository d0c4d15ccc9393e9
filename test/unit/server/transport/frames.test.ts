/** Frames survive a round trip, and any other input causes only a FrameError. */

import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { FrameError } from "#base/encoding/codec.ts";
import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import { decodeFrame, FrameEncoder } from "#server/transport/frames.ts";
import { unpackedMessage } from "../../../support/checks/unpacked-message.ts";
import { arbitraryMessage } from "../../../support/data/arbitrary-messages.ts";
import { helloOf } from "../../../support/data/hello.ts";
import { forAll } from "../../../support/runner/for-all.ts";
import { cases } from "../../../support/runner/tier.ts";

const encode = (message: PeerMessage) => new FrameEncoder().encode(message);

/** Decodes the bytes, and fails the test on any error other than a FrameError. */
function decodesOrRefuses(bytes: Uint8Array): PeerMessage | undefined {
  try {
    return decodeFrame(bytes);
  } catch (error) {
    expect(error).toBeInstanceOf(FrameError);
    return undefined;
  }
}

describe("a frame", () => {
  test("returns every message unchanged", async () => {
    const encoder = new FrameEncoder();
    await forAll(cases(3_000), [arbitraryMessage], (message) => {
      expect(unpackedMessage(decodeFrame(encoder.encode(message)))).toEqual(message);
    });
  });

  test("can be at any offset in a larger buffer", async () => {
    await forAll(100, [arbitraryMessage, fc.nat(9), fc.nat(9)], (message, before, after) => {
      const frame = encode(message);
      const buffer = new Uint8Array(before + frame.length + after).fill(255);
      buffer.set(frame, before);
      const part = buffer.subarray(before, before + frame.length);
      expect(unpackedMessage(decodeFrame(part))).toEqual(message);
    });
  });

  test("is not changed when its encoder is reused", () => {
    const encoder = new FrameEncoder();
    const one: PeerMessage = { type: "refuse", reason: "one" };
    const frame = encoder.encode(one);
    encoder.encode({ type: "refuse", reason: "two" });
    expect(decodeFrame(frame)).toEqual(one);
  });

  test("holds a value of several megabytes, followed by small ones", () => {
    const encoder = new FrameEncoder();
    for (const length of [10_000_000, 3]) {
      const entry = { key: "k", value: "é".repeat(length), epoch: 1, sequence: 1 };
      const message: PeerMessage = {
        type: "entries",
        group: 0,
        epoch: 1,
        commitWatermark: 0,
        entries: [entry],
      };
      const decoded = decodeFrame(encoder.encode(message));
      expect(decoded.type === "entries" && decoded.entries[0]?.value === entry.value).toBe(true);
    }
  });
});

describe("hello", () => {
  /** The frame of releases 0.1 to 0.8, which refuse a longer one. */
  function releasedFrame(instance: string) {
    const texts = ["test", instance, "n", "http://n"];
    return Uint8Array.of(3, 0, ...texts.flatMap((it) => [it.length, 0, 0, 0, ...Buffer.from(it)]));
  }

  test.each([
    ["1f~R2~L8~4~2", {}],
    [
      "calls~1f~B123~Cab~D~R2~L8~4~2",
      { purpose: "calls", build: "123", clusterId: "ab", hasDisk: true },
    ],
    ["topics~1f~B123~R2~L8~4~2", { purpose: "topics", build: "123" }],
    ["1f~D~J~R2~L8~4~2", { asksToJoin: true, hasDisk: true }],
  ] as const)("has the bytes of release 1.0.0-rc.3: %s", (tagged, facts) => {
    const hello = helloOf("n", { instance: "1f", featureLevelMax: 8, ...facts });
    expect(encode(hello)).toEqual(releasedFrame(tagged));
    expect(decodeFrame(releasedFrame(tagged))).toEqual(hello);
  });

  test.each([
    ["1f", 0],
    ["1f~2", 0],
    ["1f~4~2", 0],
    ["1f~L6~4~2", 6],
    ["1f~R1~L7~4~2", 7],
    ["1f~R2~L7~4~2", 7],
  ])("shows the release that sent %s", (tagged, featureLevelMax) => {
    const hello = helloOf("n", { instance: "1f", featureLevelMax });
    expect(decodeFrame(releasedFrame(tagged))).toEqual(hello);
  });

  test("may end with fields that this release does not know", async () => {
    await forAll(100, [fc.uint8Array({ minLength: 1 })], (rest) => {
      expect(decodeFrame(Buffer.concat([encode(helloOf("n")), rest]))).toEqual(helloOf("n"));
    });
  });
});

describe("invalid frames", () => {
  test("are refused when truncated anywhere", async () => {
    await forAll(cases(2_000), [arbitraryMessage, fc.nat()], (message, cut) => {
      const frame = encode(message);
      expect(decodesOrRefuses(frame.subarray(0, cut % frame.length))).toBeUndefined();
    });
  });

  test("are refused when they have trailing bytes, except for hello", async () => {
    const others = arbitraryMessage.filter(({ type }) => type !== "hello");
    await forAll(cases(500), [others, fc.uint8Array({ minLength: 1 })], (message, rest) => {
      const frame = Buffer.concat([encode(message), rest]);
      expect(decodesOrRefuses(frame)).toBeUndefined();
    });
  });

  test("are refused when they have another version, whatever follows", async () => {
    const versions = fc.nat(255).filter((version) => version !== 3 && version !== 4);
    await forAll(100, [versions, fc.uint8Array()], (version, rest) => {
      expect(() => decodeFrame(Uint8Array.of(version, ...rest))).toThrow(
        `unreadable frame: protocol version ${version}, this node speaks 4`,
      );
    });
  });

  test("do no harm when bits are flipped", async () => {
    const flips = fc.array(fc.nat(), { minLength: 1, maxLength: 4 });
    await forAll(cases(5_000), [arbitraryMessage, flips], (message, bits) => {
      const frame = encode(message);
      for (const bit of bits) {
        const at = (bit >> 3) % frame.length;
        frame[at] = (frame[at] as number) ^ (1 << (bit & 7));
      }
      decodesOrRefuses(frame);
    });
  });

  test("do no harm when they are random", async () => {
    await forAll(cases(5_000), [fc.uint8Array({ maxLength: 200 }), fc.nat(33)], (bytes, kind) => {
      decodesOrRefuses(bytes);
      decodesOrRefuses(Uint8Array.of(4, kind, ...bytes));
    });
  });

  test("allocate nothing when they claim huge lengths", () => {
    const before = process.memoryUsage().rss;
    for (let kind = 0; kind <= 33; kind++) {
      for (let zeros = 0; zeros < 120; zeros++) {
        const bytes = Buffer.concat([
          Buffer.of(4, kind),
          Buffer.alloc(zeros),
          Buffer.alloc(8, 255),
        ]);
        decodesOrRefuses(bytes);
        decodesOrRefuses(bytes.subarray(0, -4));
      }
    }
    expect(process.memoryUsage().rss - before).toBeLessThan(64 * 1024 * 1024);
  });

  test.each([
    ["empty input", []],
    ["an unknown message kind", [4, 200]],
    ["a retired message kind", [4, 24, ...Array(12).fill(0)]],
    ["a ping of protocol 3", [3, 18]],
    ["a name of more than 1,024 bytes", [3, 1, 1, 5, 0, 0, ...Array(1_281).fill(0x61)]],
    ["a string that is not UTF-8", [3, 1, 2, 0, 0, 0, 0xc3, 0x28]],
    ["a string with a lone surrogate", [3, 1, 3, 0, 0, 0, 0xed, 0xa0, 0x80]],
  ])("such as %s are refused", (_, bytes) => {
    expect(() => decodeFrame(Uint8Array.from(bytes))).toThrow(FrameError);
  });

  test.each([-1, 0.5, Number.NaN, Number.POSITIVE_INFINITY, 2 ** 53])(
    "such as a count of %p are refused",
    (count) => {
      const message = { type: "fetch", group: 0, epoch: 1, above: count } as const;
      expect(() => decodeFrame(encode(message))).toThrow(FrameError);
    },
  );

  test.each([-1, Number.NaN, Number.POSITIVE_INFINITY, 2 ** 53])(
    "such as an epoch of %p are refused",
    (epoch) => {
      const message = { type: "fetch", group: 0, epoch, above: 0 } as const;
      expect(() => decodeFrame(encode(message))).toThrow(FrameError);
    },
  );

  test("such as an entry whose key is too long are refused", () => {
    const key = storedKey(1, "k".repeat(17_000));
    const entries = [{ key, value: "1", epoch: 1, sequence: 1 }];
    const message = { type: "entries", group: 0, epoch: 1, commitWatermark: 0, entries } as const;
    expect(() => decodeFrame(encode(message))).toThrow(FrameError);
  });

  test.each([
    ["no value", undefined],
    ["invalid JSON", "\ufeff"],
    ["null", "null"],
    ["a missing field", '{"writes":1,"takeovers":1}'],
    ["a fractional count", '{"writes":1.5,"takeovers":1,"target":1}'],
    ["an incomplete revert", '{"writes":1,"takeovers":1,"target":1,"revert":{"target":1}}'],
    ["an invalid membership", '{"writes":1,"takeovers":1,"target":1,"membership":{}}'],
    ["a higher value for elections than for writes", '{"writes":1,"takeovers":2,"target":1}'],
  ])("such as a quorum with %s are refused", (_, value) => {
    const entries = [{ key: "", value, epoch: 1, sequence: 1 }];
    const message = { type: "entries", group: 0, epoch: 1, commitWatermark: 0, entries } as const;
    expect(() => decodeFrame(encode(message))).toThrow(FrameError);
  });
});

test("a hello that changes between two links is encoded anew", () => {
  const encoder = new FrameEncoder();
  const hello = helloOf("node1");
  encoder.encode(hello);
  Object.assign(hello, { asksToJoin: true });
  expect(decodeFrame(encoder.encode(hello))).toMatchObject({ asksToJoin: true });
});
