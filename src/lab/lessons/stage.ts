/**
 * Where a lesson plays: the real cluster, with the few things that lessons do to it. Each call is
 * told as a step, with what came of it.
 */
import type { LessonStep } from "../../api/lessons.ts";
import { count, duration } from "../../base/words.ts";
import type { LabNode, LinkFault, LocalLab, NodeDeed } from "../faults/local-lab.ts";
import { type ClusterBefore, isWhole, LESSON_KEYS, statusOf, until } from "./cluster-before.ts";
import { LessonError } from "./lesson-error.ts";
import { type Answer, askNode, type NodeCall } from "./node-calls.ts";

/** How long a lesson waits for what has to come. */
const COMES_WITHIN_MS = 20_000;

const CUT: LinkFault = { cut: true, delayMs: 0 };
const WHOLE: LinkFault = { cut: false, delayMs: 0 };

export interface StageParts {
  readonly lab: LocalLab;
  readonly before: ClusterBefore;
  /** The lesson's id: its key. */
  readonly lesson: string;
  /** Aborted when the lesson shall end. */
  readonly signal: AbortSignal;
  readonly tell: (step: LessonStep) => void;
}

/** How a call is told: what was done, and how its answer is to be taken. */
export interface Telling {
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

  /** The follower that lessons keep behind: the last one. */
  get slowest(): LabNode {
    return this.followers.at(-1) ?? this.leader;
  }

  tell(step: Omit<LessonStep, "tone"> & Partial<LessonStep>): void {
    this.#parts.tell({ tone: "plain", ...step });
  }

  /** Writes the lesson's key; told where `telling` is given. */
  async write(node: LabNode, value: unknown, telling?: Telling): Promise<Answer> {
    const answer = await this.ask(node, { method: "PUT", path: this.#path, body: { value } });
    this.#tellCall(node, telling, answer, showWrite(answer));
    return answer;
  }

  /** Reads the lesson's key, the node's own copy unless `query` says otherwise. */
  async read(node: LabNode, telling?: Telling, query = "?level=local"): Promise<Answer> {
    const answer = await this.ask(node, { path: this.#path + query });
    this.#tellCall(node, telling, answer, showRead(answer));
    return answer;
  }

  /**
   * Asks a follower that the leader does not reach for at least this version, and mends the link
   * while it waits.
   */
  async readAtLeast(
    node: LabNode,
    version: string,
    deed = `Ask again, with atleast=${version}`,
  ): Promise<Answer> {
    const startedAt = performance.now();
    const ask = () => this.read(node, undefined, `?atleast=${version}`);
    const first = ask();
    await this.mend(this.leader, [node]);
    // A node that is brought up to date for longer says 503, and is asked again.
    const seen = await this.until(`version ${version}`, async () => {
      const answer = await first.then((early) => (early.ok ? early : ask()));
      return answer.ok && answer;
    });
    const answer = { ...seen, ms: performance.now() - startedAt };
    this.#tellCall(node, { deed, tone: () => "good" }, answer, showRead(answer));
    return answer;
  }

  /** How many followers must confirm a write from here on. */
  async turnQuorum(writeQuorum: number, leader = this.leader): Promise<void> {
    await this.#must(leader, { method: "PATCH", path: "/config", body: { writeQuorum } });
    // A follower that takes over before it has heard of it goes by the quorum from before.
    await this.whole(leader);
  }

  /** No simulated network at the leader, so that only the links' own delays count. */
  async noDelay(): Promise<void> {
    const body = { minDelay: 0, maxDelay: 0 };
    await this.#must(this.leader, { method: "PATCH", path: "/config", body });
  }

  /** Everybody holds this value of the lesson's key. */
  async begin(value: unknown): Promise<void> {
    await this.turnQuorum(this.followers.length);
    await this.mustWrite(this.leader, value);
    this.tell({ node: "", deed: `Write ${JSON.stringify(value)}`, outcome: "every node has it" });
  }

  /** Nothing that `from` sends gets to these nodes. */
  async cut(from: LabNode, to: readonly LabNode[]): Promise<void> {
    await this.#setLinks(from, to, CUT);
  }

  async mend(from: LabNode, to: readonly LabNode[]): Promise<void> {
    await this.#setLinks(from, to, WHOLE);
  }

  async slowDown(from: LabNode, to: LabNode, delayMs: number): Promise<void> {
    await this.#setLinks(from, [to], { cut: false, delayMs });
  }

  async act(node: LabNode, deed: NodeDeed): Promise<void> {
    this.#parts.signal.throwIfAborted();
    await this.#parts.lab.act(node.name, deed);
  }

  /** The network between the leader and all others breaks, and the first follower takes over. */
  async replaceCutOff(): Promise<LabNode> {
    const { leader, followers } = this;
    const [heir = leader] = followers;
    await this.turnQuorum(1);
    await this.cut(leader, followers);
    await Promise.all(followers.map((node) => this.cut(node, [leader])));
    const links = `${leader.name} and its followers hear nothing of one another`;
    this.tell({ node: "", deed: "Break the network", outcome: links });
    const { ok, body } = await this.promote(heir);
    if (!ok) throw new LessonError(`${heir.name} did not take over: ${body.message}`);
    await this.until(`${heir.name} to take writes`, async () => (await statusOf(heir.url)).ready);
    const outcome = `it leads in epoch ${body.epoch}, and ${leader.name} knows nothing of it`;
    this.tell({ node: heir.name, deed: "Promote it", outcome });
    return heir;
  }

  /** Its links are whole again, both ways. */
  async mendAll(node: LabNode): Promise<void> {
    await this.mend(node, this.followers);
    await Promise.all(this.followers.map((other) => this.mend(other, [node])));
  }

  /** As `write`; a lesson can't go on where it is not acknowledged. */
  async mustWrite(node: LabNode, value: unknown, telling?: Telling): Promise<Answer> {
    const answer = await this.write(node, value, telling);
    if (answer.ok) return answer;
    throw new LessonError(`A write was not acknowledged: ${answer.body.message}`);
  }

  /** Asks a node to lead; it may refuse. */
  async promote(node: LabNode, force = false): Promise<Answer> {
    return this.ask(node, { method: "POST", path: "/admin/promote", body: { force } });
  }

  /** Resolves when everybody runs, and holds what `leader` holds. */
  async whole(leader: LabNode): Promise<void> {
    const others = [this.leader, ...this.followers].filter((node) => node !== leader);
    await this.until("every node to be up to date", () => isWhole(leader, others));
  }

  /** Waits for what has to come, however long it takes this machine. */
  async until<T>(what: string, look: () => Promise<T | undefined | false>): Promise<T> {
    const { signal } = this.#parts;
    const patience = AbortSignal.timeout(COMES_WITHIN_MS);
    return until(what, AbortSignal.any([signal, patience]), look);
  }

  async ask(node: LabNode, call: Omit<NodeCall, "signal">): Promise<Answer> {
    const { signal } = this.#parts;
    signal.throwIfAborted();
    if (call.method === undefined) return askNode(node.url, { ...call, signal });
    // A node goes on with a change whose client has left, so it would come after the tidying.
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

  #tellCall(node: LabNode, telling: Telling | undefined, answer: Answer, outcome: string): void {
    if (telling === undefined) return;
    const { deed, tone = () => "plain" } = telling;
    this.tell({ node: node.name, deed, outcome, tone: tone(answer) });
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
