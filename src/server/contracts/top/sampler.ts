/**
 * Counts the requests of a node's own clients for `kvnode top`, but only while a caller waits for a
 * sample. Listeners check `isOn` first, and leave out the requests that other nodes forward.
 */

import type { Clock } from "#base/clock.ts";
import { isBinaryKey, keyToBase64, printableKey } from "#base/encoding/binary-keys.ts";
import { refusal } from "#base/errors.ts";
import { commonPrefixOf, type Grouping } from "#core/contracts/requests/prefixes.ts";
import { clientKey, DATABASE_PREFIX_LENGTH, databaseOf } from "#core/entries/keys/databases.ts";
import {
  busiest,
  type Load,
  RANKED_ROWS,
  RANKINGS,
  type Sample,
  SHOWN_KEY_UNITS,
} from "./sample.ts";
import { type Counted, Sum, Tally } from "./tally.ts";

/** Each sample costs every request some time, and takes up to 4 MiB. */
export const SAMPLES_MAX = 8;
const NAME_UNITS_MAX = 64;
/**
 * Counting a pipelined command takes longer than running it. So beyond this many requests in a
 * second, only one in THINNING of the small and fast ones is counted, with that weight.
 */
export const EXACT_PER_SECOND = 10_000;
const THINNING = 32;
const SMALL_BYTES = 8 * 1024;
const FAST_MS = 10;

export interface SampledRequest extends Counted {
  readonly command: string;
  /** The stored names of the keys, which share the request's bytes equally. */
  readonly keys: readonly string[];
  /** From `clientOf`. */
  readonly client: string;
}

export interface SampleOptions extends Grouping {
  readonly ms: number;
  /** Ends the sample early. */
  readonly signal: AbortSignal;
}

type Client = Omit<Sample["clients"][number], keyof Load>;

/** Encodes a client as the name of its row. Only the last part can contain the separator. */
export function clientOf({ protocol, address, user, name }: Client): string {
  return `${protocol}\n${address}\n${user}\n${name.slice(0, NAME_UNITS_MAX)}`;
}

export class Sampler {
  /** For code that has no access to its node's sampler. */
  static samplesInProcess = 0;
  isOn = false;
  /** When the oldest running sample started. */
  sinceMs = 0;
  #running: Tallies[] = [];
  #requests = 0;
  #exactLeft = 0;

  async sample(clock: Clock, options: SampleOptions): Promise<Omit<Sample, "node">> {
    if (this.#running.length >= SAMPLES_MAX) {
      const message = `This node already takes ${SAMPLES_MAX} samples; stop another kvnode top.`;
      throw refusal("overloaded", message);
    }
    const tallies = new Tallies(options, clock.nowMs());
    this.#run([...this.#running, tallies]);
    const refill = () => {
      this.#exactLeft = EXACT_PER_SECOND;
    };
    refill();
    const cancelRefills = clock.every(1_000, refill);
    const { promise: ended, resolve: end } = Promise.withResolvers<unknown>();
    const cancel = clock.after(options.signal.aborted ? 0 : options.ms, () => end(undefined));
    options.signal.addEventListener("abort", end);
    await ended;
    cancel();
    cancelRefills();
    this.#run(this.#running.filter((other) => other !== tallies));
    return tallies.result(clock.nowMs());
  }

  /** Returns the weight with which to add a request, or 0 to leave it out. */
  weightOf(bytes: number, ms: number): number {
    if (this.#exactLeft-- > 0 || bytes > SMALL_BYTES || ms > FAST_MS) return 1;
    // At random, because clients repeat their commands in cycles.
    return Math.random() * THINNING < 1 ? THINNING : 0;
  }

  add(request: SampledRequest): void {
    const number = ++this.#requests;
    for (const tallies of this.#running) tallies.add(request, number);
  }

  #run(running: Tallies[]): void {
    Sampler.samplesInProcess += running.length - this.#running.length;
    this.#running = running;
    this.isOn = running.length > 0;
    this.sinceMs = running[0]?.startedAtMs ?? 0;
  }
}

class Tallies {
  readonly startedAtMs: number;
  readonly #grouping: Grouping;
  readonly #total = new Sum();
  readonly #keys = new Tally();
  readonly #prefixes = new Tally();
  readonly #commands = new Tally();
  readonly #clients = new Tally();

  constructor({ prefix, delimiters }: Grouping, nowMs: number) {
    this.#grouping = { prefix, delimiters };
    this.startedAtMs = nowMs;
  }

  add(request: SampledRequest, number: number): void {
    const { command, keys, client } = request;
    const grouping = this.#grouping;
    const share = 1 / keys.length;
    let isWanted = grouping.prefix === "";
    for (const stored of keys) {
      const key = clientKey(stored);
      if (!key.startsWith(grouping.prefix)) continue;
      isWanted = true;
      this.#keys.sumOf(shortened(stored)).add(request, number, share);
      const prefix = commonPrefixOf(key, grouping);
      if (prefix === undefined) continue;
      const storedPrefix = stored.slice(0, stored.length - key.length + prefix.length);
      this.#prefixes.sumOf(shortened(storedPrefix)).add(request, number, share);
    }
    if (!isWanted) return;
    this.#total.add(request, number);
    this.#commands.sumOf(command).add(request, number);
    this.#clients.sumOf(client).add(request, number);
  }

  result(nowMs: number): Omit<Sample, "node"> {
    const top = (tally: Tally, list: keyof typeof RANKINGS) =>
      busiest(tally.rows(), RANKINGS[list], RANKED_ROWS * RANKINGS[list].length);
    return {
      ms: Number((nowMs - this.startedAtMs).toFixed(3)),
      total: this.#total.load,
      keys: top(this.#keys, "keys").map(({ name, ...load }) => {
        const { shown, base64, ...place } = describeKey(name);
        return { key: shown, keyBase64: base64, ...place, ...load };
      }),
      prefixes: top(this.#prefixes, "prefixes").map(({ name, ...load }) => {
        const { shown, base64, ...place } = describeKey(name);
        return { prefix: shown, prefixBase64: base64, ...place, ...load };
      }),
      commands: top(this.#commands, "commands").map(({ name, ...load }) => {
        return { command: name, ...load };
      }),
      clients: top(this.#clients, "clients").map(({ name, ...load }) => {
        return { ...describeClient(name), ...load };
      }),
    };
  }
}

const STORED_UNITS_MAX = DATABASE_PREFIX_LENGTH + SHOWN_KEY_UNITS;

/** Replaces the end of a long key with a hash, so that keys with the same start stay apart. */
function shortened(stored: string): string {
  if (clientKey(stored).length <= SHOWN_KEY_UNITS) return stored;
  // As UTF-16, because the conversion to UTF-8 would merge the escapes of binary keys.
  const hash = Bun.hash(Buffer.from(stored, "utf16le")).toString(16);
  return stored.slice(0, STORED_UNITS_MAX).padEnd(STORED_UNITS_MAX) + hash;
}

function describeKey(name: string) {
  const whole = clientKey(name);
  const hash = name.slice(STORED_UNITS_MAX) || undefined;
  // Do not keep half of a surrogate pair.
  const key = hash ? whole.slice(0, SHOWN_KEY_UNITS).replace(/[\ud800-\udbff]$/, "") : whole;
  const base64 = isBinaryKey(key) ? keyToBase64(key) : undefined;
  return { shown: printableKey(key), base64, db: databaseOf(name), hash };
}

function describeClient(encoded: string): Client {
  const [protocol, address = "", user = "", ...name] = encoded.toWellFormed().split("\n");
  return { protocol: protocol as Client["protocol"], address, name: name.join("\n"), user };
}
