/**
 * Sends the requests of `kvnode member`. They are safe to repeat, so while the leader changes they
 * are retried, at another member if the given node has stopped or was removed.
 */

import { CommandError, EXIT, UsageError } from "#base/process/exit-code.ts";
import { kvnodeAtNode } from "#base/text/terms.ts";
import type { MemberChange, MemberList } from "#core/contracts/api/members.ts";
import type { NodeRequest, Reply } from "../../client/exchange.ts";
import { printLine, printNote } from "../io/output.ts";
import { asFailure, ignoreFailure, isAccessError } from "../nodes/errors.ts";
import type { NodeClient } from "../nodes/node-client.ts";
import { clientForAddress } from "../nodes/reach.ts";
import { refusal } from "../nodes/replies.ts";
import { type ClientOptions, clientOf } from "../options/client-options.ts";

const RETRY_MS = 100;
const NOTE_AFTER_MS = 3_000;
/**
 * The timeout for a member list. It is short, so that a frozen node leaves time to ask the others.
 */
const LIST_MS_MAX = 3_000;
/** The errors that a change of leader can cause. */
const TRANSIENT = new Set([
  "not_leader",
  "leader_unreachable",
  "leader_changed",
  "forward_lost",
  "recovering",
  "stopping",
]);

interface MemberRequest extends NodeRequest {
  /** The caller handles BlockedError, so that refusal is not printed. */
  readonly mayBeBlocked?: true;
}

/** A refusal that the state of other members causes, and that may therefore be temporary. */
class BlockedError extends CommandError {}

export class MemberClient {
  readonly #entry: NodeClient;
  readonly #json: boolean;
  #current: NodeClient;
  /** The members' addresses in the last answer. */
  #known: string[] = [];
  #turn = 0;

  constructor(options: ClientOptions) {
    this.#entry = clientOf(options);
    this.#json = options.json ?? false;
    this.#current = this.#entry;
  }

  /** Returns the member list as the node given by --node sees it, even if there is no leader. */
  async listOnce(): Promise<MemberList> {
    return this.#accept(await this.#entry.request({ path: "/members" }));
  }

  /**
   * Finds the members. A removed node replies with the members of its former group, so a command
   * can be repeated with the same --node.
   */
  async connect(): Promise<MemberList> {
    const reply = await this.#entry.request({ path: "/members" });
    const { members } = reply.body;
    if (reply.ok || !Array.isArray(members)) return this.#accept(reply);
    this.#known = members.map(String);
    return this.list();
  }

  /** Returns the leader's list. Call `connect` first. */
  list(): Promise<MemberList> {
    return this.#send({ path: "/members" });
  }

  /** Returns the lists of all known members that respond, with or without a leader. */
  async listAtEach(): Promise<MemberList[]> {
    const entry = this.#entry.within(Math.min(this.#entry.timeoutMs, LIST_MS_MAX));
    const ask = async (address: string) =>
      (await clientForAddress(entry, address)).get<MemberList>("/members");
    const lists = await Promise.all(this.#known.map((each) => ask(each).catch(ignoreFailure)));
    return lists.filter((listed) => listed !== undefined);
  }

  add(address: string, readOnly: boolean): Promise<MemberChange> {
    return this.#send({ method: "POST", path: "/members", body: { address, readOnly } });
  }

  remove(node: string): Promise<MemberChange> {
    return this.#send(removalOf(node));
  }

  /** Like `remove`, but returns undefined while another change or a missing member prevents it. */
  tryToRemove(node: string): Promise<MemberChange | undefined> {
    return this.#send<MemberChange>({ ...removalOf(node), mayBeBlocked: true }).catch((error) => {
      if (error instanceof BlockedError) return undefined;
      throw error;
    });
  }

  async #send<T extends MemberList>(request: MemberRequest): Promise<T> {
    let failedAtMs: number | undefined;
    let failure: CommandError | undefined;
    let inDoubt = false;
    let noted = false;
    for (;;) {
      const result = await this.#attempt<T>(request);
      if (!(result instanceof CommandError)) return result;
      inDoubt ||= result.exitCode === EXIT.indeterminate;
      // Keep a member's refusal, which explains more than a later "unreachable" from another one.
      if (failure === undefined || result.exitCode !== EXIT.unreachable) failure = result;
      failedAtMs ??= performance.now();
      const waitedMs = performance.now() - failedAtMs;
      if (waitedMs >= this.#entry.timeoutMs) throw inDoubt ? unconfirmed() : failure;
      if (waitedMs >= NOTE_AFTER_MS && !noted) {
        noted = true;
        printNote("Waiting for the group to have a leader.");
      }
      await Bun.sleep(RETRY_MS);
      const address = this.#known[this.#turn++ % this.#known.length] ?? this.#entry.url;
      this.#current = await clientForAddress(this.#entry, address).catch(() => this.#entry);
    }
  }

  /** Returns an error that is worth retrying, and throws any other. */
  async #attempt<T extends MemberList>(request: MemberRequest): Promise<T | CommandError> {
    const isList = request.method === undefined;
    const { timeoutMs } = this.#entry;
    const client = this.#current.within(isList ? Math.min(timeoutMs, LIST_MS_MAX) : timeoutMs);
    const reply = await client.request(request).catch(asFailure);
    if (isAccessError(reply)) throw reply;
    if (reply instanceof CommandError) return reply;
    if (TRANSIENT.has(String(reply.body.error)) || isLookingForLeader(reply)) return refusal(reply);
    if (request.mayBeBlocked && isBlocked(reply)) throw new BlockedError(reply.text);
    const answer = this.#accept<T>(reply);
    if (!isList || hasLeader(answer)) return answer;
    return new CommandError(`The group has no leader; see ${kvnodeAtNode("status")}.`);
  }

  #accept<T extends MemberList>(reply: Reply): T {
    if (!reply.ok && this.#json) printLine(reply.text.trim());
    if (!reply.ok) throw errorOf(reply);
    const answer = reply.body as unknown as T;
    this.#known = answer.members.map(({ address }) => address);
    return answer;
  }
}

/** Whether the list comes from a leader, which alone knows the state of all members. */
export function hasLeader({ members }: MemberList): boolean {
  return members.every(({ state }) => state !== "unknown");
}

function removalOf(node: string): NodeRequest {
  return { method: "DELETE", path: `/members/${encodeURIComponent(node)}` };
}

/** Whether a candidate has refused the request before it could tell which members are down. */
function isLookingForLeader({ body }: Reply): boolean {
  return body.error === "not_enough_replicas" && body.missing === undefined;
}

/**
 * Whether the request was refused because another change is in progress, or because members are
 * down (`missing`). Both may be temporary: just after an election, running members also appear to
 * be down.
 */
function isBlocked({ body }: Reply): boolean {
  return body.error === "change_in_progress" || body.missing !== undefined;
}

function errorOf(reply: Reply): CommandError {
  const { message, partitioned } = reply.body;
  return partitioned === true ? new UsageError(String(message)) : refusal(reply);
}

function unconfirmed(): CommandError {
  return new CommandError(
    `The change is not confirmed and may still take effect; see ${kvnodeAtNode("status")}, ` +
      "and then repeat this command.",
    EXIT.indeterminate,
  );
}
