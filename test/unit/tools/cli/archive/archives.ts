/** Archives in memory, written by the real writer from lines that a test chooses. */
import { RESET } from "#core/contracts/api/backup.ts";
import { Archive, type Step } from "#tools/cli/archive/archive.ts";
import { Catalog } from "#tools/cli/archive/catalog.ts";
import { GenerationWriter } from "#tools/cli/archive/generation-writer.ts";
import { SegmentQueue } from "#tools/cli/archive/segment-queue.ts";
import type { Store } from "#tools/cli/archive/store.ts";

export class MemoryStore implements Store {
  readonly files = new Map<string, Buffer>();
  reads = 0;
  /** The most reads that were in progress at once. */
  parallelReads = 0;
  #reading = 0;

  async list(): Promise<string[]> {
    return [...this.files.keys()];
  }

  async get(name: string): Promise<Buffer | undefined> {
    this.reads += 1;
    this.parallelReads = Math.max(this.parallelReads, ++this.#reading);
    await new Promise(setImmediate);
    this.#reading -= 1;
    return this.files.get(name);
  }

  async create(name: string, bytes: Buffer): Promise<boolean> {
    return this.files.getOrInsert(name, bytes) === bytes;
  }

  async delete(name: string): Promise<void> {
    this.files.delete(name);
  }

  async checkWritable(): Promise<void> {}
}

export const put = (key: string) => `{"key":"${key}","value":1,"version":"1.1"}`;
export const mark = (at: number, late?: true) => JSON.stringify({ at, position: `p.${at}`, late });
/** Among the lines of `written`, this ends a segment. */
export const CUT = "cut";

/** Stores one generation for each list of lines. */
export async function written(...generations: string[][]) {
  const store = new MemoryStore();
  const catalog = new Catalog("archive", store);
  const queue = new SegmentQueue(catalog, Promise.resolve());
  for (const [index, lines] of generations.entries()) {
    const writer = GenerationWriter.begin(index + 1, "group", queue.enqueue);
    for (const line of lines) {
      if (line === CUT) writer.cutAll();
      else writer.add(line);
    }
    writer.cut(index === generations.length - 1 ? "stopped" : "closed");
  }
  await queue.drained();
  return { store, catalog, open: (untilMs = 0) => Archive.open("archive", untilMs, store) };
}

/** The keys that these steps write, with `reset` for each base. */
export async function keysIn(steps: AsyncIterable<Step>): Promise<string[]> {
  const lines = (await Array.fromAsync(steps)).flatMap((step) => step.lines);
  return lines.map((line) => (line === RESET ? "reset" : JSON.parse(line).key));
}
