/** `kvnode backup --follow` with its real follower and segments, whose files are in memory. */
import { isMarkLine, type Mark } from "#core/contracts/api/changes.ts";
import { Archive } from "#tools/cli/archive/archive.ts";
import { Catalog } from "#tools/cli/archive/catalog.ts";
import { Follower } from "#tools/cli/archive/follower.ts";
import { GenerationWriter } from "#tools/cli/archive/generation-writer.ts";
import { SegmentQueue } from "#tools/cli/archive/segment-queue.ts";
import type { Store } from "#tools/cli/archive/store.ts";
import type { World } from "../world/world.ts";
import type { LeaderStreams, Origin } from "./leader-streams.ts";
import type { MarkChecks } from "./mark-checks.ts";
import type { ArchiveParameters } from "./parameters.ts";
import type { ArchiveSums } from "./sums.ts";

/** Each tick ends a segment, so that a run has many. */
const TICK_MS = 700;

interface Parts {
  readonly world: World;
  readonly streams: LeaderStreams;
  readonly checks: MarkChecks;
  readonly sums: ArchiveSums;
}

export class SimulatedWriter {
  readonly #parts: Parts;
  readonly #baseAfterMs: number;
  #files = createFiles();
  #current: Follower | undefined;
  /** Takes the next base, while `#current` goes on. */
  #next: Follower | undefined;
  #group: string | undefined;
  #generations = 0;

  constructor(parts: Parts, { baseAfterMs }: ArchiveParameters) {
    this.#parts = parts;
    this.#baseAfterMs = baseAfterMs;
  }

  start(): void {
    this.#current = this.#follow(undefined);
    this.#parts.world.clock.every(TICK_MS, () => this.#tick());
  }

  /** Stores what has arrived, and opens the archive as a command does. */
  async read(): Promise<Archive> {
    const { catalog, queue } = this.#files;
    this.#cut();
    await queue.drained();
    const own = new Catalog(catalog.place, catalog.store);
    await own.refresh();
    return new Archive(own);
  }

  /** Changes the generation as tools/cli/archive/follow.ts does. */
  #tick(): void {
    if (this.#next?.writer?.isRestorable) {
      this.#current?.end("closed");
      [this.#current, this.#next] = [this.#next, undefined];
      this.#parts.sums.overlappingBases += 1;
    }
    this.#cut();
    const { first, last } = this.#current?.writer ?? {};
    if (first && last && last.at - first.at >= this.#baseAfterMs) {
      this.#next ??= this.#follow(last.at);
    }
  }

  #cut(): void {
    for (const follower of [this.#current, this.#next]) follower?.writer?.cut();
  }

  #follow(earlierAt: number | undefined): Follower {
    const { world, streams } = this.#parts;
    let origin: Origin;
    const open = async (after: Mark | undefined) => {
      const stream = await streams.open(after);
      origin = stream;
      this.#noteGroup(stream.group);
      return stream;
    };
    const beginGeneration = () => this.#beginGeneration(() => origin);
    const follower = new Follower({ queue: this.#files.queue, open, beginGeneration }, earlierAt);
    follower.run().catch((error) => world.unexpectedError("the archive's writer", error));
    return follower;
  }

  /** The real writer refuses another group, and an operator then starts another archive. */
  #noteGroup(group: string): void {
    const isOther = group !== (this.#group ?? group);
    this.#group = group;
    if (!isOther) return;
    this.#parts.world.trace.log("the group was created anew, and gets another archive");
    for (const follower of [this.#current, this.#next]) follower?.end("stopped");
    this.#files = createFiles();
    this.#parts.checks.marks.length = 0;
    [this.#current, this.#next] = [this.#follow(undefined), undefined];
  }

  #beginGeneration(origin: () => Origin): GenerationWriter {
    const { world, checks } = this.#parts;
    const number = ++this.#generations;
    const writer = GenerationWriter.begin(number, this.#group as string, this.#files.queue.enqueue);
    const [add, rewind] = [writer.add.bind(writer), writer.rewind.bind(writer)];
    const check = checks.beginGeneration();
    const unmarked: string[] = [];
    writer.add = (line) => {
      world.trace.note([line.length], () => `generation ${number}: ${line.slice(0, 300)}`);
      add(line);
      if (isMarkLine(line)) check(unmarked.splice(0), JSON.parse(line), origin());
      else unmarked.push(line);
    };
    writer.rewind = () => {
      unmarked.length = 0;
      return rewind();
    };
    return writer;
  }
}

function createFiles() {
  const files = new Map<string, Buffer>();
  const store: Store = {
    list: async () => [...files.keys()],
    get: async (name) => files.get(name),
    create: async (name, bytes) => files.getOrInsert(name, bytes) === bytes,
    delete: async (name) => void files.delete(name),
    checkWritable: async () => {},
  };
  const catalog = new Catalog("the archive", store);
  return { catalog, queue: new SegmentQueue(catalog, Promise.resolve()) };
}
