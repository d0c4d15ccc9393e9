/** A slow test file that is renamed must not silently move into `npm test`. */
import { expect, test } from "bun:test";
import { join } from "node:path";

const ROOT = join(import.meta.dir, "../..");

test("every entry in scripts/tiers.mjs matches a test file", async () => {
  const tiers: Record<string, string[]> = await import(join(ROOT, "scripts/tiers.mjs"));
  const files = [...new Bun.Glob("test/**/*.test.ts").scanSync(ROOT)];
  const unused = Object.values(tiers)
    .flat()
    .flatMap((pattern) => Bun.$.braces(pattern))
    .filter((pattern) => !files.some((file) => new Bun.Glob(pattern).match(file)));
  expect(unused).toEqual([]);
});
