/**
 * `kvnode health --spare`: collects what spare-verdict.ts needs. Only the node in question is asked
 * with a token. The others answer `/ready` without one, so the check also works in the middle of a
 * rolling change of the password.
 */

import { withHttps, withoutHttps } from "#base/endpoints/loopback.ts";
import { UsageError } from "#base/process/exit-code.ts";
import { kvnodeAtNode } from "#base/text/terms.ts";
import type { MemberList, MemberStatus } from "#core/contracts/api/members.ts";
import type { StatusAnswer } from "#core/contracts/api/status.ts";
import { printNote } from "../io/output.ts";
import {
  asFailure,
  ForeignServerError,
  ignoreFailure,
  isAccessError,
  NeverSentError,
  UnknownHostError,
  UntrustedError,
} from "../nodes/errors.ts";
import type { NodeClient } from "../nodes/node-client.ts";
import { refuseEndpointUrl } from "../options/client-options.ts";
import { isAt, isVoting } from "./changes.ts";
import { judgeSpare, type OtherVoter, type Verdict } from "./spare-verdict.ts";

/** The pause between checks. Each one connects to every voter, and a wait may last minutes. */
const PAUSE_MS = 250;

/** Checks until the verdict is final or the time is up, and returns the last verdict. */
export async function awaitSpare(client: NodeClient, waitMs: number): Promise<Verdict> {
  const endMs = performance.now() + waitMs;
  for (let noted = ""; ;) {
    const verdict = await checkSpare(client).catch(verdictOfFailure);
    const leftMs = endMs - performance.now();
    if (!verdict.mayChange || leftMs <= 0) return verdict;
    if (verdict.reason !== noted) printNote(`Waiting: ${verdict.reason}.`);
    noted = verdict.reason;
    await Bun.sleep(Math.min(PAUSE_MS, leftMs));
  }
}

async function checkSpare(client: NodeClient): Promise<Verdict> {
  await refuseEndpointUrl(client.url, client.timeoutMs);
  const status = await client.status();
  if (["worker", "controller"].includes(status.role)) {
    throw new UsageError(
      `--spare is only for groups, but ${client.url} belongs to a partitioned cluster; check it ` +
        `with ${kvnodeAtNode("status")}.`,
    );
  }
  if (status.removed || status.members.length === 0) {
    return { spare: true, reason: "it is not a member of a group" };
  }
  const listed = await client.get<MemberList>("/members");
  const others = otherVoters(listed, status).map(async (voter) => {
    return { ...voter, answer: await askReady(client, voter) };
  });
  return judgeSpare({ status, listed, others: await Promise.all(others) });
}

/**
 * Returns all voters except this node. The node is matched by its address, or else by its name,
 * because a node without ADDRESS advertises a loopback address.
 */
function otherVoters({ members }: MemberList, { address, node }: StatusAnswer) {
  const own = members.find((member) => isAt(member, withoutHttps(address ?? "")));
  return members.filter(isVoting).filter((voter) => (own ? voter !== own : voter.name !== node));
}

async function askReady(client: NodeClient, voter: MemberStatus): Promise<OtherVoter["answer"]> {
  const { address, state } = voter;
  const ask = (url: string) => client.at(url).request({ path: "/ready" });
  // While TLS is being rolled out, a node lists all members with its own scheme (http or https),
  // which may be wrong for this member. So try the other scheme too.
  const askOtherScheme = (error: unknown) => {
    if (!(error instanceof UntrustedError)) throw error;
    return ask(address.startsWith("https:") ? withoutHttps(address) : withHttps(address));
  };
  try {
    const reply = await ask(address).catch(askOtherScheme);
    return reply.body.ready === true ? "ready" : "not ready";
  } catch (error) {
    // Kubernetes deletes DNS names before it stops the pods. The leader is still connected to such
    // a voter, so trust the leader's view.
    if (error instanceof UnknownHostError && state === "up") return "ready";
    return ignoreFailure(error) ?? "unreachable";
  }
}

/**
 * Returns the verdict for a node whose state could not be read. The verdict may change if the node
 * is loading or busy, but not if it is down or denies access.
 */
function verdictOfFailure(error: unknown): Verdict {
  if (error instanceof UsageError) throw error;
  const { message } = asFailure(error);
  const isFinal =
    error instanceof NeverSentError || error instanceof ForeignServerError || isAccessError(error);
  const reason = `its state is unknown. ${message.replace(/\.$/, "")}`;
  return { spare: false, reason, mayChange: !isFinal };
}
