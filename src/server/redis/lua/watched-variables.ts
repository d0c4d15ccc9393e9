/**
 * Finds out whether a library's functions have changed any of its variables. It records the memory
 * words that the functions can reach at the start, and compares them later. That is enough because
 * Lua never moves an object.
 */
import { CLOSURE, NODE, OBJECT, STRING, TABLE, TYPE, UPVALUE, VALUE } from "./abi.ts";
import type { Machine } from "./machine.ts";

/** The most words to watch. More would slow every call, so a larger library counts as changed. */
const WORDS_MAX = 8_192;
/**
 * The fields of a table that are watched. A metatable's contents are not, because a library's code
 * has no way to set a metatable while it loads.
 */
const TABLE_FIELDS = [TABLE.metatable, TABLE.array, TABLE.arraySize, TABLE.nodes];

export class WatchedVariables {
  readonly #machine: Machine;
  readonly #addresses: number[] = [];
  readonly #words: readonly number[];
  #hasChanged = false;

  /** `root` is the cell of a table with the functions. */
  constructor(machine: Machine, root: number) {
    this.#machine = machine;
    const objects = new Set([machine.int(root)]);
    for (const object of objects) {
      for (const cell of this.#cellsOf(object)) {
        this.#hasChanged ||= this.#addresses.length > WORDS_MAX;
        if (this.#hasChanged) break;
        const type = machine.typeAt(cell);
        this.#addresses.push(cell + VALUE.type, cell);
        if (type === TYPE.number) this.#addresses.push(cell + 4);
        if (type >= TYPE.string) objects.add(machine.int(cell));
      }
    }
    this.#words = this.#addresses.map((address) => machine.int(address));
  }

  /**
   * Whether a variable has changed. Once true, it stays true, because the functions may then reach
   * objects that are not watched.
   */
  get hasChanged(): boolean {
    this.#hasChanged ||= !this.#machine.holds(this.#addresses, this.#words);
    return this.#hasChanged;
  }

  /**
   * Yields the cells of an object's values, and adds the object's own fields to the watched words.
   */
  *#cellsOf(object: number): Generator<number> {
    const machine = this.#machine;
    const type = machine.byte(object + OBJECT.type);
    if (type === TYPE.string) {
      // Watch the hash, because another string could later get the same address.
      this.#addresses.push(object + STRING.hash);
    } else if (type === TYPE.table) {
      for (const field of TABLE_FIELDS) this.#addresses.push(object + field);
      const array = machine.int(object + TABLE.array);
      const size = machine.int(object + TABLE.arraySize);
      const nodes = machine.int(object + TABLE.nodes);
      for (let at = 0; at < size; at++) yield array + at * VALUE.size;
      for (let at = 0; at < 1 << machine.byte(object + TABLE.log2Nodes); at++) {
        const node = nodes + at * NODE.size;
        yield node;
        if (machine.typeAt(node) !== TYPE.nil) yield node + NODE.key;
      }
    } else if (type === TYPE.function) {
      for (let at = 0; at < machine.byte(object + CLOSURE.upvalueCount); at++) {
        yield machine.byte(object + CLOSURE.isC)
          ? object + CLOSURE.upvalues + at * VALUE.size
          : machine.int(machine.int(object + CLOSURE.luaUpvalues + 4 * at) + UPVALUE.cell);
      }
    } else this.#hasChanged = true;
  }
}
