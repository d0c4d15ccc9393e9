import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { FUEL, metering, OUT_OF_FUEL, OUT_OF_STACK } from "#server/redis/lua/metering.ts";
import { rewrite } from "#server/redis/lua/rewrite.ts";
import { wasmUrl } from "#server/redis/lua/wasm-file.ts";
import { joinModuleBytes, moduleOf, OP, SECTION, sized } from "#server/redis/lua/wasm-format.ts";

const STACK_LIMIT = 1000;
const metered = metering({
  interrupt: 0,
  stackPointer: 0,
  fuel: 1,
  temporary: 2,
  stackLimit: STACK_LIMIT,
});

const ARGUMENT = [0x20, 0];
const DECREMENT = [...ARGUMENT, OP.const, 1, OP.subtract, 0x22, 0];

/** Runs metered code as the function `(argument: i32) => void`, and returns its interrupts. */
function interruptsOf(code: number[], argument: number): number[] {
  const global = [OP.i32, 1, OP.const, 0, OP.end];
  const name = [1, "f".charCodeAt(0)];
  const module = moduleOf([
    [SECTION.type, [1, 0x60, 1, OP.i32, 0]],
    [SECTION.import, [1, ...name, ...name, 0, 0]],
    [3, [1, 0]],
    [SECTION.memory, [1, 0, 32]],
    [SECTION.global, [3, ...global, ...global, ...global]],
    [SECTION.export, [1, ...name, 0, 1]],
    [SECTION.code, joinModuleBytes([[1], sized(metered(Uint8Array.from([0, ...code, OP.end])))])],
  ]);
  const reasons: number[] = [];
  const imports = { f: { f: (reason: number) => reasons.push(reason) } };
  const { f } = new WebAssembly.Instance(new WebAssembly.Module(module), imports).exports;
  (f as (argument: number) => void)(argument);
  // The fuel starts at zero, so the first interrupt is on entry.
  expect(reasons.shift()).toBe(OUT_OF_FUEL);
  return reasons;
}

describe("metered code calls the host", () => {
  test("in a loop", () => {
    const loop = [OP.loop, OP.noResult, ...DECREMENT, 0x0d, 0, OP.end];
    expect(interruptsOf(loop, FUEL - 1)).toEqual([]);
    expect(interruptsOf(loop, 2.5 * FUEL)).toEqual([OUT_OF_FUEL, OUT_OF_FUEL]);
  });

  test("in recursion without a loop", () => {
    const call = [...ARGUMENT, OP.call, 1];
    const twice = [...DECREMENT, OP.if, OP.noResult, ...call, ...call, OP.end];
    expect(interruptsOf(twice, 16)).toHaveLength(Math.floor(2 ** 16 / FUEL));
  });

  test("after copying much memory", () => {
    const copy = [OP.const, 0, OP.const, 0, ...ARGUMENT, OP.extended, 10, 0, 0];
    const thenLoop = [...copy, OP.loop, OP.noResult, OP.end];
    expect(interruptsOf(thenLoop, 100)).toEqual([]);
    expect(interruptsOf(thenLoop, 100 * FUEL)).toEqual([OUT_OF_FUEL]);
  });

  test("when the stack pointer passes its limit", () => {
    const move = [...ARGUMENT, OP.globalSet, 0];
    expect(interruptsOf(move, STACK_LIMIT)).toEqual([]);
    expect(interruptsOf(move, STACK_LIMIT - 1)).toEqual([OUT_OF_STACK]);
  });
});

test("an unknown instruction is refused", () => {
  expect(() => metered(Uint8Array.from([0, 0xfd, 0, OP.end]))).toThrow("opcode 253");
});

test("another build of the package is refused", () => {
  const other = Buffer.concat([readFileSync(wasmUrl()), Buffer.from([0, 1, 0])]);
  expect(() => rewrite(other)).toThrow("src/server/redis/lua/abi.ts");
});
