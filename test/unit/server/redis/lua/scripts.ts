/** Runs scripts in tests. */
import { createHash } from "node:crypto";
import type { Lua } from "#server/redis/lua/lua.ts";
import type { Run, Script, ScriptHost } from "#server/redis/lua/run.ts";

export const MIB = 1024 * 1024;

/** A host that answers every command with OK. */
export const OK_HOST: ScriptHost = { call: () => "+OK\r\n", log: () => undefined };

export function scriptOf(source: string): Script {
  return { sha: createHash("sha1").update(source, "latin1").digest("hex"), source };
}

/** Runs a script, by default without a deadline. */
export function run(lua: Lua, source: string, options: Partial<Run> = {}): string {
  return lua.run({
    script: scriptOf(source),
    keys: [],
    args: [],
    protocol: 2,
    deadlineMs: Number.POSITIVE_INFINITY,
    host: OK_HOST,
    ...options,
  });
}
