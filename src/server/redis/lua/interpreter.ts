/** A Lua state set up like Redis's, with its compiled scripts. */
import { REDIS_VERSION } from "#base/keyspace/redis-version.ts";
import { CLOSURE, GLOBALS, JSON_SETTINGS, USERDATA } from "./abi.ts";
import { failureReply, HANDLER, locate, missingGlobal, protectedCall } from "./errors.ts";
import { LIBRARY_LOADER } from "./library-loader.ts";
import { type HostFunction, Machine } from "./machine.ts";
import { LuaRandom } from "./random.ts";
import { type HostFailure, RedisLibrary } from "./redis-library.ts";
import type { FunctionCall, LuaFunction, Run, Script, ScriptHost } from "./run.ts";
import { shebangOf } from "./shebang.ts";
import { clock, repeat, toNumber, transcendentalFunctions } from "./standard-library.ts";
import { structLibrary } from "./struct-library.ts";
import { LuaTables } from "./tables.ts";
import { ReplyEncoder, scriptErrorReply } from "./to-resp.ts";
import { WatchedVariables } from "./watched-variables.ts";

/** The bounds of the cache of compiled scripts. The oldest script is evicted first. */
export const MAX_COMPILED_SCRIPTS = 2000;
export const MAX_COMPILED_SOURCE_BYTES = 4 * 1024 * 1024;

/**
 * Fixed cells at the bottom of the main thread's stack, which no script can reach. Index 1 belongs
 * to LuaTables.
 */
const HANDLER_INDEX = 2;
const LOADER_INDEX = 3;
const LIBRARY_GLOBALS_INDEX = 4;
const COMPILED_INDEX = 5;

interface Compiled {
  /** The script's key in the Lua table of compiled functions. */
  readonly key: number;
  /** The size of the script's source. */
  readonly bytes: number;
  /** For a library, the variables of each owner. */
  readonly variables: Map<string, WatchedVariables> | undefined;
}

/** Compiles and runs scripts. If a method throws, the interpreter must not be used again. */
export class LuaInterpreter {
  readonly #machine = new Machine();
  readonly #tables = new LuaTables(this.#machine);
  readonly #encoder = new ReplyEncoder(this.#machine, this.#tables);
  readonly #random = new LuaRandom(this.#machine);
  readonly #redis = new RedisLibrary(this.#machine);
  readonly #memoryBytes: number;
  /** The compiled scripts and libraries, by SHA-1. */
  readonly #compiled = new Map<string, Compiled>();
  #compiledBytes = 0;
  #nextKey = 0;
  /** The variables of the library instance that the running call has created, if any. */
  #created: WatchedVariables | undefined;
  /** A counter. Changing its value resets the variables of all libraries. */
  resets = 0;
  /** The addresses of C strings. */
  readonly #names = {
    keys: this.#machine.allocate("KEYS"),
    args: this.#machine.allocate("ARGV"),
    chunk: this.#machine.allocate("@user_script"),
    library: this.#machine.allocate("@user_function"),
  };
  readonly #jsonConfig: number;
  readonly #jsonDefaults: Int32Array;

  constructor(memoryBytes: number) {
    const machine = this.#machine;
    const { api, main } = machine;
    this.#memoryBytes = memoryBytes;
    this.#load(HANDLER, machine.allocate("@err_handler_def"));
    machine.pushFunction(main, (thread) => locate(machine, thread));
    api.lua_pcall(main, 1, 0);
    this.#installLibraries();
    this.#load(LIBRARY_LOADER, machine.allocate("@library_loader"));
    machine.pushFunction(main, (thread) => {
      api.lua_enablereadonlytable(thread, 1, 1);
      return 1;
    });
    machine.pushFunction(main, (thread) => {
      this.#created = new WatchedVariables(machine, machine.cell(thread, 1));
      return 1;
    });
    api.lua_pcall(main, 2, 0);
    api.lua_createtable(main, 0, 0);

    this.#load("return cjson.encode");
    api.lua_pcall(main, 0, 0);
    const closure = machine.int(machine.cell(main, -1));
    this.#jsonConfig = machine.int(closure + CLOSURE.upvalues) + USERDATA.bytes;
    const { start, end } = JSON_SETTINGS;
    const settings = api.memory.buffer.slice(this.#jsonConfig + start, this.#jsonConfig + end);
    this.#jsonDefaults = new Int32Array(settings);
    api.lua_settop(main, COMPILED_INDEX);
  }

  get sizeBytes(): number {
    return this.#machine.sizeBytes;
  }

  /** Returns the error reply if the script does not compile. */
  compile(script: Script, deadlineMs: number): string | undefined {
    this.#machine.begin(deadlineMs, this.#memoryBytes);
    const key = this.#keyOf(script);
    return typeof key === "string" ? key : undefined;
  }

  /** Runs a library's code. Returns the functions that it registers, or an error reply. */
  describe(library: Script, host: ScriptHost, deadlineMs: number): LuaFunction[] | string {
    const machine = this.#machine;
    const { api, main } = machine;
    machine.begin(deadlineMs, this.#memoryBytes);
    const key = this.#keyOfLibrary(library.sha, () => library.source);
    if (typeof key === "string") return key;
    this.#redis.host = host;
    api.lua_pushvalue(main, LOADER_INDEX);
    api.lua_rawgeti(main, COMPILED_INDEX, key);
    const failed = api.lua_pcall(main, 1, HANDLER_INDEX) !== 0;
    const text = failed
      ? `-ERR Error registering functions: ${failureReply(machine, this.#tables).slice(1)}`
      : machine.stringAt(machine.cell(main, -1));
    api.lua_settop(main, COMPILED_INDEX);
    if (failed) return text;
    return text === "{}" ? scriptErrorReply("ERR No functions registered") : JSON.parse(text);
  }

  /** Returns the script's reply, or the failure of its host if the interpreter is still usable. */
  run(run: Run, deadlineMs: number): string | HostFailure {
    const { script, called, keys, args, protocol, host } = run;
    const machine = this.#machine;
    const redis = this.#redis;
    const { api, main } = machine;
    machine.begin(deadlineMs, this.#memoryBytes, this.#extend);
    const key = called ? this.#keyOfLibrary(script.sha, called.source) : this.#keyOf(script);
    if (typeof key === "string") return key;

    api.lua_enablereadonlytable(main, GLOBALS, 0);
    // A function must not see the last script's KEYS and ARGV, which may be another token's.
    this.#setGlobalArray(this.#names.keys, called ? undefined : keys);
    this.#setGlobalArray(this.#names.args, called ? undefined : args);
    api.lua_enablereadonlytable(main, GLOBALS, 1);
    redis.host = host;
    redis.protocol = 2;
    redis.failure = undefined;
    this.#random.reset(run.seed);

    if (called) api.lua_pushvalue(main, LOADER_INDEX);
    api.lua_rawgeti(main, COMPILED_INDEX, key);
    if (called) {
      api.lua_pushnumber(main, this.resets);
      api.lua_pushnumber(main, called.resets ? 1 : 0);
      machine.pushString(main, called.owner);
      machine.pushString(main, called.name.toLowerCase());
      machine.pushStrings(main, keys);
      machine.pushStrings(main, args);
    }
    const count = machine.count(main) - COMPILED_INDEX - 1;
    const failed = api.lua_pcall(main, count, HANDLER_INDEX) !== 0;
    // Keeps the first result, or adds nil.
    api.lua_settop(main, COMPILED_INDEX + 1);
    const reply = failed
      ? failureReply(machine, this.#tables, called?.name ?? script.sha)
      : this.#encoder.encode(machine.cell(main, -1), protocol, redis.protocol);
    api.lua_settop(main, COMPILED_INDEX);
    redis.host = undefined;
    this.#restoreJsonSettings();
    if (called) this.#reportChange(script.sha, called);
    return redis.failure ?? reply;
  }

  #reportChange(sha: string, called: FunctionCall): void {
    const variables = this.#compiled.get(`library ${sha}`)?.variables;
    if (this.#created) variables?.set(called.owner, this.#created);
    this.#created = undefined;
    if (variables?.get(called.owner)?.hasChanged) called.changed?.();
  }

  readonly #extend = (lateMs: number) => this.#redis.host?.extend?.(lateMs) ?? 0;

  /** Returns the key of the compiled script, or an error reply. */
  #keyOf({ sha, source }: Script): number | string {
    const known = this.#compiled.get(sha);
    if (known !== undefined) return known.key;
    const shebang = shebangOf(source);
    return shebang !== undefined && "error" in shebang ? shebang.error : this.#add(sha, source);
  }

  #keyOfLibrary(sha: string, source: () => string): number | string {
    // The prefix keeps EVAL from finding the library, even with the same source.
    const id = `library ${sha}`;
    return this.#compiled.get(id)?.key ?? this.#add(id, source(), true);
  }

  #add(sha: string, source: string, isLibrary = false): number | string {
    const machine = this.#machine;
    const { api, main } = machine;
    this.#makeRoom(source.length);
    // The shebang's line break stays, so that line numbers are right.
    const code = source.startsWith("#!") ? source.slice(source.indexOf("\n")) : source;
    if (!this.#load(code, isLibrary ? this.#names.library : this.#names.chunk)) {
      const message = machine.stringAt(machine.cell(main, -1));
      api.lua_settop(main, COMPILED_INDEX);
      const what = isLibrary ? "function" : "script (new function)";
      return scriptErrorReply(`ERR Error compiling ${what}: ${message}`);
    }
    if (isLibrary) {
      // This is `lua_setfenv`. The table stays on the stack, so the collector needs no write
      // barrier.
      const globals = machine.int(machine.cell(main, LIBRARY_GLOBALS_INDEX));
      machine.setInt(machine.int(machine.cell(main, -1)) + CLOSURE.globals, globals);
    }
    // Keys are reused in a cycle. The oldest script is evicted first, so the next key is free.
    const key = (this.#nextKey++ % MAX_COMPILED_SCRIPTS) + 1;
    api.lua_rawseti(main, COMPILED_INDEX, key);
    this.#compiled.set(sha, {
      key,
      bytes: source.length,
      variables: isLibrary ? new Map() : undefined,
    });
    this.#compiledBytes += source.length;
    return key;
  }

  #makeRoom(bytes: number): void {
    const { api, main } = this.#machine;
    for (const [sha, oldest] of this.#compiled) {
      const fits = this.#compiledBytes + bytes <= MAX_COMPILED_SOURCE_BYTES;
      if (fits && this.#compiled.size < MAX_COMPILED_SCRIPTS) return;
      api.lua_pushnil(main);
      api.lua_rawseti(main, COMPILED_INDEX, oldest.key);
      this.#compiled.delete(sha);
      this.#compiledBytes -= oldest.bytes;
    }
  }

  /** Pushes the compiled source and returns true, or pushes the error message. */
  #load(source: string, name = this.#names.chunk): boolean {
    const { api, main } = this.#machine;
    const address = this.#machine.allocate(source);
    const status = api.luaL_loadbuffer(main, address, source.length, name);
    api.free_mem(address);
    return status === 0;
  }

  #setGlobalArray(name: number, values: readonly string[] | undefined): void {
    const machine = this.#machine;
    const { api, main } = machine;
    if (values === undefined) api.lua_pushnil(main);
    else machine.pushStrings(main, values);
    api.lua_setfield(main, GLOBALS, name);
  }

  /** Replaces the parts of the package's environment that differ from Redis. */
  #installLibraries(): void {
    const machine = this.#machine;
    const { api, main } = machine;
    const replace = (table: string, functions: Record<string, HostFunction>): void => {
      this.#load(`return ${table}`);
      api.lua_pcall(main, 0, 0);
      api.lua_enablereadonlytable(main, -1, 0);
      for (const [name, f] of Object.entries(functions)) {
        machine.pushFunction(main, f);
        machine.setField(main, name);
      }
      api.lua_enablereadonlytable(main, -1, 1);
      api.lua_settop(main, HANDLER_INDEX);
    };
    replace("_G", {
      pcall: (thread) => protectedCall(machine, this.#tables, thread),
      tonumber: (thread) => toNumber(machine, thread),
    });
    replace("string", { rep: (thread) => repeat(machine, thread) });
    replace("struct", structLibrary(machine));
    replace("getmetatable(_G)", { __index: (thread) => missingGlobal(machine, thread) });
    replace("math", {
      ...transcendentalFunctions(machine),
      random: (thread) => this.#random.next(thread),
      randomseed: (thread) => this.#random.seed(thread),
    });
    api.lua_pushvalue(main, GLOBALS);
    api.lua_enablereadonlytable(main, GLOBALS, 0);
    this.#redis.push(REDIS_VERSION);
    api.lua_enablereadonlytable(main, -1, 1);
    machine.setField(main, "redis");
    this.#load("server = redis");
    api.lua_pcall(main, 0, 0);
    api.lua_createtable(main, 0, 0);
    machine.setField(main, "os");
    replace("os", { clock: (thread) => clock(machine, thread) });
    api.lua_enablereadonlytable(main, GLOBALS, 1);
    api.lua_settop(main, HANDLER_INDEX);
  }

  /**
   * Undoes a script's changes of cjson's settings, which are in C and so can't be made read-only.
   */
  #restoreJsonSettings(): void {
    const machine = this.#machine;
    const defaults = this.#jsonDefaults;
    const settings = this.#jsonConfig + JSON_SETTINGS.start;
    // Restore `keep_buffer` by calling cjson, not by writing memory, because turning it on also
    // allocates the buffer.
    if (machine.int(this.#jsonConfig + JSON_SETTINGS.keepBuffer) === 0) {
      this.#load("cjson.encode_keep_buffer(true)");
      machine.api.lua_pcall(machine.main, 0, 0);
    }
    for (let i = 0; i < defaults.length; i++)
      machine.setInt(settings + 4 * i, defaults[i] as number);
  }
}
