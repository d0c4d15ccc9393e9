/**
 * Gives every test and hook the same time limit (preloaded by bunfig.toml). The limit only stops a
 * test that hangs. It does not assert speed, so a test sets its own only if it needs a longer one.
 */
import { setDefaultTimeout } from "bun:test";
import { readFileSync } from "node:fs";

const HANG_GUARD_MS = 120_000;

// Bun resets the default for each test file but runs a preload only once, and bunfig.toml has no
// setting for it. A loader hook is the only code that runs before each file.
Bun.plugin({
  name: "hang-guard",
  setup(build) {
    build.onLoad({ filter: /\.test\.ts$/ }, ({ path }) => {
      setDefaultTimeout(HANG_GUARD_MS);
      return { contents: readFileSync(path, "utf8"), loader: "ts" };
    });
  },
});
