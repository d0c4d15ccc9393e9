/** The ways in which a client sends its commands. */
import type { Change } from "./changes.ts";
import type { Words } from "./series.ts";

/** Its arguments are commands, each of which follows the number of its words. */
const RUN_ALL = `local replies, at = {}, 1
while at <= #ARGV do
  local last = at + ARGV[at]
  replies[#replies + 1] = redis.call(unpack(ARGV, at + 1, last))
  at = last + 1
end
return replies`;

/** Below the arguments that one request may have in the smallest node. */
const WORDS_MAX = 20_000;

export const STYLES = {
  pipelines: (commands) => commands,
  transactions: (commands) => [["MULTI"], ...commands, ["EXEC"]],
  scripts: (commands) => [["EVAL", RUN_ALL, "0", ...commands.flatMap(counted)]],
} satisfies Record<string, (commands: readonly Words[]) => readonly Words[]>;

const counted = (words: Words) => [`${words.length}`, ...words];

export interface Delivery {
  readonly style: keyof typeof STYLES;
  /** A client sends about this much before it reads the replies. */
  readonly batchBytes: number;
}

/** A batch may hold the end of one change and the start of the next, if they share a database. */
export function batchesOf(changes: readonly Change[], { style, batchBytes }: Delivery): Words[][] {
  const batches: { database: number; commands: Words[]; bytes: number; words: number }[] = [];
  for (const { database, commands } of changes) {
    for (const command of commands) {
      let last = batches.at(-1);
      if (last?.database !== database || last.bytes >= batchBytes || last.words >= WORDS_MAX) {
        last = { database, commands: [], bytes: 0, words: 0 };
        batches.push(last);
      }
      last.commands.push(command);
      last.bytes += command.reduce((sum, word) => sum + word.length, 0);
      last.words += command.length + 1;
    }
  }
  return batches.map((it) => [["SELECT", `${it.database}`], ...STYLES[style](it.commands)]);
}
