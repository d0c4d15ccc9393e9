/** Sorted sets: a member's value is its score, and the order is by score, then by name. */

import { countWhile } from "#base/structures/arrays.ts";
import {
  fromSortable,
  type Scored,
  toScored,
  toSortable,
} from "../../entries/collections/sortable.ts";
import { AFTER_ALL } from "../../entries/store/collection-index.ts";
import type { View } from "../view.ts";
import { Collection } from "./collection.ts";
import { MemberSet } from "./sets.ts";

export class SortedSet extends Collection {
  constructor(view: View, key: string) {
    super(view, key, "zset");
  }

  score(member: string): number | undefined {
    const value = this.get(member);
    return value === undefined ? undefined : fromSortable(value);
  }

  /** The score must not be NaN. */
  setScore(member: string, score: number): void {
    this.set(member, toSortable(score));
  }

  rankOf(member: string): number | undefined {
    const value = this.get(member);
    return value === undefined ? undefined : this.rank(value + member);
  }

  /** How many members have a lower score, or with `orEqual`, no higher one. */
  countBelowScore(score: number, orEqual: boolean): number {
    return this.rank(toSortable(score) + (orEqual ? AFTER_ALL : ""));
  }

  /** Like `countBelowScore`, for names. They must be in order, as when all scores are equal. */
  countBelowName(name: string, orEqual: boolean): number {
    return countWhile(this.length, (rank) =>
      orEqual ? this.at(rank).name <= name : this.at(rank).name < name,
    );
  }

  /** Returns the members from rank `start` to below `end`, with their scores. */
  scored(start: number, end: number): Scored[] {
    return this.slice(start, end).map(toScored);
  }
}

/** An input of a union, intersection or difference. The members of a set have the score 1. */
export type Operand = SortedSet | MemberSet;

export function openOperand(view: View, key: string): Operand {
  const isSet = view.live(view.header(key))?.type === "set";
  return isSet ? new MemberSet(view, key) : new SortedSet(view, key);
}

/** How the scores that a member has in several operands become one. */
export interface Weighting {
  /** A factor for each operand. The default is 1. */
  readonly weights: readonly number[];
  readonly aggregate: keyof typeof AGGREGATES;
}

/**
 * Each function adds a weighted score to the total. `score` is NaN if it is the product of infinity
 * and 0.
 */
const AGGREGATES = {
  sum: (total: number, score: number) => zeroIfNaN(total + score),
  // biome-ignore-start lint/complexity/useMathMinMax: as in Redis, a NaN score is skipped.
  min: (total: number, score: number) => (score < total ? score : total),
  max: (total: number, score: number) => (score > total ? score : total),
  // biome-ignore-end lint/complexity/useMathMinMax: see above.
};

/** Returns the union in no particular order, as do the intersection and difference below. */
export function weightedUnion(
  operands: readonly Operand[],
  { weights, aggregate }: Weighting,
): Scored[] {
  const totals = new Map<string, number>();
  for (const { operand, weight } of smallestFirst(operands, weights)) {
    for (const { name, value } of operand.slice()) {
      const total = totals.get(name);
      const score = zeroIfNaN(weight * scoreOf(value));
      totals.set(name, total === undefined ? score : AGGREGATES[aggregate](total, score));
    }
  }
  return Array.from(totals, ([member, score]) => ({ member, score }));
}

/** Returns up to `limit` common members. The cost depends on the smallest operand. */
export function weightedIntersection(
  operands: readonly Operand[],
  { weights, aggregate }: Weighting,
  limit = Infinity,
): Scored[] {
  const [first, ...others] = smallestFirst(operands, weights);
  const common: Scored[] = [];
  for (let rank = 0; first && rank < first.operand.length && common.length < limit; rank++) {
    const { name, value } = first.operand.at(rank);
    let score = zeroIfNaN(first.weight * scoreOf(value));
    const isInAll = others.every(({ operand, weight }) => {
      const found = operand.get(name);
      if (found !== undefined) score = AGGREGATES[aggregate](score, weight * scoreOf(found));
      return found !== undefined;
    });
    if (isInAll) common.push({ member: name, score });
  }
  return common;
}

export function scoredDifference([first, ...others]: readonly Operand[]): Scored[] {
  return (first?.slice() ?? [])
    .filter(({ name }) => others.every((operand) => operand.get(name) === undefined))
    .map(({ name, value }) => ({ member: name, score: scoreOf(value) }));
}

export function compareScored(one: Scored, other: Scored): number {
  if (one.score !== other.score) return one.score < other.score ? -1 : 1;
  return one.member < other.member ? -1 : 1;
}

/** Sorts the operands by size. Redis adds scores in this order, which affects their rounding. */
function smallestFirst(operands: readonly Operand[], weights: readonly number[]) {
  return operands
    .map((operand, at) => ({ operand, weight: weights[at] ?? 1 }))
    .sort((one, other) => one.operand.size - other.operand.size);
}

function scoreOf(value: string): number {
  return value === "" ? 1 : fromSortable(value);
}

function zeroIfNaN(score: number): number {
  return Number.isNaN(score) ? 0 : score;
}
