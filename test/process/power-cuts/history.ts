/**
 * A client that sends one transaction after another, and the check of what a cut has left of them.
 * A real Redis gets the transactions that have survived, and must then have the same data.
 */
import { createHash } from "node:crypto";
import type { Random } from "#base/random.ts";
import { times, type Wire } from "../../redis/wire.ts";
import { between, chance, logUniform } from "../../simulation/draw.ts";
import { type DumpedKey, dumpServer, runCommands } from "../../support/data/redis-dataset.ts";
import type { Mode } from "./servers.ts";

/** Under deferred syncs, no write is acknowledged while one this old waits for its sync. */
const UNSYNCED_MS_MAX = 2_000;
/** Under `kvnode serve`, a start may shift expiry times. See test/redis/allowances.md. */
const EXPIRY_DRIFT_MS_MAX = 5_000;
/** The number of small keys that one transaction overwrites, and the size of their values. */
const CHURNED_AT_ONCE_MAX = 5_000;
const CHURNED_BYTES = 50_000;

interface Transaction {
  readonly number: number;
  readonly commands: readonly (readonly string[])[];
  /** The key that shows whether it has survived. No other transaction of the round touches it. */
  readonly witness: string;
  /** Whether it creates its witness. Otherwise it deletes that key. */
  readonly adds: boolean;
  acknowledgedAtMs?: number;
  refusal?: string;
}

interface Options {
  readonly random: Random;
  readonly modelPort: number;
  readonly mode: Mode;
  /** The transactions also overwrite and delete this many small keys, over and over. */
  readonly churnedKeys?: number | undefined;
}

export class History {
  /** The transactions since the last check. */
  sent: Transaction[] = [];
  readonly #random: Random;
  readonly #modelPort: number;
  readonly #mode: Mode;
  readonly #churnedKeys: number;
  #churned = 0;
  /** The witnesses that the last check found, and that no transaction has deleted since. */
  #deletable: string[] = [];
  #number = 0;
  #promisedUntilMs = 0;

  constructor(options: Options) {
    this.#random = options.random;
    this.#modelPort = options.modelPort;
    this.#mode = options.mode;
    this.#churnedKeys = options.churnedKeys ?? 0;
  }

  /** Every transaction that was acknowledged by this `performance.now()` must survive. */
  promiseUntil(timeMs: number): void {
    this.#promisedUntilMs = Math.max(this.#promisedUntilMs, timeMs);
  }

  /** Writes until the signal is aborted, or the connection closes. */
  async write(wire: Wire, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const transaction = this.#next();
      this.sent.push(transaction);
      const sentAtMs = performance.now();
      const reply = (await wire.pipelined(["MULTI", ...transaction.commands, "EXEC"])).at(-1);
      if (!reply) return;
      if (reply.startsWith("*") && !reply.includes("\r\n-")) {
        transaction.acknowledgedAtMs = performance.now();
        this.promiseUntil(this.#mode.defersSyncs ? sentAtMs - UNSYNCED_MS_MAX : performance.now());
      } else transaction.refusal = reply;
      await Bun.sleep(transaction.refusal ? 20 : 2);
    }
  }

  /** Throws unless the server has a prefix with all promises. Returns how many replies it lost. */
  async check(port: number): Promise<number> {
    const { keys } = await dumpServer(port);
    const survived = ({ witness, adds }: Transaction) => `0:${witness}` in keys === adds;
    // A refused transaction may be indeterminate, so it counts only if it has survived.
    const lost = this.sent.filter((it) => it.acknowledgedAtMs !== undefined && !survived(it));
    const kept = this.sent.filter(survived);
    const [firstLost, lastKept] = [lost[0], kept.at(-1)];
    if (firstLost && (firstLost.acknowledgedAtMs ?? 0) <= this.#promisedUntilMs) {
      throw new Error(`The promised transaction ${firstLost.number} is lost.`);
    }
    if (firstLost && lastKept && firstLost.number < lastKept.number) {
      throw new Error(`Transaction ${firstLost.number} is lost, but not ${lastKept.number}.`);
    }
    const commands = kept.flatMap((it) => it.commands);
    await runCommands(this.#modelPort, commands);
    const { keys: expected } = await dumpServer(this.#modelPort);
    const names = Object.keys({ ...keys, ...expected });
    const driftMsMax = this.#mode.flags ? 0 : EXPIRY_DRIFT_MS_MAX;
    const wrong = names.find((name) => !agree(keys[name], expected[name], driftMsMax));
    if (wrong) {
      const [ours, theirs] = [keys, expected].map((it) => Bun.inspect(it[wrong]).slice(0, 200));
      throw new Error(`${wrong} is ${ours}, but in Redis it is ${theirs}.`);
    }
    this.#deletable = names.flatMap((name) => name.match(/witness:\d+/) ?? []);
    this.sent = [];
    return lost.length;
  }

  #next(): Transaction {
    const random = this.#random;
    const number = ++this.#number;
    const needsRoom = this.sent.at(-1)?.refusal !== undefined;
    if (needsRoom || chance(random, 0.05)) {
      const keys = this.#deletable.splice(0, Math.ceil(this.#deletable.length / 5));
      const [witness] = keys;
      if (witness) return { number, witness, adds: false, commands: [["DEL", ...keys]] };
    }
    const witness = `witness:${number}`;
    const text = (bytes: number) =>
      createHash("shake256", { outputLength: Math.ceil(bytes) })
        .update(witness)
        .digest("base64");
    const some = (prefix: string) => `${prefix}:${between(random, 1, 8)}`;
    const list = some("list");
    const commands = [
      ["INCRBY", "sum", `${number}`],
      // Large values fill the commit log, and so bring on checkpoints.
      ["SET", witness, text(logUniform(random, 10, this.#churnedKeys ? 1_000 : 700_000))],
      ["SET", some("string"), text(logUniform(random, 10, 20_000)), "EXAT", `${4e9 + 60 * number}`],
      ["HSET", some("hash"), some("field"), `${number}`],
      ["ZADD", some("zset"), `${number}`, `${between(random, 1, 500)}`],
      ["RPUSH", list, text(100)],
      ["LTRIM", list, "-200", "-1"],
      ...this.#churn(number),
    ];
    return { number, witness, adds: true, commands };
  }

  /** Changes so many keys that a block file is cheaper than their rows. */
  #churn(number: number): string[][] {
    const keys = this.#churnedKeys;
    if (keys === 0) return [];
    const length = Math.min(Math.ceil(keys / 20), CHURNED_AT_ONCE_MAX);
    const value = `${number}`.padEnd(CHURNED_BYTES / length, ".");
    const pairs = times(length, () => [`churn:${this.#churned++ % keys}`, value]);
    const deleted = times(10, () => `churn:${between(this.#random, 0, keys)}`);
    return [
      ["MSET", ...pairs.flat()],
      ["DEL", ...deleted],
    ];
  }
}

function agree(ours: DumpedKey | undefined, theirs: DumpedKey | undefined, driftMsMax: number) {
  if (ours === undefined || theirs === undefined) return false;
  const driftMs = Math.abs(ours.expiresAtMs - theirs.expiresAtMs);
  return driftMs <= driftMsMax && Bun.deepEquals(ours.value, theirs.value);
}
