/** What all rounds on a group share: clients that search for the leader, and the final checks. */
import type { Operation } from "#tools/lab/linearizability/history.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import {
  checkConvergence,
  checkEqual,
  checkHistory,
  checkNodeData,
  type NodeData,
  readAt,
} from "./checks.ts";
import type { FillableDisk } from "./fillable-disk.ts";
import { LeaderSearch } from "./leader-search.ts";
import type { StoredValue } from "./ledger.ts";
import type { Member, Members } from "./members.ts";
import { Operator } from "./operator.ts";
import { type BaseFixture, Round } from "./round.ts";
import type { Tally } from "./tally.ts";

const EQUAL_MS_MAX = 10_000;
const LIST_LIMIT = 1_000;

export interface Fixture extends BaseFixture {
  readonly members: Members;
  /** The member whose disk can be filled, if there is one. */
  readonly fillable: { readonly member: Member; readonly disk: FillableDisk } | undefined;
  readonly tally: Tally;
}

export interface GroupRoundOptions {
  readonly label: string;
  readonly progressMsMax: number;
  /** How soon the group must recover once its faults have ended. */
  readonly recoveryMsMax: number;
}

export abstract class GroupRound extends Round {
  protected readonly fixture: Fixture;
  protected readonly operator: Operator;
  /** The node that must be leader at the end, if that is known. */
  protected expected: Member | undefined;
  readonly #recoveryMsMax: number;
  /** The leader when the group had recovered. */
  #leader: Member | undefined;

  constructor(fixture: Fixture, options: GroupRoundOptions) {
    const { members, random, tally } = fixture;
    const { urls, logs } = members;
    super(fixture, { ...options, route: new LeaderSearch(urls, random), urls, logs });
    this.fixture = fixture;
    this.operator = new Operator(members, random, tally);
    this.#recoveryMsMax = options.recoveryMsMax;
  }

  protected leader(): Promise<Member> {
    const options = { what: "a leader", timeoutMs: this.#recoveryMsMax };
    return waitUntil(() => this.fixture.members.leader(), options);
  }

  /** `repair` runs before each look at the group, and throws while it has more to do. */
  protected async recover(repair = async () => {}): Promise<void> {
    const { members } = this.fixture;
    const recovered = async () => {
      await repair();
      await members.checkReady();
      return members.leader();
    };
    const options = { what: "all nodes to be ready again", timeoutMs: this.#recoveryMsMax };
    this.#leader = await waitUntil(recovered, options);
  }

  protected async check(history: readonly Operation[]): Promise<readonly string[]> {
    const { members, ledger, tally } = this.fixture;
    const leader = this.#leader as Member;
    const violations = [...(await checkConvergence(members.all, "/digest", EQUAL_MS_MAX))];
    if (this.expected !== undefined && this.expected !== leader) {
      violations.push(`the leader should be ${this.expected.id}, but is ${leader.id}`);
    }
    const nodeData: NodeData[] = [];
    // With ballast, a listing has megabytes. Sent together, they would use up each other's timeout.
    for (const member of members.all) {
      const { possibleLoss = [] } = (await member.status()) ?? {};
      violations.push(...possibleLoss.map((message) => `${member.id} reports: ${message}`));
      nodeData.push({ node: member.id, listing: await listOf(member), keys: ledger.keys });
    }
    const last = await Promise.all(this.load.keys.map((key) => readAt(leader, key)));
    return [
      ...violations,
      ...checkEqual(nodeData),
      ...checkNodeData(nodeData, ledger, tally),
      ...checkHistory([...history, ...last], ledger, tally),
    ];
  }
}

/** Lists a node's keys with local reads. */
async function listOf(member: Member): Promise<Map<string, StoredValue>> {
  const found = new Map<string, StoredValue>();
  let after = "";
  for (;;) {
    const query = `limit=${LIST_LIMIT}${after === "" ? "" : `&after=${encodeURIComponent(after)}`}`;
    const answer = await member.ask("GET", `/kv?${query}`);
    const { items, next } = (await answer.json()) as {
      items: { key: string; value: unknown; version: string }[];
      next: string | null;
    };
    for (const { key, value, version } of items) {
      found.set(key, { value: JSON.stringify(value), version });
    }
    if (next === null) return found;
    after = next;
  }
}
