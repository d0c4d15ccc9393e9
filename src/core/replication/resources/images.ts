/**
 * Copies replicas into images for followers, within the limits on time, memory and disk space that
 * all groups of a node share; see follower/BULK.md.
 */
import { attempt } from "#base/attempt.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import { checkMemory, madeProgress, STEP_BYTES } from "#base/work/progress.ts";
import { type Directory, StorageError } from "../../contracts/interfaces/storage.ts";
import type { Build } from "../../contracts/protocol/replica-state.ts";
import { ImagePieceWriter } from "../../entries/formats/image.ts";
import type { Replica } from "../../entries/replica.ts";
import type { Memory } from "./memory.ts";

const PAUSE_MS_MAX = 200;
/** After this much copying time, the rate so far predicts how long the whole copy will take. */
const TRIAL_MS = 50;
/** After a copy, optional copies wait this multiple of its duration, so that clients are served. */
const PAUSE_FACTOR = 2;
/**
 * The largest image that may be copied while clients are active. Copying it takes about as long as
 * a step of background work.
 */
const STEP_IMAGE_BYTES = 2 * 1024 * 1024;
/** An image above STEP_IMAGE_BYTES is copied only after this long without a client. */
const ALONE_MS = 100;
const PIECE_BYTES = 256 * 1024;

export interface OutgoingImage {
  readonly count: number;
  /** Returns the next piece, or undefined if the image is unusable or its space is needed. */
  nextPiece(): Uint8Array | undefined;
  drop(): void;
}

interface ImagesParts {
  readonly clock: ProcessClock;
  readonly memory: Pick<Memory, "roomDataBytes">;
  readonly build?: Build | undefined;
  readonly directory: Directory | undefined;
  readonly pieceBytes: number | undefined;
}

class TooSlow extends Error {}

export class Images {
  readonly #parts: ImagesParts;
  /**
   * The memory of all images. It is not part of `Memory.dataBytes`, because an image must never
   * cause a write to be refused.
   */
  #heldBytes = 0;
  #pausesUntilMs = Number.NEGATIVE_INFINITY;
  #files = 0;
  /** The names of the images on disk. */
  readonly #names = new Set<string>();

  constructor(parts: ImagesParts) {
    this.#parts = parts;
  }

  /** Whether an optional copy, which no write is waiting for, may block the node now. */
  isGoodTimeFor({ imageBytes }: Replica): boolean {
    const { clock } = this.#parts;
    if (clock.nowMs() < this.#pausesUntilMs) return false;
    return imageBytes <= STEP_IMAGE_BYTES || clock.scheduler.pacer.aloneForMs >= ALONE_MS;
  }

  /** Returns where an image of this replica can be kept, or undefined if no image is possible. */
  placeFor({ imageBytes, hasManualEntries }: Replica): "memory" | Directory | undefined {
    const { memory, directory } = this.#parts;
    if (hasManualEntries) return undefined;
    if (this.#heldBytes + imageBytes <= memory.roomDataBytes) return "memory";
    return directory && 2 * imageBytes <= directory.spareBytes() ? directory : undefined;
  }

  /**
   * Copies the replica into an image. Returns undefined if there is no space for the image, or if
   * the copy would take too long and `mayTakeLong` is false.
   */
  take(replica: Replica, mayTakeLong: boolean): OutgoingImage | undefined {
    const place = this.placeFor(replica);
    if (place === undefined) return undefined;
    const { clock, pieceBytes = PIECE_BYTES } = this.#parts;
    const { keep, ...image } = place === "memory" ? this.#inMemory() : this.#onDisk(place);
    const startedMs = clock.nowMs();
    let count = 0;
    let bytes = 0;
    const writer = new ImagePieceWriter(pieceBytes, (piece) => {
      const elapsedMs = clock.nowMs() - startedMs;
      const allowedMs = Math.max(TRIAL_MS, PAUSE_MS_MAX * Math.min(1, bytes / replica.bytes));
      if (elapsedMs > allowedMs && !mayTakeLong) throw new TooSlow();
      keep(piece);
      count += 1;
      bytes += piece.length;
      madeProgress(Math.ceil(piece.length / STEP_BYTES));
    });
    try {
      replica.save(writer, { withUsage: false });
      writer.endPiece();
      return { ...image, count };
    } catch (error) {
      image.drop();
      if (error instanceof TooSlow || error instanceof StorageError) return undefined;
      throw error;
    } finally {
      this.#pausesUntilMs = clock.nowMs() + PAUSE_FACTOR * (clock.nowMs() - startedMs);
    }
  }

  /**
   * Deletes the images on disk if no space is spare. Called periodically, because `nextPiece` makes
   * the same check only when a follower asks for a piece, and a stuck follower never does.
   */
  freeDiskIfShort(): void {
    const { directory } = this.#parts;
    if (directory === undefined || this.#names.size === 0 || directory.spareBytes() > 0) return;
    for (const name of this.#names) directory.remove(name);
    this.#names.clear();
  }

  #inMemory() {
    const pieces: Uint8Array[] = [];
    const shift = () => {
      this.#heldBytes -= pieces[0]?.length ?? 0;
      return pieces.shift();
    };
    return {
      keep: (piece: Uint8Array) => {
        pieces.push(piece);
        this.#heldBytes += piece.length;
      },
      nextPiece: () => (this.#heldBytes <= this.#parts.memory.roomDataBytes ? shift() : undefined),
      drop() {
        while (pieces.length > 0) shift();
      },
    };
  }

  #onDisk(directory: Directory) {
    const name = `image-${++this.#files}`;
    this.#names.add(name);
    const { build } = this.#parts;
    const kept: { position: number; length: number; checksum: number | undefined }[] = [];
    let position = 0;
    return {
      keep(piece: Uint8Array) {
        directory.write(name, { position, parts: [piece], synced: false });
        kept.push({ position, length: piece.length, checksum: build?.crc32(piece) });
        position += piece.length;
        checkMemory(piece.length);
      },
      nextPiece() {
        const next = directory.spareBytes() > 0 ? kept.shift() : undefined;
        const piece = next && attempt(() => directory.read(name, next.position, next.length));
        return piece && build?.crc32(piece) === next?.checksum ? piece : undefined;
      },
      drop: () => {
        if (this.#names.delete(name)) directory.remove(name);
      },
    };
  }
}
