/** Sets: members have a name and an empty value. */

import type { View } from "../view.ts";
import { Collection } from "./collection.ts";

export class MemberSet extends Collection {
  constructor(view: View, key: string) {
    super(view, key, "set");
  }

  has(name: string): boolean {
    return this.get(name) !== undefined;
  }

  /** Returns true if the member is new. Otherwise it writes nothing. */
  add(name: string): boolean {
    return !this.has(name) && this.set(name, "");
  }

  names(): string[] {
    return this.slice().map(({ name }) => name);
  }
}

export function union(sets: readonly MemberSet[]): string[] {
  return [...new Set(sets.flatMap((set) => set.names()))];
}

/** Returns up to `limit` common members. The cost follows the smallest set. */
export function intersection(sets: readonly MemberSet[], limit = Infinity): string[] {
  const [smallest, ...others] = sets.toSorted((one, other) => one.size - other.size);
  const names: string[] = [];
  for (let rank = 0; smallest && rank < smallest.length && names.length < limit; rank++) {
    const { name } = smallest.at(rank);
    if (others.every((set) => set.has(name))) names.push(name);
  }
  return names;
}

export function difference([first, ...others]: readonly MemberSet[]): string[] {
  return first?.names().filter((name) => !others.some((set) => set.has(name))) ?? [];
}
