/** One Redis primary, and the names of the keys that have changed there; see ../DESIGN.md. */
import { CommandError } from "#base/process/exit-code.ts";
import { DisconnectedError, type RedisCommand, RedisConnection } from "../redis/connection.ts";
import type { RedisServers } from "../redis/servers.ts";
import type { LagDetector } from "./lag-detector.ts";

const CHANNEL = "__redis__:invalidate";
/** Beyond this memory, the changed names are dropped and all keys are copied again. */
const NAMES_BYTES_MAX = 64 * 1024 * 1024;
const NAME_OVERHEAD_BYTES = 64;
const RECONNECT_EVERY_MS = 200;

/**
 * Lines of INFO that identify the server's data, each with what a change of it means. CLIENT
 * TRACKING reports none of these events.
 */
const IDENTITY = [
  [/^run_id:\w+/m, "has restarted or was replaced"],
  [/^role:\w+/m, "is no longer the primary"],
  [/^kvnode_role:\w+/m, "is no longer the leader"],
  [/^master_replid2:0*[1-9a-f]\w*/m, "was a replica for a while"],
  [/^cmdstat_swapdb:calls=[1-9]\d*/m, "has run SWAPDB"],
] as const;

export class Source {
  redis: RedisConnection;
  /**
   * The names of changed keys, as byte strings. They are only hints, because Redis reports the
   * changes of all databases without saying which.
   */
  readonly changed = new Set<string>();
  /** Why `changed` is incomplete, so that every key must be compared. */
  gap: string | undefined;
  readonly #servers: RedisServers;
  readonly #lag: LagDetector;
  #tracker: RedisConnection | undefined;
  #changedBytes = 0;
  #firstInfo: string | undefined;

  constructor(redis: RedisConnection, servers: RedisServers, lag: LagDetector) {
    this.redis = redis;
    this.#servers = servers;
    this.#lag = lag;
  }

  async track(): Promise<void> {
    await this.check();
    const tracker = await RedisConnection.open(this.redis.target);
    this.#tracker = tracker;
    tracker.onMessage((names) => {
      if (Array.isArray(names)) for (const name of names) this.mark(name.toString("latin1"));
      else this.gap = "A database was flushed";
    });
    // In RESP2, invalidations are sent only to a subscriber. So this connection redirects them to
    // itself, and then subscribes.
    const [id] = await demand(tracker, ["client", "id"]);
    await demand(tracker, ["client", "tracking", "on", "redirect", String(id), "bcast"]);
    await demand(tracker, ["subscribe", CHANNEL]);
  }

  mark(name: string): void {
    this.#lag.countChange(name);
    if (this.changed.has(name)) return;
    this.changed.add(name);
    this.#changedBytes += name.length + NAME_OVERHEAD_BYTES;
    if (this.#changedBytes <= NAMES_BYTES_MAX) return;
    this.gap = "Too many keys changed to remember their names";
    this.takeChanged();
  }

  unmark(name: string): void {
    if (this.changed.delete(name)) this.#changedBytes -= name.length + NAME_OVERHEAD_BYTES;
  }

  /** Whether the key is known to be as it was when it was last read. Call `sync` first. */
  isUnchanged(name: string): boolean {
    return this.gap === undefined && !this.changed.has(name);
  }

  takeChanged(): string[] {
    const names = [...this.changed];
    this.changed.clear();
    this.#changedBytes = 0;
    return names;
  }

  /**
   * Whether the names of changed keys will soon exceed their memory limit unless some of those keys
   * are copied.
   */
  get isCrowded(): boolean {
    return this.#changedBytes > NAMES_BYTES_MAX / 4;
  }

  /**
   * Waits until the invalidation messages of all earlier writes have arrived. That takes two PINGs,
   * because a PONG can overtake the messages from the same iteration of Redis's event loop.
   */
  async sync(): Promise<void> {
    await this.#tracker?.call("ping");
    await this.#tracker?.call("ping");
    await this.check();
  }

  /** Throws unless everything that was read so far came from the same primary as at the start. */
  async check(): Promise<void> {
    const { redis } = this;
    const sections = ["server", "replication", "commandstats"];
    const info = String(await demand(redis, ...sections.map((it) => ["info", it] as const)));
    this.#firstInfo ??= info;
    const first = this.#firstInfo;
    if (!/^role:master/m.test(first)) {
      throw new CommandError(`${redis.name} is a replica; --follow needs the primary's address.`);
    }
    // A follower calls itself a master, but may lag or be cut off while its leader is written to.
    if (/^kvnode_role:(follower|candidate)/m.test(first)) {
      throw new CommandError(`${redis.name} is a follower; --follow needs its leader's address.`);
    }
    for (const [fact, event] of IDENTITY) {
      if (!fact.test(info) || fact.exec(info)?.[0] === fact.exec(first)?.[0]) continue;
      throw new CommandError(`${redis.name} ${event}; check its data before you import again.`);
    }
    await this.#servers.checkUnchanged(redis);
  }

  /**
   * Connects again, retrying for up to --timeout. Changes in between are missed, so it sets `gap`.
   */
  async reconnect(): Promise<void> {
    const { target } = this.redis;
    this.gap = "The connection to Redis was lost";
    for (const endMs = performance.now() + target.timeoutMs; ;) {
      this.close();
      await Bun.sleep(RECONNECT_EVERY_MS);
      try {
        this.redis = await RedisConnection.open(target);
        return await this.track();
      } catch (error) {
        if (!(error instanceof DisconnectedError)) throw error;
        if (performance.now() < endMs) continue;
        throw new CommandError(
          `${this.redis.name} is gone; import again once it has its data back.`,
        );
      }
    }
  }

  close(): void {
    this.redis.close();
    this.#tracker?.close();
  }
}

/** Runs commands that only --follow needs, and explains a refusal. */
async function demand(redis: RedisConnection, ...commands: RedisCommand[]): Promise<unknown[]> {
  return (await redis.pipeline(commands)).map((reply) => {
    if (!(reply instanceof Error && /^(NOPERM|ERR)/.test(reply.message)))
      return redis.expect(reply);
    const need = reply.message.startsWith("NOPERM")
      ? `the ACL rules +@connection +info +subscribe &${CHANNEL}; add them`
      : "Redis 6 or later, with INFO and CLIENT TRACKING; upgrade it";
    throw new CommandError(
      `${redis.name} replied "${reply.message.slice(0, 100)}", and --follow needs ${need}, or ` +
        "stop the writers and import without --follow.",
    );
  });
}
