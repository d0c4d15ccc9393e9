/** Reads Lua tables straight from memory. No Lua code runs, so no table changes meanwhile. */
import { NO_NODES, NODE, SCRATCH, TABLE, TYPE, VALUE } from "./abi.ts";
import type { Machine } from "./machine.ts";

/** The fields that give a table a meaning in a reply or an error. */
const FIELDS = [
  "err",
  "ok",
  "double",
  "big_number",
  "verbatim_string",
  "format",
  "string",
  "map",
  "set",
  "source",
  "line",
] as const;

type Field = (typeof FIELDS)[number];

/**
 * Finds values in Lua tables. The methods take a table as its address in Lua's memory, and return a
 * value as the address of the cell that holds it.
 */
export class LuaTables {
  readonly #machine: Machine;
  readonly #names = {} as Record<Field, number>;

  /**
   * Leaves a table on the main thread's stack, which keeps the field names from being collected.
   */
  constructor(machine: Machine) {
    const { api, main } = machine;
    this.#machine = machine;
    api.lua_createtable(main, FIELDS.length, 0);
    for (const [i, name] of FIELDS.entries()) {
      machine.pushString(main, name);
      this.#names[name] = machine.int(machine.cell(main, -1));
      api.lua_rawseti(main, -2, i + 1);
    }
  }

  /** Whether the table can have keys other than 1 to n. */
  hasFields(table: number): boolean {
    return this.#machine.int(table + TABLE.nodes) !== NO_NODES;
  }

  /** Returns a field's value if it has this type, and otherwise 0. */
  field(table: number, name: Field, type: number): number {
    const cell = this.#machine.api.luaH_getstr(table, this.#names[name]);
    return this.#machine.typeAt(cell) === type ? cell : 0;
  }

  /** Returns `table[index]`, which may be nil. */
  element(table: number, index: number): number {
    const machine = this.#machine;
    if (index <= machine.int(table + TABLE.arraySize)) {
      return machine.int(table + TABLE.array) + (index - 1) * VALUE.size;
    }
    return machine.api.luaH_get(table, this.#number(index));
  }

  /** Visits all pairs in the order of `next`. A key is valid until another method is called. */
  forEach(table: number, visit: (key: number, value: number) => void): void {
    const machine = this.#machine;
    for (let index = 1; index <= machine.int(table + TABLE.arraySize); index++) {
      const value = this.element(table, index);
      if (machine.typeAt(value) !== TYPE.nil) visit(this.#number(index), value);
    }
    const nodes = machine.int(table + TABLE.nodes);
    const end = nodes + (NODE.size << machine.byte(table + TABLE.log2Nodes));
    for (let node = nodes; node < end; node += NODE.size) {
      if (machine.typeAt(node) !== TYPE.nil) visit(node + NODE.key, node);
    }
  }

  #number(value: number): number {
    this.#machine.setDouble(SCRATCH, value);
    this.#machine.setInt(SCRATCH + VALUE.type, TYPE.number);
    return SCRATCH;
  }
}
