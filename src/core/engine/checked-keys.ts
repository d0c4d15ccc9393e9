/**
 * The client keys that the running command may use. They were checked against its token's prefix
 * and its partition, and its request waits for their uncommitted writes. A transaction may hold the
 * commands of several clients, so no command inherits the keys of an earlier one.
 */

import { UncheckedKey } from "../contracts/requests/keys.ts";
import { isInternal } from "../entries/keys/internal-keys.ts";

/** Up to this many keys are searched in order, which is faster than creating a `Set`. */
const SEARCHED_MAX = 8;
const NO_KEYS: readonly string[] = [];

export class CheckedKeys {
  /**
   * If a full collection finds no instance, the runtime forgets the class's shape. From then on,
   * each call of the compiled `reset` falls back to slow code.
   */
  static readonly survivor = new CheckedKeys();
  /** The command's first key, and usually its only one. Empty if the command has no keys. */
  #first = "";
  #declared = NO_KEYS;
  /** The declared keys and the added ones. The set is created only when needed. */
  #all: Set<string> | undefined;

  /** Starts a new command, which has declared these keys. */
  reset(keys: string | readonly string[]): void {
    const isOne = typeof keys === "string";
    this.#first = isOne ? keys : (keys[0] ?? "");
    this.#declared = isOne ? NO_KEYS : keys;
    this.#all = undefined;
  }

  /**
   * Starts a command that has declared no keys. Passing `reset` a constant instead would make the
   * runtime discard the caller's compiled code again and again.
   */
  clear(): void {
    this.#first = "";
    this.#declared = NO_KEYS;
    this.#all = undefined;
  }

  add(key: string): void {
    if (this.#first === "") this.#first = key;
    else this.#set().add(key);
  }

  /** Throws unless the command may use this key. */
  check(key: string): void {
    if (key === this.#first || isInternal(key)) return;
    if (this.#declared.length <= SEARCHED_MAX && this.#declared.includes(key)) return;
    if (!this.#set().has(key)) throw new UncheckedKey();
  }

  #set(): Set<string> {
    this.#all ??= new Set(this.#declared);
    return this.#all;
  }
}
