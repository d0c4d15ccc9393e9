/** Detects a sandbox that keeps the runtime from compiling, as Debian's unit for Redis does. */

import { dlopen } from "bun:ffi";
import { succeeds } from "#base/attempt.ts";

export const NO_COMPILER = "This process may not create executable memory";
export const ALLOW_COMPILER =
  "run `systemctl edit` on its unit, and set MemoryDenyWriteExecute=false under [Service]";

/** The runtime does not report this directly, but it needs its compiler to call the C library. */
export function lacksCompiler(): boolean {
  if (process.platform !== "linux") return false;
  return !succeeds(() => dlopen("libc.so.6", { getpid: { returns: "i32" } }).close());
}
