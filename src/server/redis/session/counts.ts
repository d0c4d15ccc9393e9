/** What INFO and the metrics report about the Redis port. */
import { Sampler } from "../../contracts/top/sampler.ts";
import type { Reply } from "../resp/reply.ts";

/** The most error codes that are counted, as scripts can invent any. Further ones count as ERR. */
const CODES_MAX = 128;
/** The maximum length of an error code. As in Redis, an error with a longer code counts as ERR. */
const CODE_LENGTH_MAX = 31;
const MINUS = "-".charCodeAt(0);
/** The error codes with which Redis refuses a command before it runs. */
const REJECTIONS: ReadonlySet<string> = new Set(["OOM", "NOREPLICAS", "TRYAGAIN", "CROSSSLOT"]);
const NO_CALLS = { calls: 0, ms: 0, rejected: 0, failed: 0 };

/** Totals since the start, unless noted. */
export class Counts {
  connections = 0;
  refused = 0;
  /** Counted by the parsers of the connections. */
  commands = 0;
  /** Key lookups by read commands and over HTTP that found a value (`hits`) or none (`misses`). */
  hits = 0;
  misses = 0;
  receivedBytes = 0;
  sentBytes = 0;
  /** The number of clients currently blocked, in WAIT or on keys. */
  blocked = 0;
  /** The bytes of the commands that are currently buffered. */
  heldBytes = 0;
  /** The totals of each command, by name. CONFIG RESETSTAT clears them, and `errors` too. */
  readonly byCommand = new Map<string, typeof NO_CALLS>();
  /** Error replies by their code. */
  readonly errors = new Map<string, number>();
  /**
   * The totals at the last CONFIG RESETSTAT, which INFO subtracts. The counters themselves are not
   * reset, because the metrics report them too.
   */
  atReset: Readonly<Record<string, number>> = {};
  /** The growth of these totals between the last two calls of `sample`. */
  readonly perSecond = { commands: 0, receivedBytes: 0, sentBytes: 0 };
  /** For `kvnode top`. The HTTP port shares it. */
  readonly sampler = new Sampler();
  readonly #sampled = { ...this.perSecond, atMs: 0 };

  addCalls(name: string, calls: number, ms: number): void {
    const total = this.#totalOf(name);
    total.calls += calls;
    total.ms += ms;
  }

  /**
   * Counts the reply if it is an error. `started` is true if the command has already been counted
   * as a call.
   */
  addReply(reply: Reply, name?: string, started = true): void {
    const code = errorCodeOf(reply);
    if (code === undefined) return;
    const counted = this.errors.has(code) || this.errors.size < CODES_MAX ? code : "ERR";
    this.errors.set(counted, (this.errors.get(counted) ?? 0) + 1);
    if (name === undefined) return;
    const total = this.#totalOf(name);
    total[started && !REJECTIONS.has(code) ? "failed" : "rejected"] += 1;
    if (started && REJECTIONS.has(code)) total.calls -= 1;
  }

  sample(atMs: number): void {
    const sampled = this.#sampled;
    for (const name of ["commands", "receivedBytes", "sentBytes"] as const) {
      const perMs = Math.max(0, this[name] - sampled[name]) / (atMs - sampled.atMs);
      this.perSecond[name] = Math.round(1_000 * perMs);
      sampled[name] = this[name];
    }
    sampled.atMs = atMs;
  }

  #totalOf(name: string) {
    return this.byCommand.get(name) ?? this.byCommand.getOrInsert(name, { ...NO_CALLS });
  }
}

/** Returns the code of an error reply, safe for the name of an INFO field, or else undefined. */
export function errorCodeOf(reply: Reply): string | undefined {
  if ((typeof reply === "string" ? reply.charCodeAt(0) : reply[0]) !== MINUS) return undefined;
  const start = Buffer.from(reply.slice(1, CODE_LENGTH_MAX + 2)).toString("latin1");
  return /^([^ \r]+) /.exec(start)?.[1]?.replace(/[^!-~]|[#:]/g, "_") ?? "ERR";
}
