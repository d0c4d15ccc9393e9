import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { findEarlyCleanups } from "./early-cleanup.ts";
import { filesIn, read } from "./sources.ts";

const ROOT = join(import.meta.dir, "../..");
const newDirectory = temporaryDirectories();

test("a promise is awaited before `using` or `finally` cleans up: write `return await`", () => {
  const { config } = ts.readConfigFile("tsconfig.json", read);
  const { options } = ts.convertCompilerOptionsFromJson(config.compilerOptions, ROOT);
  const files = ["src", "test", "bench", "scripts"].flatMap((folder) => filesIn(folder));
  const paths = files.map((file) => join(ROOT, file));
  expect(findEarlyCleanups(paths, { ...options, allowJs: true })).toEqual([]);
});

test("the check finds each form of the mistake, and accepts correct code", () => {
  const wrong = [
    "using it = open(); if (it) { return work(); }",
    "await using it = open(); return it ? work() : undefined;",
    "for (using it of all) return work();",
    "try { const result = work(); return result; } finally {}",
    "try {} catch { return work(); } finally {}",
  ];
  const right = [
    "using it = open(); return await work();",
    "using it = open(); return String(it);",
    "using it = open(); return () => { return work(); };",
    "if (early) return work(); using it = open();",
    "{ using it = open(); } return work();",
  ];
  const file = join(newDirectory(), "sample.ts");
  const functions = [...wrong, ...right].map((body) => `async () => { ${body} };`);
  writeFileSync(file, [...functions, "declare function work(): Promise<void>;"].join("\n"));
  expect(findEarlyCleanups([file], { strict: true, lib: ["lib.es5.d.ts"], types: [] })).toEqual(
    wrong.map((_, index) => `${file}:${index + 1}`),
  );
});
