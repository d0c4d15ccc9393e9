/**
 * The operations that a lesson performs on the real cluster. An operation can be reported to the
 * page as a step, together with its result.
 */
import type { LessonStep } from "../../api/lessons.ts";
import { count, duration } from "../../base/words.ts";
import type { LabNode, LinkFault, LocalLab, NodeAction } from "../faults/local-lab.ts";
import { type ClusterBefore, isHealthy, LESSON_KEYS, statusOf, until } from "./cluster-before.ts";
import { LessonError } from "./lesson-error.ts";
import { type Answer, askNode, type NodeCall } from "./node-calls.ts";

/** How long a lesson waits for an expected condition. */
const COMES_WITHIN_MS = 20_000;

const CUT: LinkFault = { cut: true, delayMs: 0 };
const NO_FAULT: LinkFault = { cut: false, delayMs: 0 };

export interface StageParts {
  readonly lab: LocalLab;
  readonly before: ClusterBefore;
  /** The lesson's ID, which is also the name of its key. */
  readonly lesson: string;
  /** Aborted when the lesson must stop. */
  readonly signal: AbortSignal;
  readonly report: (step: LessonStep) => void;
}

/** How to report a request as a step: its description, and the tone for its response. */
export interface StepReport {
  readonly deed: string;
  readonly tone?: (answer: Answer) => LessonStep["tone"];
}

export class Stage {
  readonly #parts: StageParts;
  readonly leader: LabNode;
  readonly followers: readonly LabNode[];
  readonly #path: string;

  constructor(parts: StageParts) {
    this.#parts = parts;
    this.leader = parts.before.leader;
    this.followers = parts.before.followers;
    this.#path = `/kv/${encodeURIComponent(LESSON_KEYS + parts.lesson)}`;
  }

  /** The follower that lessons make lag. It is always the last one. */
  get slowest(): LabNode {
    return this.followers.at(-1) ?? this.leader;
  }

  report(step: Omit<LessonStep, "tone"> & Partial<LessonStep>): void {
    this.#parts.report({ tone: "plain", ...step });
  }

  /** Writes the lesson's key, and reports a step if `report` is given. */
  async write(node: LabNode, value: unknown, step?: StepReport): Promise<Answer> {
    const answer = await this.ask(node, { method: "PUT", path: this.#path, body: { value } });
    this.#reportCall(node, step, answer, showWrite(answer));
    return answer;
  }

  /** Reads the lesson's key. The read is local unless `query` specifies otherwise. */
  async read(node: LabNode, step?: StepReport, query = "?level=local"): Promise<Answer> {
    const answer = await this.ask(node, { path: this.#path + query });
    this.#reportCall(node, step, answer, showRead(answer));
    return answer;
  }

  /**
   * Reads at least this version from a follower that is cut off from the leader, and restores the
   * link while the read waits.
   */
  async readAtLeast(
    node: LabNode,
    version: string,
    deed = `Read again with atleast=${version}`,
  ): Promise<Answer> {
    const startedAt = performance.now();
    const ask = () => this.read(node, undefined, `?atleast=${version}`);
    const first = ask();
    await this.restore(this.leader, [node]);
    // If catching up takes too long, the node returns 503 and the read is retried.
    const seen = await this.until(`version ${version}`, async () => {
      const answer = await first.then((early) => (early.ok ? early : ask()));
      return answer.ok && answer;
    });
    const answer = { ...seen, ms: performance.now() - startedAt };
    this.#reportCall(node, { deed, tone: () => "good" }, answer, showRead(answer));
    return answer;
  }

  /** Sets how many followers must confirm a write. */
  async setQuorum(writeQuorum: number, leader = this.leader): Promise<void> {
    await this.#must(leader, { method: "PATCH", path: "/config", body: { writeQuorum } });
    // A follower that is promoted before it learns the new quorum would use the old one.
    await this.whole(leader);
  }

  /** Turns off the leader's simulated delay, so that only the link delays count. */
  async noDelay(): Promise<void> {
    const body = { minDelay: 0, maxDelay: 0 };
    await this.#must(this.leader, { method: "PATCH", path: "/config", body });
  }

  /** Writes the initial value of the lesson's key to all nodes. */
  async begin(value: unknown): Promise<void> {
    await this.setQuorum(this.followers.length);
    await this.mustWrite(this.leader, value);
    this.report({ node: "", deed: `Write ${JSON.stringify(value)}`, outcome: "every node has it" });
  }

  /** Drops all messages from `from` to these nodes. */
  async cut(from: LabNode, to: readonly LabNode[]): Promise<void> {
    await this.#setLinks(from, to, CUT);
  }

  async restore(from: LabNode, to: readonly LabNode[]): Promise<void> {
    await this.#setLinks(from, to, NO_FAULT);
  }

  async slowDown(from: LabNode, to: LabNode, delayMs: number): Promise<void> {
    await this.#setLinks(from, [to], { cut: false, delayMs });
  }

  async act(node: LabNode, deed: NodeAction): Promise<void> {
    this.#parts.signal.throwIfAborted();
    await this.#parts.lab.act(node.name, deed);
  }

  /** Cuts the leader off from all other nodes and promotes the first follower. */
  async replaceCutOff(): Promise<LabNode> {
    const { leader, followers } = this;
    const [successor = leader] = followers;
    await this.setQuorum(1);
    await this.cut(leader, followers);
    await Promise.all(followers.map((node) => this.cut(node, [leader])));
    const links = `${leader.name} and its followers can't reach each other`;
    this.report({ node: "", deed: "Cut the network", outcome: links });
    const { ok, body } = await this.promote(successor);
    if (!ok) throw new LessonError(`${successor.name} could not be promoted: ${body.message}`);
    await this.until(
      `${successor.name} to accept writes`,
      async () => (await statusOf(successor.url)).ready,
    );
    const outcome = `it is the leader in epoch ${body.epoch}, but ${leader.name} is unaware`;
    this.report({ node: successor.name, deed: "Promote it", outcome });
    return successor;
  }

  /** Restores the node's links to the followers in both directions. */
  async restoreAll(node: LabNode): Promise<void> {
    await this.restore(node, this.followers);
    await Promise.all(this.followers.map((other) => this.restore(other, [node])));
  }

  /** Like `write`, but throws LessonError if the write is not acknowledged. */
  async mustWrite(node: LabNode, value: unknown, step?: StepReport): Promise<Answer> {
    const answer = await this.write(node, value, step);
    if (answer.ok) return answer;
    throw new LessonError(`A write was not acknowledged: ${answer.body.message}`);
  }

  /** Requests a promotion, which the node may refuse. */
  async promote(node: LabNode, force = false): Promise<Answer> {
    return this.ask(node, { method: "POST", path: "/admin/promote", body: { force } });
  }

  /** Resolves when all nodes are running and caught up with `leader`. */
  async whole(leader: LabNode): Promise<void> {
    const others = [this.leader, ...this.followers].filter((node) => node !== leader);
    await this.until("all nodes to catch up", () => isHealthy(leader, others));
  }

  /** Polls for a condition, with a timeout that is generous enough for a slow machine. */
  async until<T>(what: string, look: () => Promise<T | undefined | false>): Promise<T> {
    const { signal } = this.#parts;
    const timeout = AbortSignal.timeout(COMES_WITHIN_MS);
    return until(what, AbortSignal.any([signal, timeout]), look);
  }

  async ask(node: LabNode, call: Omit<NodeCall, "signal">): Promise<Answer> {
    const { signal } = this.#parts;
    signal.throwIfAborted();
    if (call.method === undefined) return askNode(node.url, { ...call, signal });
    // Do not abort a change. The node would still apply it, possibly after the cleanup.
    const answer = await askNode(node.url, { ...call, signal: new AbortController().signal });
    signal.throwIfAborted();
    return answer;
  }

  async #must(node: LabNode, call: Omit<NodeCall, "signal">): Promise<Answer> {
    const answer = await this.ask(node, call);
    if (answer.ok) return answer;
    throw new LessonError(`${node.name} refused ${call.path}: ${answer.body.message}`);
  }

  async #setLinks(from: LabNode, to: readonly LabNode[], fault: LinkFault): Promise<void> {
    this.#parts.signal.throwIfAborted();
    await Promise.all(to.map(({ name }) => this.#parts.lab.setLink(from.name, name, fault)));
  }

  #reportCall(node: LabNode, step: StepReport | undefined, answer: Answer, outcome: string): void {
    if (step === undefined) return;
    const { deed, tone = () => "plain" } = step;
    this.report({ node: node.name, deed, outcome, tone: tone(answer) });
  }
}

function showWrite({ ok, status, body, ms }: Answer): string {
  if (!ok) return `${status} ${body.error}: ${body.outcome}, after ${duration(ms)}`;
  const confirmed = count(Number(body.acks), "follower");
  return `200 after ${duration(ms)}: version ${body.version}, confirmed by ${confirmed}`;
}

function showRead({ ok, status, body, ms }: Answer): string {
  if (!ok) return `${status} ${body.error}, after ${duration(ms)}`;
  return `${JSON.stringify(body.value)}, version ${body.version}, after ${duration(ms)}`;
}
