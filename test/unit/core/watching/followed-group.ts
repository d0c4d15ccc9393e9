/** A group in virtual time, and a reader of its stream of changes. */
import { isMarkLine, type Mark } from "#core/contracts/api/changes.ts";
import type { ChangeLines } from "#core/contracts/requests/watch.ts";
import { isMemberKey } from "#core/entries/collections/member-entry.ts";
import { changeLines, isDerived, keyLine, MemberLines } from "#server/http/kv/backup-lines.ts";
import { FLUSH_OPTIONS } from "#server/redis/commands/keys/flush-call.ts";
import { callBy } from "#server/redis/commands/toolkit/plans.ts";
import { createInterpreter } from "#server/redis/interpreter/interpreter.ts";
import { refuseIncomplete } from "#tools/cli/archive/stored-state.ts";
import { SortedBackup } from "#tools/cli/transfer/sorted-backup.ts";
import {
  type Member,
  MemoryCluster,
  type MemoryClusterOptions,
} from "../../../support/in-process/memory-cluster.ts";
import { operationsOf, redisServer } from "../engine/redis-leader.ts";

const server = redisServer();

export class FollowedGroup extends MemoryCluster {
  constructor(options: Partial<MemoryClusterOptions> = {}) {
    super({ followers: 2, writeQuorum: 1, ...options });
    const { run } = createInterpreter({ server });
    for (const member of this.members) member.interpreter = { run };
  }

  submit(line: string | string[], { service }: Member = this.leader) {
    const operations = operationsOf(line, server);
    return service.execute({ conditions: [], operations, unversioned: true });
  }

  async ask(...lines: (string | string[])[]): Promise<void> {
    for (const line of lines) await this.outcome(this.submit(line));
  }

  /** Flushes database 0 with a flush entry, as if it had many keys. */
  async flush(prefix = ""): Promise<void> {
    const token = { name: "app", role: "write", prefix } as const;
    const args = ["FLUSHDB", FLUSH_OPTIONS.mayHide, "0", "0"];
    const session = { server, protocol: 2, database: 0, token } as const;
    const operations = [callBy(session, { keys: [], args, writes: true })];
    await this.outcome(this.leader.service.execute({ conditions: [], operations }));
  }

  /** Continues the earlier reader's lines, if there is one. */
  async follow({ earlier, member = this.leader, shrink = 1 }: FollowOptions = {}) {
    const options = { after: earlier?.marks.at(-1), linesOf: changeLines, shrink };
    const stream = await this.outcome(member.service.streamChanges(options));
    const reader = new Reader(this, stream, earlier?.lines);
    await reader.untilCurrent();
    return reader;
  }

  /** The contents of an ordinary backup, which has a line for each member, and whole strings. */
  async backedUp() {
    const { watch } = await this.outcome(this.leader.service.streamBackup());
    const members = new MemberLines(() => 0);
    const lines: string[] = [];
    for (let isDone = false; !isDone;) {
      const events = await this.outcome(watch.next());
      isDone = events.at(-1)?.type === "caught-up";
      for (const entry of events.flatMap((it) => (it.type === "changes" ? it.entries : []))) {
        if (!isMemberKey(entry.key)) {
          lines.push(...members.ofKey(entry, undefined), keyLine(entry, undefined, 0));
        } else if (!isDerived(entry.key)) lines.push(...members.ofEntry(entry, undefined));
      }
    }
    watch.close();
    return contentsOf(lines, false);
  }
}

interface FollowOptions {
  readonly earlier?: Reader;
  readonly member?: Member;
  readonly shrink?: number;
}

/** It reads only when it is told to, so it stalls in between. */
export class Reader {
  readonly lines: string[];
  readonly stream: ChangeLines;
  readonly #group: FollowedGroup;

  constructor(group: FollowedGroup, stream: ChangeLines, earlier: readonly string[] = []) {
    this.#group = group;
    this.stream = stream;
    this.lines = [...earlier];
  }

  get marks(): Mark[] {
    return this.lines.filter(isMarkLine).map((line) => JSON.parse(line));
  }

  get resets(): number {
    return this.lines.filter((line) => line === '{"reset":true}').length;
  }

  /** Returns undefined at the end of the stream. */
  async read(): Promise<string[] | undefined> {
    const lines = (await this.#group.outcome(this.stream.next()))?.split("\n").slice(0, -1);
    this.lines.push(...(lines ?? []));
    return lines;
  }

  /** Reads until a whole part has only marks. Returns all that it has read. */
  async untilCurrent(): Promise<string[]> {
    const start = this.lines.length;
    for (let parts = 0; ; parts++) {
      const lines = await this.read();
      if (lines === undefined) throw new Error("the stream has ended");
      if (parts > 0 && lines.every(isMarkLine)) return this.lines.slice(start);
    }
  }
}

/** The keys that these lines leave, with their values or members. */
export function contentsOf(lines: readonly string[], isArchive = true): Record<string, unknown> {
  using state = new SortedBackup("all");
  for (const line of lines) state.add(line, "");
  const contents: Record<string, unknown> = {};
  for (const entry of state.entries()) {
    if (isArchive) refuseIncomplete(state, entry);
    const { key, value, raw, unixMs, collection } = entry;
    if (value !== undefined) contents[key] = { value, raw, unixMs };
    if (collection === undefined) continue;
    const members = Array.from(state.members(collection.id), ({ endsMs: _, ...member }) => member);
    contents[key] = { type: collection.type, members, unixMs };
  }
  return contents;
}

export async function startFollowed(options?: Partial<MemoryClusterOptions>) {
  const group = new FollowedGroup(options);
  await group.start();
  return group;
}
