/** A group of three with disks, in which a hundred keys are enough for a bulk transfer. */
import { expect } from "bun:test";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import type { GroupMessage } from "#core/contracts/protocol/messages.ts";
import type { NodeSettings } from "#core/replication/options.ts";
import { blockFilesIn } from "#core/storage/database/data-directory.ts";
import { filesIn } from "#core/storage/disk/operator-file.ts";
import type { KeptStorages } from "../../../support/in-process/kept-storages.ts";
import { type Member, MemoryCluster } from "../../../support/in-process/memory-cluster.ts";
import { putAt } from "../../../support/in-process/writes.ts";
import { recordedLog } from "../../../support/stand-ins/recorded-log.ts";
import { rewriteMessages } from "./tampering-network.ts";

export const BUILD = { id: "1", crc32 };
export const KEYS = 100;
export const SMALL = {
  bulkEntries: 10,
  catchUpBytes: 512,
  catchUpFits: true,
  linkQueueBytes: 8_192,
};
export const VALUE = JSON.stringify("v".repeat(200));

export class BulkGroup extends MemoryCluster {
  readonly current = this.follower(0);
  readonly late = this.follower(1);
  /** Every message so far. */
  readonly messages: GroupMessage[] = [];
  readonly events: () => string[];
  readonly storages: KeptStorages;
  instead = (message: GroupMessage) => [message];

  constructor(storages: KeptStorages, settings: Partial<NodeSettings> = {}) {
    const { logger, events } = recordedLog();
    super({
      followers: 2,
      writeQuorum: 1,
      logger,
      createStorage: storages.createWithFiles,
      createFile: (id, name) => filesIn(join(storages.root, id))(name),
    });
    this.events = events;
    this.storages = storages;
    for (const member of this.members) {
      Object.assign(member.settings, SMALL, settings);
      member.build = BUILD;
    }
    rewriteMessages(this.network, (message) => {
      this.messages.push(message);
      return this.instead(message);
    });
  }

  /** Starts the group, and stops `late` when it has this many keys. */
  async startAndLeave(keys = 3): Promise<void> {
    await this.start();
    await this.fill("old", keys);
    await this.clock.advance(2_000);
    this.late.stop();
  }

  async fill(prefix: string, keys = KEYS, { service } = this.leader): Promise<void> {
    for (let first = 0; first < keys; first += 10) {
      const put = (_: unknown, at: number) => putAt(service, `${prefix}${first + at}`, VALUE);
      await this.outcome(Promise.all(Array.from({ length: Math.min(10, keys - first) }, put)));
    }
  }

  sent(type: GroupMessage["type"]): number {
    return this.messages.filter((message) => message.type === type).length;
  }

  logged(event: string): number {
    return this.events().filter((each) => each === event).length;
  }

  /** How many snapshots were begun for an offer or after a discarded image, and images taken. */
  get transfers() {
    return { snapshots: this.logged("follower.snapshot"), images: this.logged("follower.image") };
  }

  filesOf({ settings }: Member): string[] {
    return blockFilesIn(join(this.storages.root, settings.nodeId));
  }

  /** Starts `late`, and holds its traffic once it has confirmed a part of an image. */
  async stallInImage(): Promise<void> {
    this.late.start();
    await this.untilHolds(() => this.messages.some((it) => "received" in it && it.received > 0));
    this.stall(1);
    expect(this.messages.some((it) => it.type === "image" && it.index === it.count - 1)).toBe(
      false,
    );
    expect(this.late.service.status().rebuilding).toBe(true);
  }

  /** Waits until all running nodes are ready and equal. */
  async converge(): Promise<void> {
    const isReady = (member: Member) => !member.running || member.service.readiness().ready;
    await this.untilHolds(() => this.members.every(isReady) && new Set(this.digests()).size === 1);
  }

  /** Restarts `late`, and checks its data before a leader can supply any. */
  async expectStored(): Promise<void> {
    const before = this.digests();
    this.late.restart();
    expect(this.digests()).toEqual(before);
    await this.converge();
  }
}
