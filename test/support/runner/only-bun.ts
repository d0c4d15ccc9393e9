/** Runs commands as on a machine that has Bun, but neither Node nor npm. */
import { existsSync, readdirSync, symlinkSync } from "node:fs";
import { delimiter, join } from "node:path";
import { type KvnodeProcess, startKvnode } from "../processes/kvnode-process.ts";

const HIDDEN = ["node", "nodejs", "npm", "npx", "bun", "bunx"];
/** What a test run adds to the environment. The rest stays, for the settings of the registry. */
const OF_THIS_RUN =
  /^(npm_(?!config_registry)|NODE(_ENV)?$|KVNODE_|TEST_|BUN_(TEST|JSC|GC)_|MIMALLOC_)/;

/** Links `bun` and the machine's other programs into an empty folder, which becomes the PATH. */
export function onlyBun(folder: string, bun = process.execPath) {
  const sources = (process.env.PATH ?? "").split(delimiter).filter(existsSync);
  const taken = new Set(HIDDEN);
  for (const source of sources.filter((path) => !path.includes("node_modules"))) {
    for (const name of readdirSync(source).filter((each) => !taken.has(each))) {
      taken.add(name);
      symlinkSync(join(source, name), join(folder, name));
    }
  }
  symlinkSync(bun, join(folder, "bun"));
  const kept = Object.entries(process.env).filter(([name]) => !OF_THIS_RUN.test(name));
  const env = { ...Object.fromEntries(kept), PATH: folder };
  return (cwd: string, ...args: string[]): KvnodeProcess =>
    startKvnode(args, { command: [join(folder, "bun")], cwd, env });
}
