/**
 * A preload that makes each hook of an injected bug record that it was evaluated. A run that
 * reaches none of a bug's hooks is the same with that bug, so a search can skip its seed.
 */
import { readFileSync } from "node:fs";
import type { InjectedBug } from "#core/contracts/injected-bug.ts";

declare global {
  var reachedBugs: Set<InjectedBug> | undefined;
}

const HOOK = /\bINJECTED_BUG(?=\s+[!=]==\s+("[a-z0-9-]+"))/g;
const IMPORT = /^import [^;]*;/gm;
const SRC = Bun.fileURLToPath(new URL("../../../src/", import.meta.url));
/** The nodes' code, except for the definitions of the bugs and the switch for assertions. */
const SOURCES = new RegExp(`^${RegExp.escape(SRC)}(?!.*(injected-bug|assert-rule)).*\\.ts$`);

globalThis.reachedBugs = new Set();

Bun.plugin({
  name: "reached-bugs",
  setup(build) {
    build.onLoad({ filter: SOURCES }, ({ path }) => {
      const source = readFileSync(path, "utf8");
      if (/\bINJECTED_BUG\b/.test(source.replace(HOOK, "").replace(IMPORT, ""))) {
        throw new Error(`${path} must use INJECTED_BUG only to compare it with a name`);
      }
      return { contents: source.replace(HOOK, "(reachedBugs.add($1), $&)"), loader: "ts" };
    });
  },
});
