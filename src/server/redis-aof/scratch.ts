/** The scratch replica: a private replica on which a replay runs commands, and nothing expires. */
import type { ReadSource } from "#core/contracts/interfaces/proposer.ts";
import type { TimeToLive } from "#core/contracts/requests/operations.ts";
import { PendingMembers } from "#core/engine/collections/pending-members.ts";
import { runRequest } from "#core/engine/operations/table.ts";
import { View } from "#core/engine/view.ts";
import { idOfMember, isMemberKey, prefixOf } from "#core/entries/collections/member-entry.ts";
import { toEntry } from "#core/entries/formats/entry.ts";
import { ALL_DATABASES, storedKey } from "#core/entries/keys/databases.ts";
import { Replica } from "#core/entries/replica.ts";
import { AFTER_ALL } from "#core/entries/store/collection-index.ts";
import { keysUsedBy } from "../redis/commands/toolkit/plans.ts";
import { errorReply, failsOneCommand } from "../redis/resp/errors.ts";
import type { Args } from "../redis/resp/parser.ts";
import type { Reply } from "../redis/resp/reply.ts";
import type {
  NamedCommand,
  PlannedCommand,
  Session,
  ViewCommand,
} from "../redis/session/client.ts";
import { operationsOf } from "../redis-files/record-operations.ts";
import type { MembersRecord, StringRecord } from "../redis-files/records.ts";
import { storedRecords } from "../redis-files/stored-records.ts";

export type ValueRecord = StringRecord | MembersRecord;

export interface Call {
  readonly command: NamedCommand & (PlannedCommand | ViewCommand);
  readonly args: Args;
  readonly session: Session;
}

/**
 * A view whose clock stays at Unix time 0, so nothing expires. Relative TTLs count from `nowMs`.
 */
class TimelessView extends View {
  nowMs = 0;

  override get timeOfDayMs(): number {
    return this.nowMs;
  }

  override expiryOf(ttlMs: TimeToLive | undefined): number | undefined {
    return typeof ttlMs === "number" ? ttlMs && this.nowMs + ttlMs : ttlMs?.unixMs;
  }
}

export class Scratch {
  readonly #replica = new Replica();
  readonly #source: ReadSource = {
    replica: this.#replica,
    partition: undefined,
    clockMs: () => 0,
    timeOfDayMs: () => 0,
    isCommitted: () => true,
    downtime: { checkExpiry() {} },
  };
  readonly #nowMs: number;
  /** The IDs of collections that may no longer belong to a key, and whose members must then go. */
  readonly #suspects: string[] = [];
  #sequence = 0;

  constructor(nowMs: number) {
    this.#nowMs = nowMs;
    this.#replica.collections.onReleased = (id) => this.#suspects.push(id);
  }

  get bytes(): number {
    return this.#replica.bytes;
  }

  has(key: string): boolean {
    return this.#replica.sequenceOf(key) > 0;
  }

  /** The key's value, if that is a string of at most this size. */
  shortString(key: string, bytesMax: number): string | undefined {
    const header = this.#replica.header(key);
    const isShort = header?.type === "string" && (header.valueBytes ?? 0) <= bytesMax;
    return isShort ? this.#replica.get(key)?.value : undefined;
  }

  load(record: ValueRecord): void {
    const view = this.#newView();
    runRequest(operationsOf(record), view);
    this.#commit(view);
  }

  /**
   * Runs a command, and throws if it exceeds one of kvnode's limits. A command such as SORT
   * discovers keys while it runs, and is run again if `fetch` has loaded any of them.
   */
  run(call: Call, fetch?: (keys: ReadonlySet<string>) => boolean): Reply {
    const view = this.#newView();
    let reply: Reply;
    try {
      reply = evaluate(call, view);
    } catch (error) {
      if (!failsOneCommand(error)) throw error;
      return errorReply(error);
    }
    if (view.discovered !== undefined && fetch?.(view.discovered)) return this.run(call, fetch);
    this.#commit(view);
    return reply;
  }

  flush(database: number): void {
    const range = { prefix: storedKey(database, ""), after: null, values: false };
    for (const { key } of this.#replica.walk(range)) this.#replica.forget(key);
    this.#removeOrphans();
  }

  *records(): Generator<ValueRecord> {
    for (const database of ALL_DATABASES) {
      for (const entry of this.#replica.walk({ prefix: storedKey(database, ""), after: null })) {
        yield* storedRecords(this.#replica, entry, 0);
      }
    }
  }

  #newView(): View {
    const batch = { writes: undefined, pending: new PendingMembers(this.#sequence + 1) };
    const view = new TimelessView(this.#source, undefined, batch);
    view.nowMs = this.#nowMs;
    return view;
  }

  /** Applies a view's writes. A delete needs no tombstone, because no older write can arrive. */
  #commit({ writes }: View): void {
    this.#sequence += 1;
    for (const write of writes.items) {
      if (write.value === undefined) this.#replica.forget(write.key);
      else this.#replica.apply(toEntry(write, 1, this.#sequence));
      // The replica does not report a collection that this command has both created and removed.
      const id = isMemberKey(write.key) && idOfMember(write.key);
      if (id && id !== this.#suspects.at(-1)) this.#suspects.push(id);
    }
    this.#removeOrphans();
  }

  #removeOrphans(): void {
    const { collections } = this.#replica;
    for (let id = this.#suspects.pop(); id !== undefined; id = this.#suspects.pop()) {
      if (collections.isOwned(id)) continue;
      const start = collections.rank(prefixOf(id));
      for (let rank = collections.rank(prefixOf(id) + AFTER_ALL); rank > start; rank--) {
        this.#replica.forget(collections.keyAt(rank - 1));
      }
    }
    if (collections.orphans.size > 0) collections.orphans.prune();
  }
}

function evaluate({ command, args, session }: Call, view: View): Reply {
  if (command.kind === "plan") {
    const plan = command.plan(args, session);
    return plan.reply(runRequest(plan.operations, view), session);
  }
  view.checked.reset(keysUsedBy(command, args, session));
  return command.evaluate(args, session, view);
}
