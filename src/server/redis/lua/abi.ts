/**
 * What kvnode knows about one build of redis_lua.wasm: where the functions of Lua's C API are, and
 * how Lua's structures are laid out. DESIGN.md explains how to find these for another build.
 */

/** The SHA-256 of the build that this file describes, from lua-redis-wasm 1.5.0. */
export const WASM_SHA256 = "c95b450f963b03479fe34da98bfecff67f277708dff89893ce2e40f898a0b42a";

/**
 * The indexes of the functions to export. The build has no names, so the indexes come from its
 * disassembly.
 */
export const FUNCTION_INDEXES = {
  lua_checkstack: 53,
  lua_settop: 57,
  lua_insert: 59,
  lua_pushvalue: 61,
  lua_type: 62,
  lua_isnumber: 65,
  lua_tonumber: 67,
  lua_tolstring: 70,
  lua_pushnil: 74,
  lua_pushnumber: 75,
  lua_pushlstring: 77,
  lua_pushcclosure: 80,
  lua_pushboolean: 81,
  lua_rawgeti: 87,
  lua_createtable: 88,
  lua_setfield: 91,
  lua_rawset: 92,
  lua_rawseti: 93,
  /**
   * The compiler has specialized this function: it takes `(L, arguments, handler)`, and keeps all
   * results.
   */
  lua_pcall: 97,
  lua_error: 101,
  lua_enablereadonlytable: 106,
  lua_getstack: 137,
  lua_getinfo: 138,
  luaS_newlstr: 217,
  luaH_get: 221,
  luaH_getstr: 223,
  luaL_argerror: 241,
  luaL_where: 244,
  luaL_checklstring: 246,
  luaL_checknumber: 251,
  luaL_checkany: 250,
  luaL_checkinteger: 252,
  luaL_optinteger: 253,
  luaL_loadbuffer: 264,
  luaB_tonumber: 293,
} as const;

/** Every argument and result is a number: a pointer, an integer or a double. */
type CFunction = (...args: number[]) => number;

/** The exports of the rewritten module, besides those of conversions.ts. */
export type Api = Readonly<Record<keyof typeof FUNCTION_INDEXES | OwnExport, CFunction>> & {
  readonly memory: WebAssembly.Memory;
  readonly __indirect_function_table: WebAssembly.Table;
};

type OwnExport =
  | "__wasm_call_ctors"
  | "set_compat"
  | "init"
  | "alloc"
  | "free_mem"
  | "setThrew"
  | "_emscripten_stack_restore"
  | "emscripten_stack_get_current";

/** The number of imported functions, which precede the module's own in the indexes. */
export const IMPORTS = 21;

/**
 * The number of functions, including imported ones, and of types. Added ones get the next indexes.
 */
export const FUNCTION_COUNT = 532;
export const TYPE_COUNT = 39;

/** The indexes of the globals that metering uses: the module's own, and two that are appended. */
export const WASM_GLOBALS = { stackPointer: 0, fuel: 2, temporary: 3 } as const;

/** The import that metered code calls. Only the package's `redis.setresp` used it. */
export const INTERRUPT = { name: "host_redis_setresp", index: 3 } as const;

/** The number of entries in the table of function pointers. */
export const TABLE_SIZE = 157;

/** The addresses of static variables: the `lua_State` that `init` creates, and the heap's end. */
export const MAIN_STATE = 28_472;
export const HEAP_END = 28_456;

/** Memory is laid out as static data, scratch space, the C stack and the heap. */
export const PAGE_BYTES = 65_536;
export const SCRATCH = 32_768;
export const SCRATCH_BYTES = 32_768;
/**
 * The lowest allowed stack pointer. It leaves a margin, because a function that calls no other uses
 * the stack without moving the pointer.
 */
export const STACK_LIMIT = 2 * PAGE_BYTES;
export const STACK_TOP = 16 * PAGE_BYTES;
export const INITIAL_PAGES = 24;

export const TYPE = {
  none: -1,
  nil: 0,
  boolean: 1,
  number: 3,
  string: 4,
  table: 5,
  function: 6,
} as const;

/** The pseudo-index of the table of globals. */
export const GLOBALS = -10_002;

/** Field offsets in `GCObject`, `TValue`, `TString`, `Table` and the other structures of Lua. */
export const OBJECT = { type: 4 } as const;
export const VALUE = { type: 8, size: 16 } as const;
/** `isCopied` is a byte of padding, which only `Machine.stringAt` sets. */
export const STRING = { isCopied: 7, hash: 8, length: 12, bytes: 16 } as const;
export const TABLE = { log2Nodes: 12, metatable: 16, array: 20, nodes: 24, arraySize: 36 } as const;
export const NODE = { key: 16, size: 32 } as const;
export const USERDATA = { bytes: 24 } as const;
export const CLOSURE = {
  isC: 6,
  upvalueCount: 7,
  globals: 12,
  luaUpvalues: 20,
  upvalues: 24,
} as const;
export const UPVALUE = { cell: 8 } as const;
export const DEBUG = { what: 12, source: 16, line: 20 } as const;

/** The `nodes` of a table that has only an array part. */
export const NO_NODES = 9072;

/** Field offsets in `lua_State`, and in the `global_State`, which holds the collector's fields. */
export const STATE = { top: 8, base: 12, global: 16, hookMask: 56 } as const;
export const GC = { threshold: 64, totalBytes: 68, liveBytes: 72, pause: 80, step: 84 } as const;

/** The range of the settings in cjson's `json_config_t`. */
export const JSON_SETTINGS = { start: 1304, keepBuffer: 1328, end: 1344 } as const;
