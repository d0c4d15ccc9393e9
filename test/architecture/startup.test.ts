/** Everything that a node imports statically costs it startup time and resident memory. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";

const SRC = join(import.meta.dir, "../../src");
const STARTUP = [
  "main.ts",
  ...["group-node", "worker", "controller"].map((name) => `server/serving/${name}.ts`),
];

test("a node starts without the other commands, Swagger and the metrics library", () => {
  const transpiler = new Bun.Transpiler({ loader: "ts" });
  const files = new Set(STARTUP);
  const packages = new Set<string>();
  for (const file of files) {
    if (!file.endsWith(".ts")) continue;
    for (const { kind, path } of transpiler.scanImports(readFileSync(join(SRC, file)))) {
      if (kind === "dynamic-import" || /^(node:|bun\b)/.test(path)) continue;
      if (path.startsWith(".")) files.add(join(dirname(file), path));
      else if (path.startsWith("#")) files.add(path.slice(1));
      else packages.add(path.replace(/^(@.+?\/.+?)\/.*/, "$1"));
    }
  }
  // Of rapidoc, only the path of its script is imported.
  const needed = ["@sinclair/typebox", "commander", "elysia", "picocolors", "rapidoc"];
  expect([...packages].sort()).toEqual(needed);
  const deferred = /^tools\/(lab\/|cli\/(commands|import|transfer|status|guard\/supervisor))/;
  expect([...files].filter((file) => deferred.test(file))).toEqual([]);
});
