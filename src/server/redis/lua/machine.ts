/**
 * One instance of the WebAssembly module: its imports, its memory and its budgets. An exception
 * that passes through the module leaves Lua inconsistent, so the instance must then be dropped.
 */

import { type TextBytes, textBytesIn } from "#base/encoding/utf8.ts";
import { madeProgress } from "#base/work/progress.ts";
import {
  type Api,
  GC,
  HEAP_END,
  INTERRUPT,
  MAIN_STATE,
  PAGE_BYTES,
  SCRATCH,
  SCRATCH_BYTES,
  STACK_TOP,
  STATE,
  STRING,
  TABLE,
  TYPE,
  VALUE,
} from "./abi.ts";
import type { Conversions } from "./conversions.ts";
import { OUT_OF_STACK } from "./metering.ts";
import { adapter } from "./rewrite.ts";
import { BudgetExceeded } from "./run.ts";
import { runningMs } from "./running-time.ts";
import { luaModule } from "./wasm-file.ts";

/** A function that Lua can call. It takes the calling thread and returns the number of results. */
export type HostFunction = (thread: number) => number;

/** Emscripten implements `longjmp`, and thus Lua's errors, by throwing through the module. */
const LONG_JUMP = new Error("longjmp");

/** The memory stays below 2 GiB, because pointers are read as signed 32-bit integers. */
const ADDRESS_SPACE = 2 ** 31 - PAGE_BYTES;

/** The heap may grow to this percentage of the live data before garbage is collected. */
const GC_PAUSE = 200;
const GC_PAUSE_NEAR_LIMIT = 115;

/** Up to this length, a loop copies a string faster than a native call. */
const SHORT_STRING = 24;

const RECENT = { strings: 2_048, lengthMax: 128 };

/** Copying a string longer than this also checks the deadline, which costs little in comparison. */
const LONG_STRING = 1024;

let modules: { readonly lua: WebAssembly.Module; readonly adapter: WebAssembly.Module } | undefined;

function compiledModules() {
  modules ??= {
    lua: new WebAssembly.Module(luaModule()),
    adapter: new WebAssembly.Module(adapter()),
  };
  return modules;
}

/**
 * A late script gets this much extra time, because a pause of the host's virtual machine may be
 * counted as the script's CPU time.
 */
const GRACE_MS = 10;

/** A Lua state with the standard libraries. It can reach nothing but the functions pushed here. */
export class Machine {
  readonly api: Api & Conversions;
  readonly main: number;
  /** Views of the memory. They are replaced when it grows, so never keep one across a call. */
  #bytes!: TextBytes;
  #words!: Int32Array;
  #doubles!: Float64Array;
  readonly #global: number;
  /**
   * A cache of short strings, by their Lua address. Commands and fields repeat, and each new copy
   * would have to be hashed again.
   */
  readonly #recent = new Array<string>(RECENT.strings).fill("");
  readonly #recentAddresses = new Int32Array(RECENT.strings);
  #deadlineMs = Number.POSITIVE_INFINITY;
  /** Called when the script is late. Returns the total time allowed beyond its deadline. */
  #extend: ((lateMs: number) => number) | undefined;
  #extendedMs = 0;
  #isLate = false;
  #memoryBytes = ADDRESS_SPACE;
  #heapLimit = ADDRESS_SPACE;
  #protectedCalls = 0;

  constructor() {
    const { lua } = compiledModules();
    const { exports } = new WebAssembly.Instance(lua, this.#imports(lua));
    const api = exports as unknown as Api & Conversions;
    this.api = api;
    this.#viewMemory();
    // The original stack of 64 KiB is too small for the nesting that Lua and cjson allow.
    api._emscripten_stack_restore(STACK_TOP);
    this.setInt(HEAP_END, STACK_TOP);
    api.__wasm_call_ctors();
    api.set_compat(0); // Neither `print` nor `os`.
    api.init();
    this.main = this.int(MAIN_STATE);
    this.#global = this.int(this.main + STATE.global);
    // Turn off the package's instruction limit, which metering replaces.
    this.#bytes[this.main + STATE.hookMask] = 0;
  }

  /** The size of the memory, which never shrinks. */
  get sizeBytes(): number {
    return this.#bytes.length;
  }

  /** Whether the running script is inside a `pcall`, a coroutine or the like. */
  get scriptCanCatch(): boolean {
    return this.#protectedCalls > 1;
  }

  /**
   * Starts a script's time and memory budgets, and resets the garbage collector's settings, which
   * an earlier script may have changed.
   */
  begin(deadlineMs: number, memoryBytes: number, extend?: (lateMs: number) => number): void {
    const global = this.#global;
    const usedBytes = this.int(global + GC.totalBytes);
    this.#deadlineMs = deadlineMs;
    this.#extend = extend;
    this.#extendedMs = 0;
    this.#isLate = false;
    this.#memoryBytes = memoryBytes;
    // The data that earlier scripts left counts twice: it is in the heap already, and it delays the
    // next collection by up to its own size.
    this.#heapLimit = this.int(HEAP_END) + usedBytes + memoryBytes;
    this.setInt(global + GC.pause, GC_PAUSE);
    // Collect in one step. Incremental steps fall behind a script that allocates large strings.
    this.setInt(global + GC.step, 0);
    const liveBytes = this.int(global + GC.liveBytes);
    this.setInt(global + GC.threshold, (liveBytes * GC_PAUSE) / 100);
  }

  /** Throws if the script's time is up. */
  checkDeadline(): void {
    // Report progress, so that the event loop does not count as stuck. That is safe because a
    // script always ends. Report many steps at once, because these calls may be far apart.
    madeProgress(16);
    const nowMs = runningMs();
    const overMs = nowMs - this.#deadlineMs;
    if (overMs < this.#extendedMs) return;
    this.#extendedMs = this.#extend?.(overMs - this.#extendedMs) ?? 0;
    if (overMs < this.#extendedMs) return;
    if (this.#isLate) throw new BudgetExceeded("time");
    this.#isLate = true;
    this.#deadlineMs = nowMs + GRACE_MS - this.#extendedMs;
  }

  /** Throws if something that is built outside the module's memory would exceed the budget. */
  checkSize(bytes: number): void {
    if (bytes > this.#memoryBytes) throw new BudgetExceeded("memory");
  }

  int(address: number): number {
    return this.#words[address >> 2] as number;
  }

  /**
   * Whether the `int` at each of these addresses equals the item of `values` with the same index.
   */
  holds(addresses: readonly number[], values: readonly number[]): boolean {
    const words = this.#words;
    for (let at = 0; at < addresses.length; at++) {
      if (words[(addresses[at] as number) >> 2] !== values[at]) return false;
    }
    return true;
  }

  setInt(address: number, value: number): void {
    this.#words[address >> 2] = value;
  }

  byte(address: number): number {
    return this.#bytes[address] as number;
  }

  double(address: number): number {
    return this.#doubles[address >> 3] as number;
  }

  setDouble(address: number, value: number): void {
    this.#doubles[address >> 3] = value;
  }

  /** The address of the value at a stack index: 1 is the first argument, and -1 the top. */
  cell(thread: number, index: number): number {
    return index > 0
      ? this.int(thread + STATE.base) + (index - 1) * VALUE.size
      : this.int(thread + STATE.top) + index * VALUE.size;
  }

  /** The number of values on the stack. */
  count(thread: number): number {
    return (this.int(thread + STATE.top) - this.int(thread + STATE.base)) / VALUE.size;
  }

  typeAt(cell: number): number {
    return this.int(cell + VALUE.type);
  }

  stringAt(cell: number): string {
    const string = this.int(cell);
    const index = (string >> 4) & (RECENT.strings - 1);
    // Lua may have reused the address for a new string, which then lacks the `isCopied` flag.
    if (this.#recentAddresses[index] !== string || this.#bytes[string + STRING.isCopied] === 0) {
      const text = this.text(string + STRING.bytes, this.int(string + STRING.length));
      if (text.length > RECENT.lengthMax) return text;
      this.#recent[index] = text;
      this.#recentAddresses[index] = string;
      this.#bytes[string + STRING.isCopied] = 1;
    }
    return this.#recent[index] as string;
  }

  /** Copies an argument that must be a string or a number. */
  stringArgument(thread: number, index: number): string {
    this.api.luaL_checklstring(thread, index, 0);
    return this.stringAt(this.cell(thread, index));
  }

  text(address: number, length: number): string {
    // Check the deadline here, because work on the copy runs in JavaScript, which is not metered.
    if (length > LONG_STRING) this.checkDeadline();
    return this.#bytes.latin1Slice(address, address + length);
  }

  /** Copies a string that ends with a zero byte. */
  cString(address: number): string {
    return this.text(address, this.#bytes.indexOf(0, address) - address);
  }

  write(address: number, text: string): void {
    this.#bytes.latin1Write(text, address, text.length);
  }

  copyValue(from: number, to: number): void {
    this.#bytes.copyWithin(to, from, from + VALUE.size);
  }

  /** Copies text to the heap, where it stays until `free_mem`, and adds a zero byte. */
  allocate(text: string): number {
    const address = this.api.alloc(text.length + 1);
    if (address === 0) throw new BudgetExceeded("memory");
    this.write(address, text);
    this.#bytes[address + text.length] = 0;
    return address;
  }

  /** Pushes `text.slice(start, end)`. */
  pushString(thread: number, text: string, start = 0, end = text.length): void {
    const address = this.#stage(text, start, end);
    this.api.lua_pushlstring(thread, address, end - start);
    if (address !== SCRATCH) this.api.free_mem(address);
  }

  /**
   * Pushes an array. The collector does not run while it is filled, so no write barrier is needed.
   */
  pushStrings(thread: number, texts: readonly string[]): void {
    this.api.lua_createtable(thread, texts.length, 0);
    let cell = this.int(this.int(this.cell(thread, -1)) + TABLE.array);
    for (const text of texts) {
      const address = this.#stage(text, 0, text.length);
      this.setInt(cell, this.api.luaS_newlstr(thread, address, text.length));
      this.setInt(cell + VALUE.type, TYPE.string);
      if (address !== SCRATCH) this.api.free_mem(address);
      cell += VALUE.size;
    }
  }

  /** Copies text to the scratch space, or else to the heap, where the caller must free it. */
  #stage(text: string, start: number, end: number): number {
    const length = end - start;
    if (length > SCRATCH_BYTES) return this.allocate(text.slice(start, end));
    const bytes = this.#bytes;
    if (length > SHORT_STRING) bytes.latin1Write(text.slice(start, end), SCRATCH, length);
    else for (let i = 0; i < length; i++) bytes[SCRATCH + i] = text.charCodeAt(start + i);
    return SCRATCH;
  }

  pushFunction(thread: number, f: HostFunction): void {
    const table = this.api.__indirect_function_table;
    const pointer = table.grow(1);
    table.set(pointer, new WebAssembly.Instance(compiledModules().adapter, { a: { f } }).exports.f);
    this.api.lua_pushcclosure(thread, pointer, 0);
  }

  /** Pops a value, and stores it under `name` in the table that is then on top. */
  setField(thread: number, name: string): void {
    this.pushString(thread, name);
    this.api.lua_insert(thread, -2);
    this.api.lua_rawset(thread, -3);
  }

  /** Raises a Lua error that names the caller's line, like `luaL_error`. It never returns. */
  raise(thread: number, message: string): number {
    this.api.luaL_where(thread, 1);
    this.pushString(thread, this.stringAt(this.cell(thread, -1)) + message);
    return this.api.lua_error(thread);
  }

  /** Raises Lua's "bad argument" error. It never returns. */
  raiseArgument(thread: number, index: number, message: string): number {
    this.pushString(thread, message);
    return this.api.luaL_argerror(thread, index, this.api.lua_tolstring(thread, -1, 0));
  }

  #imports(module: WebAssembly.Module) {
    const functions: Record<string, (...args: number[]) => unknown> = {};
    for (const { name } of WebAssembly.Module.imports(module)) {
      // By default, an import throws. That covers files, the clock and `abort`.
      functions[name] = () => {
        throw new WebAssembly.RuntimeError(`Lua called ${name}`);
      };
    }
    const pointed: ((first: number, second: number) => void)[] = [];
    Object.assign(functions, {
      [INTERRUPT.name]: (reason: number) => {
        if (reason === OUT_OF_STACK) throw new BudgetExceeded("memory");
        this.checkDeadline();
      },
      emscripten_resize_heap: (bytes: number) => this.#grow(bytes >>> 0),
      // `init` asks for additional fields of the `redis` table. There are none.
      host_redis_props: (result: number) => this.setInt(result, 0),
      _emscripten_throw_longjmp: () => {
        throw LONG_JUMP;
      },
      // Every protected call passes through here. Only Lua's own errors are caught.
      invoke_vii: (pointer: number, first: number, second: number) => {
        const { api } = this;
        const stack = api.emscripten_stack_get_current();
        this.#protectedCalls++;
        try {
          pointed[pointer] ??= api.__indirect_function_table.get(pointer);
          pointed[pointer]?.(first, second);
        } catch (error) {
          if (error !== LONG_JUMP) throw error;
          api._emscripten_stack_restore(stack);
          api.setThrew(1, 0);
        }
        this.#protectedCalls--;
      },
    });
    return { env: functions, wasi_snapshot_preview1: functions };
  }

  #grow(neededBytes: number): number {
    const limit = Math.min(this.#heapLimit, ADDRESS_SPACE);
    if (neededBytes > limit) throw new BudgetExceeded("memory");
    const bytes = Math.min(Math.max(neededBytes, this.sizeBytes * 1.25), limit);
    this.api.memory.grow(Math.ceil((bytes - this.sizeBytes) / PAGE_BYTES));
    this.#viewMemory();
    // Lua 5.1 cannot collect garbage when an allocation fails, so collect early near the limit.
    if (bytes > limit / 2) {
      this.setInt(this.#global + GC.pause, GC_PAUSE_NEAR_LIMIT);
      this.setInt(this.#global + GC.threshold, 0);
    }
    return 1;
  }

  #viewMemory(): void {
    const { buffer } = this.api.memory;
    this.#bytes = textBytesIn(buffer, buffer.byteLength);
    this.#words = new Int32Array(buffer);
    this.#doubles = new Float64Array(buffer);
  }
}
