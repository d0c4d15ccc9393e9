/** Frames survive a round trip through a bundle, and an invalid bundle causes a FrameError. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { FrameError } from "#base/encoding/codec.ts";
import { bundleFrames, unbundleFrames } from "#server/transport/frame-bundle.ts";
import { decodeFrame, FrameEncoder } from "#server/transport/frames.ts";
import { arbitraryMessage } from "../../../support/data/arbitrary-messages.ts";
import { forAll } from "../../../support/runner/for-all.ts";

const encoder = new FrameEncoder();
const frames = (maxLength: number) =>
  fc.array(
    arbitraryMessage.map((message) => encoder.encode(message)),
    { minLength: 1, maxLength },
  );

test("a bundle returns every frame in order, at any offset in a buffer", async () => {
  await forAll(500, [frames(9), fc.nat(9)], (given, before) => {
    const bundle = bundleFrames(given);
    const buffer = new Uint8Array(before + bundle.length + 1).fill(255);
    buffer.set(bundle, before);
    const taken = unbundleFrames(buffer.subarray(before, before + bundle.length));
    expect(taken.map((frame) => decodeFrame(frame))).toEqual(given.map((one) => decodeFrame(one)));
  });
});

test("a single frame is sent without a bundle", async () => {
  const [frame] = (await fc.sample(frames(1), { numRuns: 1 }))[0] ?? [];
  expect(bundleFrames([frame as Uint8Array<ArrayBuffer>])).toBe(frame as Uint8Array<ArrayBuffer>);
});

test("a bundle that is truncated within a frame or a length is refused", async () => {
  await forAll(500, [frames(3), fc.nat()], (given, cut) => {
    fc.pre(given.length > 1);
    const bundle = bundleFrames(given);
    const ends = new Set([2]);
    for (const { length } of given) {
      ends.add(Math.max(...ends) + 4 + length);
    }
    const part = bundle.subarray(0, 2 + (cut % (bundle.length - 2)));
    fc.pre(!ends.has(part.length));
    expect(() => unbundleFrames(part)).toThrow(FrameError);
  });
});

test("a length beyond the end is refused, and so is a nested bundle", () => {
  expect(() => unbundleFrames(Uint8Array.of(3, 255, 255, 255, 255, 255, 1))).toThrow(FrameError);
  const nested = unbundleFrames(Uint8Array.of(3, 255, 2, 0, 0, 0, 3, 255));
  expect(() => nested.map((frame) => decodeFrame(frame))).toThrow(FrameError);
});
