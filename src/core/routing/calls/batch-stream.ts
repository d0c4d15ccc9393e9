/**
 * One end of a call link. It gathers the records of a turn (calls in one direction, replies in the
 * other) into a batch, and sends the batch as one message, or in pieces if it is large.
 *
 * Records are encoded only when the peer has room for them. A slow peer therefore delays records,
 * but never makes their bytes pile up in a socket buffer.
 */

import type { Clock } from "#base/clock.ts";
import { ByteReader, ByteWriter, FrameError } from "#base/encoding/codec.ts";
import type { CallsMessage } from "../../contracts/protocol/messages.ts";
import type { Link } from "../../links/network.ts";

/** A batch takes no more records once it has this size. */
const BATCH_BYTES = 256 * 1024;
/** The size of each piece of a batch, except the last. */
export const CALL_PIECE_BYTES = 1024 * 1024;
/** Sending pauses while the peer has not confirmed this many bytes. */
export const WINDOW_BYTES = 8 * CALL_PIECE_BYTES;
/**
 * Every message acknowledges the bytes received so far. Once this many are unacknowledged, an empty
 * message is sent for that purpose.
 */
const CONFIRM_BYTES = WINDOW_BYTES / 4;

const NO_BYTES = new Uint8Array(0);

export interface RecordSource {
  /** Encodes the next record. Returns false if there is none to send now. */
  write(to: ByteWriter): boolean;
  /** Decodes and handles one record. Throws FrameError if it is malformed. */
  read(from: ByteReader): void;
}

export class BatchStream {
  readonly #link: Link;
  readonly #clock: Clock;
  readonly #records: RecordSource;
  readonly #writer = new ByteWriter();
  /** The part of the current batch that has not been sent. */
  #unsent: Uint8Array = NO_BYTES;
  #sentBytes = 0;
  /** How many of the sent bytes the peer has confirmed. */
  #confirmedBytes = 0;
  #receivedBytes = 0;
  /** How many of the received bytes this end has confirmed. */
  #reportedBytes = 0;
  /** The pieces of the batch that is arriving. */
  #pieces: Uint8Array[] = [];
  #flushScheduled = false;
  #paused = false;

  constructor(link: Link, clock: Clock, records: RecordSource) {
    this.#link = link;
    this.#clock = clock;
    this.#records = records;
  }

  /** The size of the incomplete batch that is held in memory. */
  get heldBytes(): number {
    return this.#pieces.length * CALL_PIECE_BYTES;
  }

  /** Sends the available records at the end of this turn. */
  flushSoon(): void {
    if (!this.#flushScheduled) {
      this.#flushScheduled = true;
      this.#clock.endOfTurn(this.flush);
    }
  }

  /** While paused, nothing more is confirmed, so the peer stops sending after one window. */
  setPaused(paused: boolean): void {
    this.#paused = paused;
    this.#confirmIfDue();
  }

  #confirmIfDue(): void {
    const isDue = this.#receivedBytes - this.#reportedBytes >= CONFIRM_BYTES;
    if (isDue && !this.#paused) this.#send(NO_BYTES, false);
  }

  /** Handles a message from the peer. A malformed one closes the link. */
  receive(message: CallsMessage): void {
    try {
      this.#receive(message);
    } catch (error) {
      if (!(error instanceof FrameError)) throw error;
      this.#link.close(error.message);
    }
  }

  #receive({ offset, confirmed, last, bytes }: CallsMessage): void {
    // Real links neither repeat nor drop messages, but running a call twice must be impossible.
    if (offset !== this.#receivedBytes || confirmed > this.#sentBytes) {
      throw new FrameError("a piece is out of order");
    }
    if (!this.#hasRoom) this.flushSoon();
    this.#confirmedBytes = Math.max(this.#confirmedBytes, confirmed);
    this.#receivedBytes += bytes.length;
    this.#confirmIfDue();
    if (last) {
      this.#readBatch(
        this.#pieces.length === 0 ? bytes : Buffer.concat([...this.#pieces.splice(0), bytes]),
      );
    } else if (bytes.length === CALL_PIECE_BYTES) {
      this.#pieces.push(bytes);
    } else if (bytes.length > 0) {
      throw new FrameError("a piece has the wrong size");
    }
  }

  #readBatch(batch: Uint8Array): void {
    const reader = new ByteReader(batch);
    while (reader.left > 0) this.#records.read(reader);
  }

  get #hasRoom(): boolean {
    return this.#sentBytes - this.#confirmedBytes < WINDOW_BYTES;
  }

  /** Sends the available records now, as far as the peer has room. */
  readonly flush = (): void => {
    this.#flushScheduled = false;
    while (this.#hasRoom) {
      const unsent = this.#unsent.length > 0 ? this.#unsent : this.#nextBatch();
      if (unsent.length === 0) return;
      const last = unsent.length <= CALL_PIECE_BYTES;
      this.#unsent = last ? NO_BYTES : unsent.subarray(CALL_PIECE_BYTES);
      this.#send(last ? unsent : unsent.subarray(0, CALL_PIECE_BYTES), last);
    }
  };

  #nextBatch(): Uint8Array {
    const writer = this.#writer;
    try {
      while (writer.length < BATCH_BYTES && this.#records.write(writer));
      return writer.length === 0 ? NO_BYTES : writer.take();
    } catch (error) {
      // The answer to a batch of gets can exceed the maximum size of a buffer.
      if (!(error instanceof RangeError)) throw error;
      this.#link.close("an answer is too large to send");
      return NO_BYTES;
    }
  }

  #send(bytes: Uint8Array, last: boolean): void {
    const offset = this.#sentBytes;
    this.#sentBytes += bytes.length;
    if (!this.#paused) this.#reportedBytes = this.#receivedBytes;
    this.#link.send({ type: "calls", offset, confirmed: this.#reportedBytes, last, bytes });
  }
}
