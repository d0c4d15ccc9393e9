/** One RDB file that a leader encodes as fast as its reader takes it. See DESIGN.md. */
import { poll } from "#base/clock.ts";
import { KvError, refusal } from "#base/errors.ts";
import { invariant } from "#base/invariant.ts";
import type { Proposer } from "#core/contracts/interfaces/proposer.ts";
import { savedOriginOf } from "#core/engine/wall-clock.ts";
import { LIBRARY_PREFIX } from "#core/entries/keys/internal-keys.ts";
import { Replica } from "#core/entries/replica.ts";
import type { RdbAnswer, RdbScope } from "../../redis/session/rdb-source.ts";
import { VERSIONS } from "../../redis-files/rdb/format.ts";
import { versionFor } from "../../redis-files/rdb/write.ts";
import type { Origin } from "../../redis-files/records.ts";
import { SavedMoment } from "../../redis-files/saved-moment.ts";
import { type EncodingOptions, encodeRdb } from "./encode-rdb.ts";

/** The most bytes in one answer to the reader. The encoder pauses while this many are unread. */
const PIECE_BYTES = 512 * 1024;

const UNCOMMITTED =
  "Too few followers have confirmed the latest writes; check `kvnode status`, or use " +
  "`kvnode backup --stale`.";

export interface DownloadParts extends Pick<EncodingOptions, "node" | "garbage"> {
  /** The server that the file is for. The default is Redis 7.4. */
  readonly origin: (() => Partial<Origin>) | undefined;
  /** Called between two steps of the encoder. */
  check(): void;
}

export class Download {
  readonly leader: Proposer;
  /** When the reader last asked for a piece. */
  askedAtMs: number;
  unreadBytes = 0;
  readonly #parts: DownloadParts;
  readonly #stop = new AbortController();
  #chunks: Buffer[] = [];
  #moment: SavedMoment | undefined;
  /** What the reader gets after the last chunk. */
  #outcome: RdbAnswer | undefined;
  /** Set while the encoder waits for the reader. */
  #resume: (() => void) | undefined;

  constructor(leader: Proposer, scope: RdbScope, parts: DownloadParts) {
    this.leader = leader;
    this.askedAtMs = parts.node.clock.nowMs();
    this.#parts = parts;
    this.#encode(scope).catch((error) => {
      if (!(error instanceof KvError)) throw error;
      this.fail(error.message);
    });
  }

  get keptBytes(): number {
    return this.#moment?.keptBytes ?? 0;
  }

  read(): RdbAnswer {
    this.askedAtMs = this.#parts.node.clock.nowMs();
    if (this.unreadBytes === 0) return this.#outcome ?? ["wait"];
    let piece = "";
    while (piece.length < PIECE_BYTES && this.#chunks.length > 0) {
      const chunk = this.#chunks.shift() as Buffer;
      const room = PIECE_BYTES - piece.length;
      piece += chunk.toString("latin1", 0, room);
      if (chunk.length > room) this.#chunks.unshift(chunk.subarray(room));
    }
    this.unreadBytes -= piece.length;
    if (this.unreadBytes < PIECE_BYTES) this.#resume?.();
    return ["piece", piece];
  }

  /**
   * Ends the download and releases its memory. If it is called again, the reader gets the first
   * reason.
   */
  fail(reason: string): void {
    if (this.#stop.signal.aborted) return;
    this.#outcome = ["failed", reason];
    this.#chunks = [];
    this.unreadBytes = 0;
    this.#moment = undefined;
    this.#stop.abort(refusal("recovering", reason));
    this.#resume?.();
  }

  async #encode(scope: RdbScope): Promise<void> {
    const { leader } = this;
    const replica = scope === "libraries" ? librariesOf(leader.replica) : leader.replica;
    using moment = new SavedMoment(replica, savedOriginOf(leader));
    this.#moment = moment;
    const format = formatFor(replica, this.#parts.origin?.());
    await this.#untilCommitted(leader.replica.newest);
    const { header } = await encodeRdb(moment, {
      ...this.#parts,
      ...format,
      auxiliary: { ctime: String(Math.floor(leader.timeOfDayMs() / 1_000)) },
      signal: this.#stop.signal,
      write: (chunk) => {
        this.#chunks.push(chunk);
        this.unreadBytes += chunk.length;
      },
      afterStep: () => this.#untilRoom(),
    });
    invariant(header === undefined, "the version that was sent holds all of the data");
    this.#moment = undefined;
    this.#outcome ??= ["end"];
  }

  /**
   * Confirms leadership and waits until `sequence` is committed. Otherwise the file could hold
   * writes that are later lost, or miss writes because this leader was deposed.
   */
  async #untilCommitted(sequence: number): Promise<void> {
    const { leader } = this;
    const { clock, settings } = this.#parts.node;
    const { signal } = this.#stop;
    await leader.confirmLeadership();
    const isOver = () =>
      signal.aborted || leader.commitWatermark >= sequence || leader.showsUnstored;
    do await poll(clock, isOver, { timeoutMs: settings.replicationTimeoutMs });
    while (!isOver() && leader.isSingle);
    if (!isOver()) this.fail(leader.refusal?.message ?? UNCOMMITTED);
    signal.throwIfAborted();
  }

  #untilRoom(): Promise<void> | undefined {
    this.#parts.check();
    if (this.unreadBytes < PIECE_BYTES) return undefined;
    return new Promise((resolve) => {
      this.#resume = resolve;
    });
  }
}

function librariesOf(replica: Replica): Replica {
  const libraries = new Replica();
  const ranks = replica.ranks(LIBRARY_PREFIX);
  for (let rank = 0; rank < ranks.size; rank++) {
    const entry = replica.get(ranks.keyAt(rank));
    if (entry !== undefined) libraries.replace(entry);
  }
  return libraries;
}

/**
 * Chooses the RDB version. The version is sent before the data, and the replica does not know
 * whether it has streams. So this assumes that it has, except when the file is for Redis 6.
 */
function formatFor(replica: Replica, { dialect = "redis", loadedVersion }: Partial<Origin> = {}) {
  const isForRedis6 = loadedVersion !== undefined && loadedVersion < VERSIONS.libraries;
  const version = versionFor(dialect, {
    hasFieldTtls: replica.hasExpiringFields,
    hasStreamsOrLibraries: !isForRedis6 || replica.ranks(LIBRARY_PREFIX).size > 0,
  });
  return { dialect, loadedVersion, version };
}
