/** Parses the optional first line of a script, such as `#!lua flags=no-writes,allow-stale`. */
import { scriptErrorReply } from "./to-resp.ts";

export const FLAGS = [
  "no-writes",
  "allow-oom",
  "allow-stale",
  "no-cluster",
  "allow-cross-slot-keys",
] as const;

/** Parsing is not metered, so the line must be short. */
export const MAX_SHEBANG_BYTES = 1024;

export type ScriptFlag = (typeof FLAGS)[number];

/** The flags of a script, or the error reply for an invalid shebang. */
export type Shebang = { readonly flags: readonly ScriptFlag[] } | { readonly error: string };

export function shebangOf(source: string): Shebang | undefined {
  if (!source.startsWith("#!")) return undefined;
  const end = source.indexOf("\n");
  if (end < 0 || end > MAX_SHEBANG_BYTES) return invalid("Invalid script shebang");
  const [engine, ...options] = source
    .slice(0, end)
    .trimEnd()
    .split(/[ \t\r]+/);
  if (engine !== "#!lua") return invalid(`Unexpected engine in script shebang: ${engine}`);
  const flags = new Set<ScriptFlag>();
  for (const option of options) {
    if (!option.startsWith("flags=")) return invalid(`Unknown lua shebang option: ${option}`);
    const list = option.slice("flags=".length);
    for (const name of list === "" ? [] : list.split(",")) {
      const flag = FLAGS.find((known) => known === name);
      if (flag === undefined) return invalid(`Unexpected flag in script shebang: ${name}`);
      flags.add(flag);
    }
  }
  return { flags: [...flags] };
}

export function hasFlag(source: string, flag: ScriptFlag): boolean {
  const shebang = shebangOf(source);
  return shebang !== undefined && "flags" in shebang && shebang.flags.includes(flag);
}

function invalid(message: string): Shebang {
  return { error: scriptErrorReply(`ERR ${message}`) };
}
