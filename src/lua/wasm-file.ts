/** Finds the WebAssembly build of Lua that the package lua-redis-wasm ships. */
import { readFileSync } from "node:fs";

/** The file in base64. Defined in release builds (scripts/program.ts), but not in the sources. */
declare const KVNODE_LUA_WASM: string | undefined;

/** Returns the unmodified module. */
export function wasmFile(): Buffer {
  if (typeof KVNODE_LUA_WASM !== "undefined") return Buffer.from(KVNODE_LUA_WASM, "base64");
  return readFileSync(wasmUrl());
}

/** The package's `exports` hide the file, which is next to its entry point. */
export function wasmUrl(): URL {
  return new URL("redis_lua.wasm", import.meta.resolve("lua-redis-wasm"));
}
