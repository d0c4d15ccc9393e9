/** Watchers and backups that begin, pause and resume at any point of a large flush. */
import { expect, test } from "bun:test";
import { type Random, randomBelow } from "#base/random.ts";
import type { WatchEvent } from "#core/contracts/requests/watch.ts";
import { FLUSH_KEY, Flushes } from "#core/entries/flush-entry.ts";
import { toEntry, type Write } from "#core/entries/formats/entry.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import { covers, EVERY_DATABASE } from "#core/entries/keys/internal-keys.ts";
import { Replica } from "#core/entries/replica.ts";
import { Feed } from "#core/watching/feed.ts";
import type { GroupWatch } from "#core/watching/group-watch.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { SEED } from "../../../support/runner/seed.ts";
import { cases } from "../../../support/runner/tier.ts";
import { TurnClock } from "../../../support/stand-ins/turn-clock.ts";

const PREFIXES = ["", "a", "a1", storedKey(1, "")];

type State = Map<string, string>;

/** Stands in for a leader, whose writes stay uncommitted for a while. */
class Store {
  readonly replica = new Replica();
  readonly epoch = 1;
  readonly compactedTo = 0;
  readonly historyId = "life";
  readonly read = <T>(entries: Iterable<T>) => [...entries];
  readonly feed = new Feed(this, new TurnClock().scheduler);
  committed = 0;
  /** The visible keys as of `committed`. */
  readonly state: State = new Map();
  /** What each uncommitted write will do to `state`. */
  readonly #pending: (() => void)[] = [];
  /** The values that a committed flush has hidden. Each value is written only once. */
  readonly flushedValues = new Set<string>();

  /** Long values make a scan take several pages. */
  put(key: string): void {
    const value = `${this.replica.newest}`.padEnd(200);
    this.#propose([{ key, value }], () => this.state.set(key, value));
  }

  delete(key: string): void {
    this.#propose([{ key, value: undefined }], () => this.state.delete(key));
  }

  flush(prefix: string): void {
    const value = Flushes.format([prefix], this.replica.flushes);
    this.#propose([{ key: FLUSH_KEY, value }], () => {
      for (const [key, old] of this.state) {
        if (covers(prefix, key) && this.state.delete(key)) this.flushedValues.add(old);
      }
    });
  }

  sweep(limit: number): void {
    const { replica } = this;
    if (replica.flushes === undefined || replica.sequenceOf(FLUSH_KEY) > this.committed) return;
    const hidden = [...replica.all()].filter(({ key }) => replica.isHidden(key)).slice(0, limit);
    if (hidden.length === 0 && this.#pending.length > 0) return;
    const keys = hidden.length > 0 ? hidden.map(({ key }) => key) : [FLUSH_KEY];
    this.#propose(keys.map((key) => ({ key, value: undefined })));
  }

  commit(count = Infinity): void {
    for (const apply of this.#pending.splice(0, count)) {
      apply();
      this.committed += 1;
    }
    this.feed.turn();
  }

  #propose(writes: readonly Write[], apply = () => {}): void {
    const sequence = this.replica.newest + 1;
    for (const write of writes) this.replica.apply(toEntry(write, 1, sequence));
    this.#pending.push(apply);
  }
}

class Client {
  readonly state: State = new Map();
  /** The keys of all changes that it has received. */
  readonly named: string[] = [];
  isCaughtUp = false;
  readonly #store: Store;
  readonly #prefix: string;
  #watch: GroupWatch;
  #token: string | undefined;

  constructor(store: Store, prefix: string) {
    this.#store = store;
    this.#prefix = prefix;
    this.#watch = store.feed.watch({ prefix, after: undefined });
  }

  /** A backup's watch is urgent if it is opened again while writes are paused. */
  resume(isUrgent: boolean): void {
    this.close();
    const options = { prefix: this.#prefix, after: this.#token };
    const isBackup = this.#prefix === EVERY_DATABASE;
    this.#watch = this.#store.feed.watch({ ...options, isUrgent: isUrgent && isBackup });
    this.isCaughtUp = false;
  }

  close(): void {
    this.#watch.close();
  }

  /** Reads one page, and checks it. */
  read(): void {
    const events = this.#watch.take();
    const wasCaughtUp = this.isCaughtUp && events[0]?.type !== "catching-up";
    for (const event of events) this.#apply(event, wasCaughtUp);
    if (!this.isCaughtUp) return;
    const expected = [...this.#store.state].filter(([key]) => covers(this.#prefix, key));
    expect(this.state).toEqual(new Map(expected));
  }

  catchUp(): void {
    for (let pages = 0; pages === 0 || !this.isCaughtUp; pages++) {
      if (pages > 1_000) throw new Error("The watch does not catch up.");
      this.read();
    }
  }

  #apply(event: WatchEvent, isLive: boolean): void {
    this.#token = event.token ?? this.#token;
    if (event.type === "reset") this.state.clear();
    if (event.type !== "changes") this.isCaughtUp = event.type === "caught-up";
    for (const { key, value } of event.type === "changes" ? event.entries : []) {
      this.named.push(key);
      if (value === undefined) this.state.delete(key);
      else this.state.set(key, value);
      const isFlushed = value !== undefined && this.#store.flushedValues.has(value);
      if (isFlushed && !isLive) throw new Error(`A scan shows the flushed key ${key}.`);
    }
  }
}

function play(random: Random): void {
  const pick = <T>(items: readonly T[]) => items[randomBelow(random, items.length)] as T;
  const anyKey = () => `${pick(PREFIXES)}${randomBelow(random, 400)}`;
  const store = new Store();
  const fill = () => {
    for (let left = 1_500; left > 0; left--) store.put(anyKey());
  };
  const newClient = () => new Client(store, pick([...PREFIXES, EVERY_DATABASE, EVERY_DATABASE]));
  fill();
  store.commit();
  const clients = [newClient(), newClient(), newClient()];
  const rare = [
    fill,
    () => store.flush(pick(PREFIXES)),
    () => store.flush(pick(PREFIXES)),
    () => pick(clients).resume(random.next() < 0.5),
    () => pick(clients).catchUp(),
    () => store.replica.dropTombstones(store.committed),
    () => {
      clients.shift()?.close();
      clients.push(newClient());
    },
  ];
  const common = [
    () => store.put(anyKey()),
    () => store.delete(anyKey()),
    () => store.sweep(60),
    () => store.commit(pick([1, 3, Infinity])),
    () => pick(clients).read(),
    () => pick(clients).read(),
  ];
  for (let step = 0; step < 500; step++) {
    const run = pick(random.next() < 0.1 ? rare : common);
    // A new watch waits until the feed knows the committed state.
    if (!store.feed.started) store.commit();
    run();
  }
  store.commit();
  for (const client of clients) client.catchUp();
}

test.each(Array.from({ length: cases(4) }, (_, at) => 1_000 * SEED + at))(
  "a client that has caught up holds exactly the visible keys (seed %d)",
  (seed) => play(createSeededRandom(seed)),
);

test.each(["", EVERY_DATABASE])("a later watch of %j gets no name of a flushed key", (prefix) => {
  const store = new Store();
  for (let at = 0; at < 1_000; at++) store.put(`old:${at}`);
  store.flush("");
  store.commit();
  store.sweep(300);
  for (let at = 0; at < 500; at++) store.put(`new:${at}`);
  store.commit();
  const client = new Client(store, prefix);
  for (let round = 0; round < 20; round++) {
    client.read();
    store.sweep(50);
    store.commit();
    if (round % 2 === 0) store.replica.dropTombstones(store.committed);
  }
  client.catchUp();
  expect(client.named.filter((key) => key.startsWith("old:"))).toEqual([]);
  expect(client.state.size).toBe(500);
});
