/**
 * Selects the controller's messages that a story shows. A decision appears when it is first sent,
 * and when it goes to a worker that must act on it: the primary, a learner, or a worker that may
 * delete its replica.
 */
import type { RecordedEvent } from "./events.ts";

export class Decided {
  readonly #told = new Set<string>();
  /** The generation in which the story starts, which all workers already know. */
  #first: number | undefined;

  isRelevant({ to, message }: Extract<RecordedEvent, { kind: "sent" }>): boolean {
    if (message.type !== "decision") {
      return true;
    }
    const { generation, primary, members, learners, earlier } = message.assignment;
    this.#first ??= generation;
    if (generation === this.#first && learners.length === 0) {
      return false;
    }
    const who = `w${to}`;
    const what = JSON.stringify([generation, primary, members, learners]);
    const isFirst = !this.#told.has(what);
    const isIn = [...members, ...learners].some(({ worker }) => worker === who);
    const isConcerned =
      who === primary ||
      learners.some(({ worker }) => worker === who) ||
      (!isIn && earlier.length === 0);
    const isRepeated = this.#told.has(`${who} ${what}`) && isIn;
    this.#told.add(what).add(`${who} ${what}`);
    return isFirst || (isConcerned && !isRepeated);
  }
}
