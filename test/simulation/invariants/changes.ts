/**
 * Most steps of a node store nothing. Decoding its values again after each of them would take more
 * time than the node itself.
 */
import type { Group } from "#core/replication/group.ts";

export class Changes {
  readonly #states = new WeakMap<Group, readonly unknown[]>();

  /**
   * Whether the values that this group held and showed at the previous call are still the same.
   * That says nothing about tombstones, or about keys that were hidden or refused.
   */
  keepsValues(group: Group): boolean {
    const { leader, replica } = group;
    const { view, holding } = group.follower.core;
    // A new value raises `stored`. Without one, a removal lowers `keys` or `members`.
    const { stored, keys, collections } = replica;
    const { members } = collections;
    const state = [
      leader,
      holding.epoch,
      view.shown,
      view.shownUpTo,
      replica,
      stored,
      keys,
      members,
    ];
    const previous = this.#states.get(group);
    if (previous?.every((part, at) => part === state[at])) return true;
    this.#states.set(group, state);
    return false;
  }
}
