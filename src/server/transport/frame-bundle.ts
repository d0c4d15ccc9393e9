/**
 * Bundles the frames that are sent to a node in one event loop turn into a single message, because
 * each message costs a system call. A bundle has the header of a frame, with its own kind byte,
 * followed by the length-prefixed frames. A single frame is sent unchanged.
 */

import { FrameError } from "#base/encoding/codec.ts";
import { HANDSHAKE_PROTOCOL } from "./frames.ts";

/** The kind in a bundle's second byte. No message uses it. */
const BUNDLE = 255;
const HEAD_BYTES = 2;
const LENGTH_BYTES = 4;

/** Packs one or more frames into a message, in order. */
export function bundleFrames(frames: readonly Uint8Array<ArrayBuffer>[]): Uint8Array<ArrayBuffer> {
  const first = frames[0];
  if (first !== undefined && frames.length === 1) {
    return first;
  }
  const bytes = frames.reduce((sum, { length }) => sum + LENGTH_BYTES + length, HEAD_BYTES);
  const bundle = new Uint8Array(bytes);
  const view = new DataView(bundle.buffer);
  bundle.set([HANDSHAKE_PROTOCOL, BUNDLE]);
  let at = HEAD_BYTES;
  for (const frame of frames) {
    view.setUint32(at, frame.length, true);
    bundle.set(frame, at + LENGTH_BYTES);
    at += LENGTH_BYTES + frame.length;
  }
  return bundle;
}

/** Returns the frames of a message, bundled or not. Throws FrameError if a bundle is truncated. */
export function unbundleFrames(message: Uint8Array): readonly Uint8Array[] {
  if (message[0] !== HANDSHAKE_PROTOCOL || message[1] !== BUNDLE) {
    return [message];
  }
  const view = new DataView(message.buffer, message.byteOffset, message.byteLength);
  const frames: Uint8Array[] = [];
  for (let at = HEAD_BYTES; at < message.length;) {
    const start = at + LENGTH_BYTES;
    const end = start <= message.length ? start + view.getUint32(at, true) : Number.NaN;
    if (!(end <= message.length)) {
      throw new FrameError("truncated bundle");
    }
    frames.push(message.subarray(start, end));
    at = end;
  }
  return frames;
}
