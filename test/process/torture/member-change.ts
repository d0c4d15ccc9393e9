/** Plays the operator who removes a member, empties its directory and adds it as a new member. */
import type { MemberList } from "#core/contracts/api/members.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import type { Member, Members } from "./members.ts";
import type { Operator } from "./operator.ts";

/** Longer than a node waits for a removal. */
const REQUEST_MS_MAX = 15_000;
const CHANGE_MS_MAX = 40_000;
/** How long a group may be without a leader before one is promoted. */
const LEADERLESS_MS_MAX = 3_000;

export class MemberChange {
  readonly #members: Members;
  readonly #member: Member;
  readonly #operator: Operator;
  #removed = false;
  #interrupted: Promise<unknown> = Promise.resolve();

  constructor(members: Members, member: Member, operator: Operator) {
    this.#members = members;
    this.#member = member;
    this.#operator = operator;
  }

  /** Requests the next change without waiting for the result. */
  async request(): Promise<void> {
    const leader = await this.#members.leader();
    this.#interrupted = leader ? this.#send(leader).catch(() => {}) : Promise.resolve();
  }

  /** Completes the removal, and restarts the node without its data. */
  async remove(): Promise<void> {
    await this.#repeat("removed");
    this.#removed = true;
    await this.#member.kill();
    this.#member.loseDisk();
    this.#member.start();
    await waitUntil(() => this.#member.status(), { what: `${this.#member.id} to listen` });
  }

  /** Resolves when the node is a voter again. */
  add(): Promise<void> {
    return this.#repeat("added");
  }

  /** Restarts killed nodes and repeats the request until the change is complete. */
  async #repeat(result: string): Promise<void> {
    const members = this.#members;
    members.start();
    await this.#interrupted;
    let ledAtMs = performance.now();
    const isComplete = async () => {
      members.start();
      const leader = await members.leader();
      if (leader === undefined) {
        if (performance.now() - ledAtMs > LEADERLESS_MS_MAX) await this.#operator.promote();
        throw new Error("there is no leader");
      }
      ledAtMs = performance.now();
      return (await this.#send(leader)).changing === null;
    };
    const what = `${this.#member.id} to be ${result}`;
    await waitUntil(isComplete, { what, timeoutMs: CHANGE_MS_MAX });
  }

  async #send(leader: Member): Promise<MemberList> {
    const { url: address } = this.#member;
    const path = `/members/${encodeURIComponent(address)}`;
    const answer = await (this.#removed
      ? leader.ask("POST", "/members", { address }, REQUEST_MS_MAX)
      : leader.ask("DELETE", path, undefined, REQUEST_MS_MAX));
    if (!answer.ok) throw new Error(await answer.text());
    return (await answer.json()) as MemberList;
  }
}
