/** Printed commands name the program in a way that the user's shell resolves to this program. */
import { expect, test } from "bun:test";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type Invocation, programName } from "#tools/cli/program-name.ts";
import { temporaryDirectories } from "../../../support/runner/temporary-directory.ts";

const cwd = temporaryDirectories()();

/** Creates an executable, or a link to `target`. */
function file(name: string, target?: string): string {
  const path = join(cwd, name);
  mkdirSync(dirname(path), { recursive: true });
  if (target === undefined) writeFileSync(path, "#!/bin/sh\n", { mode: 0o755 });
  else symlinkSync(target, path);
  return path;
}

const execPath = file("dist/kvnode");
const launcher = file("node_modules/kvnode/launch.mjs");
const local = file("node_modules/.bin/kvnode", launcher);
const installed = file("global/kvnode", launcher);
const cached = file("_npx/node_modules/.bin/kvnode");
const source = { execPath: file("node_modules/bun/bun"), script: file("src/main.ts") };
const NPM = { npm_config_user_agent: "npm/10", PATH: dirname(local) };

test.each<[string, Partial<Invocation>, string]>([
  ["a typed path", {}, "dist/kvnode"],
  ["a link on the PATH", { env: { PATH: dirname(file("bin/kvnode", execPath)) } }, "kvnode"],
  ["another kvnode on the PATH", { env: { PATH: dirname(installed) } }, "dist/kvnode"],
  ["a path with a space", { argv0: file("my lab/kv", execPath) }, `'${cwd}/my lab/kv'`],
  ["the name of Redis", { argv0: file("bin/redis-server", execPath) }, "./dist/kvnode"],
  ["npm start", { env: NPM }, "./dist/kvnode"],
  ["npm start in a subfolder", { env: { ...NPM, INIT_CWD: join(cwd, "src") } }, execPath],
  ["npx", { env: { ...NPM, KVNODE_CALLED: local } }, "npx kvnode"],
  ["npx's cache", { env: { ...NPM, KVNODE_CALLED: cached } }, "./_npx/node_modules/.bin/kvnode"],
  ["a global package", { env: { PATH: dirname(installed), KVNODE_CALLED: installed } }, "kvnode"],
  ["the launcher", { env: { KVNODE_CALLED: launcher } }, "node ./node_modules/kvnode/launch.mjs"],
  ["the sources", { ...source, env: { PATH: dirname(source.execPath) } }, "bun ./src/main.ts"],
  ["the sources under npx", { ...source, env: NPM }, "npx bun ./src/main.ts"],
  ["a Bun outside the PATH", source, "./node_modules/bun/bun ./src/main.ts"],
  ["a wrapper", { env: { KVNODE_PROGRAM: "kv" } }, "kv"],
])("the program's name with %s", (_, changes, expected) => {
  const typed = { env: {}, cwd, argv0: "dist/kvnode", execPath, script: undefined };
  expect(programName({ ...typed, ...changes })).toBe(expected);
});
