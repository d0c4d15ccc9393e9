/** Finds the keys that another client has removed from the target, and copies them again. */
import { CommandError } from "#base/process/exit-code.ts";
import { count } from "#base/text/words.ts";
import type { EntrySink } from "../redis/entry-sink.ts";
import { scanNames } from "../redis/scan.ts";
import type { Target } from "../target.ts";
import { KeyHashes } from "./key-hashes.ts";
import type { Mirror } from "./mirror.ts";
import { ADVICE, type OtherClients } from "./other-clients.ts";

export interface VerifyParts {
  readonly mirrors: readonly Mirror[];
  readonly target: Target;
  readonly sink: EntrySink;
  readonly others: OtherClients;
  note(text: string): void;
  /** Reports how many names have been read from both servers for their comparison. */
  onProgress(names: number): void;
}

/** Call it when all changes are copied. Returns how many keys were lost and copied again. */
export async function verifyCopy(parts: VerifyParts): Promise<number> {
  const lost = (await restoreLost(parts)) + parts.others.rewritten;
  if (lost === 0) return 0;
  parts.note(`Copied ${count(lost, "key")} again, which another client had removed from kvnode.`);
  if ((await restoreLost(parts)) === 0) return lost;
  throw new CommandError(`Another client keeps removing keys from kvnode; ${ADVICE}.`);
}

/** The number of keys that a complete copy has. Redis includes the expired ones that it holds. */
export async function countCopyable(mirrors: readonly Mirror[]): Promise<number> {
  let keys = 0;
  for (const { source, skipped } of mirrors) {
    keys += Number(await source.redis.call("dbsize")) - skipped.size;
  }
  return keys;
}

async function restoreLost(parts: VerifyParts): Promise<number> {
  const { mirrors, target, others, note } = parts;
  const [expected, held] = await Promise.all([countCopyable(mirrors), target.countKeys()]);
  await others.checkAll();
  // A surplus counts too, because another client's keys may outnumber the missing ones.
  if (held === expected && !others.mayHaveRemoved) return 0;
  others.mayHaveRemoved = false;
  // An eviction or a restart has its own advice, and copying again would not help.
  await target.check();
  const counts = `kvnode has ${count(held, "key")}, and Redis has ${count(expected, "key")}`;
  note(`Comparing names, because keys may be missing: ${counts}.`);
  return copyMissing(parts, held);
}

/**
 * The target is listed before Redis is scanned, so a key that expires in between is absent from the
 * scan, and not from the listing.
 */
async function copyMissing(parts: VerifyParts, held: number): Promise<number> {
  const { mirrors, target, sink, onProgress } = parts;
  let [read, lost] = [0, 0];
  async function* listed() {
    for await (const names of target.names()) {
      read += names.length;
      onProgress(read);
      yield names;
    }
  }
  const present = await KeyHashes.of(listed(), held);
  for (const mirror of mirrors) {
    for await (const keys of scanNames(mirror.source.redis)) {
      const names = keys.map((key) => key.toString("latin1"));
      lost += await mirror.restore(names.filter((it) => !present.has(it)));
      read += names.length;
      onProgress(read);
    }
  }
  await sink.flush();
  return lost;
}
