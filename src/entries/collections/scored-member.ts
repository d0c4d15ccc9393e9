/** A member of a sorted set. Its value is the score in a form that sorts like the number. */
import type { CollectionMember } from "./member-entry.ts";
import { fromSortable, toSortable } from "./sortable.ts";

export interface Scored {
  /** A byte string. */
  readonly member: string;
  /** It may be infinite, but is never NaN. */
  readonly score: number;
}

export function toScored({ name, value }: CollectionMember): Scored {
  return { member: name, score: fromSortable(value) };
}

export function fromScored({ member, score }: Scored): CollectionMember {
  return { name: member, value: toSortable(score) };
}
