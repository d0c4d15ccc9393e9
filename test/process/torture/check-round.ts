/** The final checks of a round, after all nodes have restarted and all writes have stopped. */
import type { Operation } from "../../../src/lab/linearizability/history.ts";
import { waitUntil } from "../../support/wait-until.ts";
import { check } from "./checks.ts";
import type { Counts } from "./counts.ts";
import type { Ledger } from "./ledger.ts";
import type { Member, Members } from "./members.ts";

const EQUAL_MS_MAX = 10_000;

export interface CompletedRound {
  readonly members: Members;
  readonly leader: Member;
  /** The node that must be leader, if that is known. */
  readonly expected: Member | undefined;
  readonly ledger: Ledger;
  readonly tally: Counts;
  readonly history: readonly Operation[];
  readonly keys: readonly string[];
}

/** Returns a message for each violation. */
export async function checkRound(round: CompletedRound): Promise<readonly string[]> {
  const { members, leader, expected } = round;
  const violations: string[] = [];
  if (expected !== undefined && expected !== leader) {
    violations.push(`the leader should be ${expected.id}, but is ${leader.id}`);
  }
  await waitUntil(
    async () => {
      const answers = await Promise.all(members.all.map((each) => each.ask("GET", "/digest")));
      const digests = await Promise.all(answers.map((answer) => answer.text()));
      return new Set(digests).size === 1;
    },
    { what: "all replicas to converge", timeoutMs: EQUAL_MS_MAX },
  ).catch((error: Error) => violations.push(error.message));
  for (const member of members.all) {
    const { possibleLoss = [] } = (await member.status()) ?? {};
    violations.push(...possibleLoss.map((message) => `${member.id} reports: ${message}`));
  }
  violations.push(...(await check(round)));
  return violations;
}
