/** Reads the lines of the challenges' bugs from the source, so that they cannot become outdated. */
import { readFileSync } from "node:fs";
import { join } from "node:path";

/** A file of `src/replication`, and the lines in it. */
const PLACES = {
  "no-fence": ["election/acceptor.ts", /.*\n {2}#fences\((.*\n){6}/],
  "r-minus-1": ["election/vote-count.ts", /.*const least =(.*\n){2}/],
  "tombstone-at-quorum": ["leader/leader.ts", /.*\n.*get stableWatermark(.*\n){4}/],
} as const;

export function faultyLines() {
  return Object.entries(PLACES).map(([bug, [name, pattern]]) => {
    const file = `src/replication/${name}`;
    const source = readFileSync(join(import.meta.dir, "../../..", file), "utf8");
    const [code = ""] = pattern.exec(source.replaceAll("\r", "")) ?? [];
    if (!code.includes(`"${bug}"`)) throw new Error(`The bug ${bug} has moved; update PLACES.`);
    const lines = code.trimEnd().split("\n");
    return { bug, file, lines: lines.map((line) => line.slice(code.search(/\S/))) };
  });
}
