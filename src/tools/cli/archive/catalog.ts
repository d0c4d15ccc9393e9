/** The generations of an archive as of one listing, and their segments. */
import {
  BrokenSegment,
  decodeSegment,
  folderOf,
  type Header,
  idOf,
  nameOf,
  type Segment,
} from "./segment.ts";
import type { Store } from "./store.ts";

/** Segments are fetched ahead, up to this many, and up to about this size together. */
const AHEAD = { segments: 32, bytes: 16 * 1024 * 1024 };

export interface Generation {
  readonly number: number;
  /** The numbers of the segments that were listed, in ascending order. */
  readonly segments: readonly number[];
  /** The header of the last intact segment. Undefined if none is intact. */
  readonly header: Header | undefined;
}

export class Catalog {
  readonly place: string;
  readonly store: Store;
  /** Oldest first, including those whose base is incomplete. */
  generations: readonly Generation[] = [];

  constructor(place: string, store: Store) {
    this.place = place.replace(/(?<=.)\/+$/, "");
    this.store = store;
  }

  get group(): string | undefined {
    return this.generations.findLast(({ header }) => header)?.header?.group;
  }

  async refresh(): Promise<void> {
    const found = await Promise.all((await this.#numbers()).map((number) => this.#load(number)));
    this.generations = found.flat();
  }

  /**
   * Finds only the generations from each end up to the first with a complete base. Listing all of a
   * week would take 120 requests to S3, which is too many for a check that runs every minute.
   */
  async refreshEnds(): Promise<void> {
    const numbers = await this.#numbers();
    const upToBase = async (next: () => number | undefined) => {
      const found: Generation[] = [];
      while (numbers.length > 0 && found.at(-1)?.header?.last === undefined) {
        for (const generation of await this.#load(next() as number)) found.push(generation);
      }
      return found;
    };
    const oldest = await upToBase(() => numbers.shift());
    const newest = await upToBase(() => numbers.pop());
    this.generations = [...oldest, ...newest.reverse()];
  }

  async #numbers(): Promise<number[]> {
    const folders = (await this.store.list("")).flatMap((name) => /^\d{8}(?=\/)/.exec(name) ?? []);
    return [...new Set(folders)].sort().map(Number);
  }

  /** Resolves with no generation if its folder has no segments. */
  async #load(number: number): Promise<Generation[]> {
    const ids = (await this.store.list(folderOf(number))).sort().flatMap((it) => idOf(it) ?? []);
    const segments = ids.filter((id) => id.generation === number).map((id) => id.segment);
    if (segments.length === 0) return [];
    return [{ number, segments, header: await this.#lastHeader(number, segments) }];
  }

  /** A damaged end must not make the earlier times unusable. */
  async #lastHeader(number: number, segments: readonly number[]): Promise<Header | undefined> {
    for (const segment of segments.toReversed()) {
      const header = await this.headerOf({ number, segments, header: undefined }, segment);
      if (header !== undefined) return header;
    }
    return undefined;
  }

  /** Resolves with the path of the first file that is gone, although a later one exists. */
  async firstMissing({ number, segments }: Generation): Promise<string | undefined> {
    const segment = segments.findIndex((listed, index) => listed !== index);
    if (segment < 0) return undefined;
    const name = nameOf({ generation: number, segment });
    // A listing may leave out a file that is created meanwhile.
    return (await this.store.get(name)) === undefined ? `${this.place}/${name}` : undefined;
  }

  /** Resolves with undefined if the segment is broken. */
  async headerOf(generation: Generation, segment: number): Promise<Header | undefined> {
    const bytes = await this.store.get(nameOf({ generation: generation.number, segment }));
    try {
      return this.#decode(generation, segment, bytes).header;
    } catch (error) {
      if (error instanceof BrokenSegment) return undefined;
      throw error;
    }
  }

  /** Yields the segments from `first` through `last`. Throws BrokenSegment when it reaches one. */
  async *segments(generation: Generation, first: number, last: number): AsyncGenerator<Segment> {
    const fetching: Promise<Buffer | undefined>[] = [];
    let [next, window] = [first, 2];
    for (let segment = first; segment <= last; segment++) {
      while (next <= last && fetching.length < window) {
        const bytes = this.store.get(nameOf({ generation: generation.number, segment: next++ }));
        // The reader may stop before it needs this segment.
        bytes.catch(() => {});
        fetching.push(bytes);
      }
      const bytes = await fetching.shift();
      const fitting = Math.ceil(AHEAD.bytes / (bytes?.length || 1));
      window = Math.min(2 * window, fitting, AHEAD.segments);
      yield this.#decode(generation, segment, bytes);
    }
  }

  #decode({ number, header }: Generation, segment: number, bytes: Buffer | undefined): Segment {
    const id = { generation: number, segment };
    const path = `${this.place}/${nameOf(id)}`;
    const decoded = decodeSegment(bytes, id, path);
    if (header === undefined || decoded.header.id === header.id) return decoded;
    throw new BrokenSegment(
      `${path} and ${nameOf(header)} are from different archives`,
      "put back the original",
    );
  }
}
