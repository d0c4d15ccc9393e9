/**
 * Lists: a member's name is its position, a number that says nothing about its index. Pushes count
 * outward in whole steps, an insert takes the midpoint, and a removal leaves a gap.
 */

import type { CollectionType } from "#base/keyspace/collection-types.ts";
import type { CollectionMember, End } from "../../entries/collections/member-entry.ts";
import { fromSortable, toSortable } from "../../entries/collections/sortable.ts";
import type { View } from "../view.ts";
import { Collection } from "./collection.ts";

export class List extends Collection {
  constructor(view: View, key: string, type: CollectionType = "list") {
    super(view, key, type);
  }

  push(end: End, elements: readonly string[]): void {
    const step = end === "first" ? -1 : 1;
    const edge = this.#edge(end, false);
    let position = edge === undefined ? 0 : Math.round(fromSortable(edge.name));
    for (const element of elements) {
      position += step;
      this.addAt(end, toSortable(position), element);
    }
    if (elements.length > 0) this.touch();
  }

  pop(end: End): string | undefined {
    const member = this.#edge(end, true);
    if (member !== undefined) this.delete(member.name, member);
    return member?.value;
  }

  /**
   * Sets elements at their positions. New elements are added in order away from the list's ends, so
   * that they fill whole chunks.
   */
  setAll(members: readonly CollectionMember[]): void {
    const first = this.#edge("first", false)?.name ?? "";
    const values = new Map(members.map(({ name, value }) => [name, value]));
    const names = [...values.keys()].sort();
    const before = names.filter((name) => name < first).reverse();
    for (const name of [...before, ...names.slice(before.length)]) {
      this.set(name, values.get(name) as string);
    }
  }

  /** Yields the ranks of the elements with this value, among `searched` from one end. */
  *ranksOf(value: string, from: End, searched = Number.POSITIVE_INFINITY): Generator<number> {
    const { length } = this;
    const { work } = this.view;
    const steps = Math.min(length, searched);
    const examinedBefore = work.membersExamined;
    try {
      for (let step = 0; step < steps; step++) {
        step = this.#search(value, from, step, steps);
        if (step < steps) yield from === "first" ? step : length - 1 - step;
      }
    } finally {
      work.searched(`${this.id} ${length} ${from} ${value}`, examinedBefore);
    }
  }

  /**
   * Returns the position of the first match in [start, end), or `end` if there is none. Positions
   * count from the side of the list that `from` names. The loop is a separate method because it
   * would run slower inside the generator.
   */
  #search(value: string, from: End, start: number, end: number): number {
    const { length } = this;
    const search = { value, from };
    for (let step = start; step < end;) {
      const passed = this.passed(from === "first" ? step : length - 1 - step, search, end - step);
      if (passed === 0) return step;
      step += passed;
    }
    return end;
  }

  /** Inserts the element so that it has this index. */
  insert(index: number, element: string): void {
    const { length } = this;
    if (index === 0 || index === length) {
      this.push(index === 0 ? "first" : "last", [element]);
      return;
    }
    const [before, after] = [this.#positionAt(index - 1), this.#positionAt(index)];
    if (isRoomy(before, after, 1)) this.set(toSortable((before + after) / 2), element);
    else this.#spread(index, element);
  }

  /**
   * Inserts an element where there is no free position between its neighbors. To make room, it
   * spaces out the elements in a window around the index evenly. The window doubles until each gap
   * could take as many inserts as the window has elements, which amortizes the cost.
   */
  #spread(index: number, element: string): void {
    const { length } = this;
    for (let reach = 2; ; reach *= 2) {
      const [start, end] = [Math.max(0, index - reach), Math.min(length, index + reach)];
      const count = end - start + 1;
      // The ends of the list have unlimited room.
      const low = start > 0 ? this.#positionAt(start - 1) : this.#positionAt(0) - count;
      const high = end < length ? this.#positionAt(end) : this.#positionAt(length - 1) + count;
      if (start > 0 && end < length && !isRoomy(low, high, count ** 2)) continue;
      const members = this.slice(start, end);
      const elements = members.map(({ value }) => value).toSpliced(index - start, 0, element);
      const step = (high - low) / (count + 1);
      const names = elements.map((_, at) => toSortable(low + (at + 1) * step));
      for (const [at, name] of names.entries()) this.set(name, elements[at] as string);
      const kept = new Set(names);
      for (const { name } of members) if (!kept.has(name)) this.delete(name);
      return;
    }
  }

  #edge(end: End, values: boolean): CollectionMember | undefined {
    const known = this.chunks?.edge(end, values);
    if (known !== undefined) return values ? this.held(known) : known;
    const { length } = this;
    return length === 0 ? undefined : this.at(end === "first" ? 0 : length - 1, values);
  }

  #positionAt(index: number): number {
    return fromSortable(this.at(index, false).name);
  }
}

/** Whether this many evenly spaced positions between two others are clearly distinct doubles. */
function isRoomy(low: number, high: number, count: number): boolean {
  const magnitude = Math.max(1, Math.abs(low), Math.abs(high));
  return (high - low) / (count + 1) >= 4 * Number.EPSILON * magnitude;
}
