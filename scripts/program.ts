/** How the program is bundled, whatever is made of the bundle. */
import type { BunPlugin } from "bun";
import { bundlePageScripts } from "../src/http/pages/page-script.ts";

/** The line that brings the simulator's switch into a file. */
const SWITCH_IMPORT = /^import \{ INJECTED_BUG \} from "[^"]+\/injected-bug\.ts";$/m;

/**
 * Takes the simulator's mistakes out. The bundler carries no constant from one module into another,
 * so each module would keep its mistakes and ask at run time whether one is on. Without the import
 * `SHORTCUT` is a free name, which `define` settles, and what can't happen any more is left out.
 */
const withoutInjectedBugs: BunPlugin = {
  name: "without-injected-bugs",
  setup(build) {
    build.onLoad(
      { filter: /[\\/]src[\\/](replication|controller|worker)[\\/].*\.ts$/ },
      async (file) => {
        const text = await Bun.file(file.path).text();
        // An empty line stays, so that traces name the right ones.
        return { contents: text.replace(SWITCH_IMPORT, ""), loader: "ts" };
      },
    );
  },
};

/** The options that every build shares. The names stay, since traces are read by people. */
export const PROGRAM = {
  entrypoints: ["src/main.ts"],
  format: "esm",
  define: {
    INJECTED_BUG: "undefined",
    KVNODE_PAGE_SCRIPTS: JSON.stringify(await bundlePageScripts()),
  },
  minify: { whitespace: true, syntax: true, identifiers: false },
  plugins: [withoutInjectedBugs],
  throw: false,
} as const satisfies Partial<Bun.BuildConfig>;
