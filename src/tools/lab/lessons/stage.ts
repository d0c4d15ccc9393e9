/**
 * The operations that a lesson performs on the real cluster. An operation can be reported to the
 * page as a step, together with its result.
 */

import { duration, list } from "#base/text/words.ts";
import type { LessonStep } from "#server/contracts/lessons.ts";
import type { LinkFaultRule } from "#server/contracts/link-rules.ts";
import { keyPath } from "../../cli/nodes/node-client.ts";
import type { NodeRequest } from "../../client/exchange.ts";
import { type LabNode, type LocalLab, NO_FAULT, type NodeAction } from "../faults/local-lab.ts";
import { readCaption, readOutcome, writeCaption, writeOutcome } from "./captions.ts";
import type { ClusterBefore } from "./cluster-before.ts";
import { type Observation, type ObservedAnswer, Observer } from "./observer.ts";
import { askNode, isHealthy, LessonError, statusOf, type TimedReply, until } from "./requests.ts";

/** How long a read with `atleast` is left waiting, so that the wait shows in its latency. */
const READ_WAITS_MS = 200;

/** How long a lesson waits for an expected condition. */
const COMES_WITHIN_MS = 20_000;

const CUT: LinkFaultRule = { cut: true, delayMs: 0 };

export interface StageParts {
  readonly lab: LocalLab;
  readonly before: ClusterBefore;
  /** Aborted when the lesson must stop. */
  readonly signal: AbortSignal;
  readonly report: (step: LessonStep) => void;
}

/** How to report a request as a step: its description, and the tone for its response. */
export interface StepReport {
  readonly deed: string;
  /** The first sentence of the caption. The observed result follows it. */
  readonly intro?: string;
  readonly tone?: (answer: TimedReply) => LessonStep["tone"];
  /** The name of the anomaly that the client saw. It is shown only if `tone` returns `bad`. */
  readonly anomaly?: string;
}

type Words = Pick<LessonStep, "outcome" | "caption">;
type Describe = (seen: Observation) => Words & { readonly tone?: "good" };

export class Stage {
  readonly #parts: StageParts;
  readonly leader: LabNode;
  readonly followers: readonly LabNode[];
  /** The follower that the lessons slow down or cut off. It is always the last follower. */
  readonly slowest: LabNode;
  readonly #path: string;
  readonly #observer: Observer;

  constructor(parts: StageParts) {
    this.#parts = parts;
    this.leader = parts.before.leader;
    this.followers = parts.before.followers;
    this.slowest = this.followers.at(-1) ?? this.leader;
    this.#path = keyPath(parts.before.key);
    this.#observer = new Observer(parts.lab, parts.before, parts.signal);
  }

  report(step: Omit<LessonStep, "tone" | "anomaly"> & Partial<LessonStep>): void {
    this.#parts.report({ tone: "plain", anomaly: null, ...step });
  }

  /** Runs an action that is not a client's request, and reports what it did to the nodes. */
  async step(node: string, deed: string, action: () => Promise<unknown>, describe: Describe) {
    const seen = await this.#observer.action(action);
    this.report({ node, deed, scene: seen.scene, ...describe(seen) });
  }

  /** Treats this value as the current one from now on, for example after a write was lost. */
  continueFrom(value: unknown): void {
    this.#observer.acknowledged = JSON.stringify(value);
  }

  /** Writes the lesson's key, and reports a step if `step` is given. */
  async write(node: LabNode, value: unknown, step?: StepReport): Promise<ObservedAnswer> {
    const json = JSON.stringify(value);
    const answer = await this.#observer.write(node, json, () =>
      this.#ask(node, { method: "PUT", path: this.#path, body: { value } }),
    );
    if (step === undefined) return answer;
    const { intro = `The client writes ${json}.` } = step;
    const caption = `${intro} ${writeCaption(node.name, answer)}`;
    this.#reportCall(node, step, answer, { outcome: writeOutcome(answer), caption });
    return answer;
  }

  /** Reads the lesson's key. The read is local unless `query` specifies otherwise. */
  async read(node: LabNode, step: StepReport, query = "?level=local"): Promise<TimedReply> {
    const label = query.endsWith("linearizable") ? "linearizable read" : "read";
    const answer = await this.#observer.request(node, { label }, () => this.#get(node, query));
    this.#reportRead(node, step, answer);
    return answer;
  }

  /**
   * Reads at least this version from a follower that is cut off from the leader, and restores the
   * link while the read waits.
   */
  async readAtLeast(node: LabNode, version: string, step?: StepReport): Promise<TimedReply> {
    const request = { label: `read ≥ ${version}`, blockedMs: READ_WAITS_MS };
    const answer = await this.#observer.request(node, request, async () => {
      const startedAt = performance.now();
      const ask = () => this.#get(node, `?atleast=${version}`);
      const restored = Bun.sleep(READ_WAITS_MS).then(() =>
        this.setLinks(this.leader, [node], NO_FAULT),
      );
      const [first] = await Promise.all([ask(), restored]);
      // If catching up takes too long, the node returns 503 and the read is retried.
      const seen = await this.until(`version ${version}`, async () => {
        const answer = first.ok ? first : await ask();
        return answer.ok && answer;
      });
      return { ...seen, ms: performance.now() - startedAt };
    });
    const {
      deed = `Read again with atleast=${version}`,
      intro = `The client reads again with atleast=${version}.`,
    } = step ?? {};
    const waits = `The read waits until the link is restored, ${duration(READ_WAITS_MS)} later.`;
    this.#reportRead(node, { deed, intro: `${intro} ${waits}`, tone: () => "good" }, answer);
    return answer;
  }

  /** Resolves when a local read from the node returns this value. */
  async untilHas(node: LabNode, value: unknown): Promise<void> {
    await this.until(`${JSON.stringify(value)} to reach ${node.name}`, async () => {
      return (await this.#get(node, "?level=local")).body.value === value;
    });
  }

  async configure(node: LabNode, body: object): Promise<void> {
    const answer = await this.#ask(node, { method: "PATCH", path: "/config", body });
    if (!answer.ok) throw new LessonError(`${node.name} refused /config: ${answer.body.message}`);
  }

  async setQuorum(writeQuorum: number, leader = this.leader): Promise<void> {
    await this.configure(leader, { writeQuorum });
    // Wait until all followers know the new quorum. A follower that is promoted earlier would use
    // the old quorum.
    await this.whole(leader);
  }

  /** Writes the initial value of the lesson's key to all nodes. */
  async begin(value: unknown): Promise<void> {
    await this.setQuorum(this.followers.length);
    const { scene, ms } = await this.mustWrite(this.leader, value);
    const json = JSON.stringify(value);
    this.report({
      node: "",
      deed: `Write ${json}`,
      outcome: "every node has it",
      scene,
      caption:
        `To begin, the client writes ${json}. ${this.leader.name} sends it to its followers, ` +
        `and responds after ${duration(ms)}, when all have confirmed it.`,
    });
  }

  /** Writes `old` to all nodes, and then `value` to all but the slowest. Returns its version. */
  async leaveSlowestBehind(old: string, value: string): Promise<string> {
    await this.begin(old);
    await this.setQuorum(1);
    await this.cutOff(this.leader, [this.slowest]);
    const deed = `Write ${JSON.stringify(value)}`;
    return String((await this.mustWrite(this.leader, value, { deed })).body.version);
  }

  /** Drops all messages from `from` to these nodes. */
  async cutOff(from: LabNode, to: readonly LabNode[]): Promise<void> {
    const isAll = to.length === this.followers.length;
    const names = isAll ? "its followers" : list(to.map(({ name }) => name));
    const cut = () => this.setLinks(from, to, CUT);
    await this.step(from.name, "Cut its links", cut, () => ({
      outcome: `nothing reaches ${names}`,
      caption: `The network fails: nothing that ${from.name} sends reaches ${names}.`,
    }));
  }

  async setLinks(from: LabNode, to: readonly LabNode[], fault: LinkFaultRule): Promise<void> {
    this.#parts.signal.throwIfAborted();
    await Promise.all(to.map(({ name }) => this.#parts.lab.setLink(from.name, name, fault)));
  }

  /** Sets the links between the first leader and its followers, in both directions. */
  async setLeaderLinks(fault: LinkFaultRule): Promise<void> {
    const { leader, followers } = this;
    await this.setLinks(leader, followers, fault);
    await Promise.all(followers.map((other) => this.setLinks(other, [leader], fault)));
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
    const links = `${leader.name} and its followers can't reach each other`;
    const words = { outcome: links, caption: `The network fails: ${links}.` };
    const cut = () => this.setLeaderLinks(CUT);
    await this.step("", "Cut the network", cut, () => words);
    const { ok, body, ms, scene } = await this.promote(successor);
    if (!ok) throw new LessonError(`${successor.name} could not be promoted: ${body.message}`);
    const isReady = async () => (await statusOf(successor)).ready;
    await this.until(`${successor.name} to accept writes`, isReady);
    const outcome = `it is the leader in epoch ${body.epoch}, but ${leader.name} is unaware`;
    this.report({
      node: successor.name,
      deed: "Promote it",
      outcome,
      scene,
      caption:
        `${successor.name} is promoted, which takes ${duration(ms)}. The old leader does not ` +
        "hear of it, so two nodes now believe that they are the leader.",
    });
    return successor;
  }

  /** Like `write`, but throws LessonError if the write is not acknowledged. */
  async mustWrite(node: LabNode, value: unknown, step?: StepReport): Promise<ObservedAnswer> {
    const answer = await this.write(node, value, step);
    if (answer.ok) return answer;
    throw new LessonError(`A write was not acknowledged: ${answer.body.message}`);
  }

  /** Requests a promotion, which the node may refuse. */
  async promote(node: LabNode, force = false): Promise<ObservedAnswer> {
    return this.#observer.request(node, { label: force ? "force promotion" : "promote" }, () =>
      this.#ask(node, { method: "POST", path: "/admin/promote", body: { force } }),
    );
  }

  /** Resolves when all nodes are running and caught up with `leader`. */
  async whole(leader: LabNode): Promise<void> {
    const others = [this.leader, ...this.followers].filter((node) => node !== leader);
    await this.until("all nodes to catch up", () => isHealthy(leader, others));
  }

  /** Polls for a condition, with a timeout that is generous enough for a slow machine. */
  async until<T>(what: string, look: () => Promise<T | undefined | false>): Promise<T> {
    const timeout = AbortSignal.timeout(COMES_WITHIN_MS);
    return until(what, AbortSignal.any([this.#parts.signal, timeout]), look);
  }

  async #ask(node: LabNode, request: NodeRequest): Promise<TimedReply> {
    const { signal } = this.#parts;
    signal.throwIfAborted();
    // Do not abort a change. The node would still apply it, possibly after the cleanup.
    const answer = await askNode(node, request.method ? request : { ...request, signal });
    signal.throwIfAborted();
    return answer;
  }

  #get(node: LabNode, query: string): Promise<TimedReply> {
    return this.#ask(node, { path: this.#path + query });
  }

  #reportRead(node: LabNode, step: StepReport, answer: ObservedAnswer): void {
    const result = readCaption(node.name, answer, this.#observer.acknowledged);
    const caption = `${step.intro ?? "The client reads the key."} ${result}`;
    this.#reportCall(node, step, answer, { outcome: readOutcome(answer), caption });
  }

  #reportCall(node: LabNode, step: StepReport, answer: ObservedAnswer, words: Words): void {
    const tone = step.tone?.(answer) ?? "plain";
    const anomaly = tone === "bad" ? (step.anomaly ?? null) : null;
    this.report({ node: node.name, deed: step.deed, tone, anomaly, scene: answer.scene, ...words });
  }
}
