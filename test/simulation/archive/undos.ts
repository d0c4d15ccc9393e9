/** Undoes a random window with the code of `kvnode undo`, and compares each key with the model. */
import { bytesOfKey } from "#base/encoding/binary-keys.ts";
import { UsageError } from "#base/process/exit-code.ts";
import type { Random } from "#base/random.ts";
import { RESET } from "#core/contracts/api/backup.ts";
import { flushedBy, type Mark } from "#core/contracts/api/changes.ts";
import { formatVersion } from "#core/entries/formats/version.ts";
import { clientKey, databaseOf, storedKey } from "#core/entries/keys/databases.ts";
import { isLibraryKey } from "#core/entries/keys/internal-keys.ts";
import { readToken } from "#core/watching/token.ts";
import { databaseWrites } from "#server/contracts/database-service.ts";
import { readBatch } from "#server/http/request/batch-body.ts";
import { EXACT_MS, type Step } from "#tools/cli/archive/archive.ts";
import type { Point } from "#tools/cli/archive/segment.ts";
import { sequenceOf } from "#tools/cli/transfer/own-writes.ts";
import { type Batch, carryOut, type Outcome, type Sent } from "#tools/cli/undo/apply.ts";
import { stepsIn } from "#tools/cli/undo/leader.ts";
import { Plan } from "#tools/cli/undo/plan.ts";
import { between, chance, pick } from "../draw.ts";
import type { State } from "./committed-states.ts";
import { isSame, showHeld, showKey } from "./contents.ts";
import type { ArchiveParts } from "./parts.ts";
import { request } from "./runtime.ts";
import { type Change, findFault, type WrittenBatch } from "./undo-model.ts";
import { DATABASES, PREFIXES } from "./workload.ts";

const RETRY_MS = 200;
const VALUE_BYTES_MAX = 2 ** 26;

type Window = Readonly<Record<"from" | "to", Point>>;

interface Selection extends Window {
  readonly db: number | undefined;
  readonly prefix: string;
}

/** Sometimes it runs the same undo again. */
export async function undoRandomWindow(archives: ArchiveParts, random: Random): Promise<void> {
  const window = await drawWindow(archives, random);
  if (window === undefined) return;
  const db = chance(random, 0.3) ? pick(random, DATABASES) : undefined;
  const selection = { ...window, db, prefix: chance(random, 0.3) ? pick(random, PREFIXES) : "" };
  await new Undo(archives, random, selection).run();
  if (chance(random, 0.2)) await new Undo(archives, random, selection).run();
}

/** Most windows are recent, because most keys of an old one have been written since. */
async function drawWindow(archives: ArchiveParts, random: Random): Promise<Window | undefined> {
  const archive = await archives.writer.read();
  const times = archives.checks.marks.map(({ at }) => at).sort((one, other) => one - other);
  const back = () => between(random, 0, Math.min(times.length - 1, pick(random, [3, 30, 1e6])));
  const last = times.length - 1 - back();
  const [fromMs = 0, toMs = 0] = [times[Math.max(0, last - 1 - back())], times[last]];
  try {
    return { from: await archive.locate(fromMs), to: await archive.locate(toMs, "after") };
  } catch (error) {
    // A mark of a replaced generation may be in a gap of the next one, or after its end.
    if (error instanceof UsageError) return undefined;
    throw error;
  }
}

class Undo {
  readonly #archives: ArchiveParts;
  readonly #random: Random;
  readonly #selection: Selection;
  readonly #outcomes = new Map<string, Outcome>();
  /** By key, the batch that has written it. */
  readonly #batches = new Map<string, WrittenBatch>();
  #hasMergedChanges = false;
  #mayRepeat = false;
  /** Whether there has been a flush or a base since the start of the window. */
  #hasUnnamedDeletes = false;
  /** The merged changes that are too brief for a gap, although they may hide deletes. */
  readonly #unseen: [after: Mark, upTo: Mark][] = [];
  #mark: Mark;

  constructor(archives: ArchiveParts, random: Random, selection: Selection) {
    this.#archives = archives;
    this.#random = random;
    this.#selection = selection;
    this.#mark = selection.to.mark;
  }

  async run(): Promise<void> {
    const { world, writer, states, sums } = this.#archives;
    const { from, to, db, prefix } = this.#selection;
    const archive = await writer.read();
    const startedIn = states.all.at(-1) as State;
    world.trace.log(`undo ${JSON.stringify(this.#selection)}`);
    const lines = { before: () => archive.stateAt(from), within: () => archive.changes(from, to) };
    using plan = await Plan.of({ ...lines, end: to.mark }, { db, prefix: bytesOfKey(prefix) });
    for await (const { lines, mark } of archive.changes(from, to)) {
      this.#hasUnnamedDeletes ||= lines.some(flushedBy);
      this.#mayRepeat ||= lines.includes(RESET) || mark?.late === true;
    }
    for await (const step of archive.changes(to)) plan.observe(this.#noted(step));
    await using steps = this.#stepsAfter(plan.mark);
    for await (const { outcomes } of carryOut(plan, { steps, send: (it) => this.#send(it) })) {
      for (const outcome of outcomes) {
        world.trace.log(`undo: ${JSON.stringify(outcome)}`);
        this.#outcomes.set(storedKey(outcome.db, outcome.key), outcome);
        sums[outcome.action === "skip" ? "skippedKeys" : "undoneKeys"] += 1;
      }
    }
    await this.#untilInHistory();
    sums.undos += 1;
    this.#judge(startedIn);
  }

  #noted(step: Step): Step {
    this.#hasMergedChanges ||= step.lines.length > 0 && (step.mark?.late ?? !step.mark);
    const { lines, mark } = step;
    this.#hasUnnamedDeletes ||= lines.some((line) => line === RESET || flushedBy(line));
    if (mark === undefined) return step;
    const afterMs = mark.at - this.#mark.at;
    const isBrief = mark.late && afterMs > 0 && afterMs <= EXACT_MS;
    if (isBrief && this.#hasUnnamedDeletes) this.#unseen.push([this.#mark, mark]);
    this.#mark = mark;
    return step;
  }

  async *#stepsAfter(after: Mark): AsyncGenerator<Step> {
    const { world, undoStreams } = this.#archives;
    for (let mark = after; ; await Bun.sleep(RETRY_MS)) {
      const { lines } = await undoStreams.open(mark);
      for await (const step of stepsIn(lines)) {
        world.trace.note([step.lines.length], () => `undo reads ${JSON.stringify(step)}`);
        mark = step.mark ?? mark;
        yield this.#noted(step);
      }
    }
  }

  /** Retries with one idempotency key. A burst of the client often arrives just before it. */
  async #send(batch: Batch): Promise<Sent> {
    const { world, workload } = this.#archives;
    const { db } = batch;
    const asked = transactionOf(batch);
    const once = { idempotencyKey: `undo-${world.steps}`, fingerprint: "" };
    if (chance(this.#random, 0.3)) workload.burst();
    for (; ; await Bun.sleep(RETRY_MS)) {
      const { leader } = world;
      const execute = async () =>
        leader && databaseWrites(world.serviceOf(leader), db).execute({ ...asked, once });
      const end = leader && (await request(world, leader, this.#random, execute));
      if (typeof end !== "object") continue;
      if ("error" in end) {
        const { code, status, details } = end.error;
        if (code === "condition_failed") return conflictOf(details);
        if (status < 500 && code !== "not_leader") throw end.error;
      } else if (end.answer !== undefined) {
        const version = end.answer.version && formatVersion(end.answer.version);
        const written = { version, seesDeletes: batch.absentSince !== undefined };
        for (const { key } of asked.operations) this.#batches.set(storedKey(db, key), written);
        return { version };
      }
    }
  }

  /** A batch may be acknowledged before an earlier one, but the states are committed in order. */
  async #untilInHistory(): Promise<void> {
    const { world } = this.#archives;
    const watermark = () => world.leader?.node.group.leader?.commitWatermark ?? 0;
    for (const { version } of this.#batches.values()) {
      while (version !== null && watermark() < sequenceOf(version)) await Bun.sleep(RETRY_MS);
    }
  }

  #judge(startedIn: State): void {
    const { from, to } = this.#selection;
    const { world, states, sums } = this.#archives;
    const [earlier, ended] = [this.#stateOf(from), this.#stateOf(to)];
    const since = states.all.slice(states.all.indexOf(ended));
    const started = since.indexOf(startedIn);
    const listed = [...this.#outcomes.keys(), ...this.#batches.keys()];
    const held = [...earlier.contents.keys(), ...ended.contents.keys()];
    for (const key of new Set([...listed, ...held.filter((it) => this.#isInScope(it))])) {
      const changes = this.#changesOf(key, since, started);
      const story = {
        earlier: earlier.contents.get(key),
        ended: ended.contents.get(key),
        changes,
        outcome: this.#outcomes.get(key),
        batch: this.#batches.get(key),
        hasMergedChanges: this.#hasMergedChanges,
        mayRepeat: this.#mayRepeat,
        wasFleeting: (states.fleetingAtMs.get(key) ?? -1) >= earlier.sinceMs,
      };
      sums.racedKeys += Number(story.outcome?.reason === "written" && !!changes[0]?.isConcurrent);
      const fault = this.#isInScope(key) ? findFault(story) : "is listed, although not selected";
      if (fault === undefined) continue;
      const values = [story.earlier, story.ended, ...changes.map(({ to }) => to)].map(showHeld);
      const [before, atEnd, ...later] = values;
      const told = `It had ${before} before the window, ${atEnd} at its end, and then [${later}]`;
      world.broken("undo", `${showKey(key)} ${fault}. ${told}`);
    }
  }

  /** `started` is the index of the state in which the undo has started. */
  #changesOf(key: string, states: readonly State[], started: number): Change[] {
    const placeOf = ({ position }: Mark) => readToken(position).sequence;
    return states.slice(1).flatMap((state, at) => {
      const { contents, sequence } = state;
      const [from, to] = [states[at]?.contents.get(key), contents.get(key)];
      if (isSame(from, to)) return [];
      const isUnseen = this.#unseen.some(
        ([after, upTo]) => sequence > placeOf(after) && sequence <= placeOf(upTo),
      );
      const isLost = this.#archives.states.lost.has(state);
      return { from, to, isConcurrent: at >= started, isUnseen, isLost };
    });
  }

  #stateOf({ mark }: Point): State {
    const { marks } = this.#archives.checks;
    const checked = marks.findLast((it) => it.at === mark.at && it.position === mark.position);
    return checked?.state as State;
  }

  #isInScope(key: string): boolean {
    const { db = databaseOf(key), prefix } = this.#selection;
    return !isLibraryKey(key) && databaseOf(key) === db && clientKey(key).startsWith(prefix);
  }
}

/** Goes through the JSON of `POST /batch`. No simulated key is binary. */
function transactionOf({ expected, absentSince, operations }: Batch) {
  const conditions = Array.from(expected, ([key, version]) =>
    version === null ? { key, exists: false, unchangedSince: absentSince } : { key, version },
  );
  const body = `{"if":${JSON.stringify(conditions)},"do":[${operations.map(({ text }) => text)}]}`;
  return { ...readBatch(body, VALUE_BYTES_MAX), valuesOnly: true };
}

function conflictOf({ key, version }: Readonly<Record<string, unknown>>): Sent {
  return { conflict: String(key), version: typeof version === "string" ? version : null };
}
