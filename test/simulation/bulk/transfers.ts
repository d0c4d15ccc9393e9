/** Gives the processes their builds, counts bulk transfers, and checks the block files. */
import { crc32 } from "node:zlib";
import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import type { Build } from "#core/contracts/protocol/replica-state.ts";
import { createStream } from "#playground/simulation/draw.ts";
import type { Process } from "#playground/simulation/machine.ts";
import { chance, pick } from "../draw.ts";
import type { NodeMachine } from "../world/node-machine.ts";
import { DiskSize } from "./disk-size.ts";
import { DiskWithFiles } from "./disk-with-files.ts";
import type { CheckpointSums } from "./log.ts";
import { drawLogPace } from "./parameters.ts";

/** The fractions of the processes that run another build, and whose disk has no room for rows. */
const SHARES = { otherBuild: 0.1, refusesRows: 0.3 };
/** The fraction of the runs without a schedule whose disks have a size. */
const SIZED = 0.4;
const BLOCK_BYTES = [1, 100, 1_000];
/** A node tries again ten seconds after its rows were refused. */
const RELEASE_MS = 30_000;

export interface BulkSums extends CheckpointSums {
  acceptedOffers: number;
  /** Those that a follower has restored. */
  images: number;
  /** Those that were adopted. */
  files: number;
  startsFromFile: number;
}

interface BulkWorld {
  readonly parameters: {
    readonly seed: number;
    readonly schedule: string;
    readonly careless?: unknown;
    readonly rowsOnly?: boolean;
    readonly limits: { readonly bulkEntries?: number | undefined };
  };
  readonly machines: readonly NodeMachine[];
  broken(rule: "file" | "released" | "room", message: string): void;
  pollUntil(holds: () => boolean, timeoutMs: number): boolean;
}

export class BulkTransfers {
  readonly #world: BulkWorld;
  readonly #sums = {
    acceptedOffers: 0,
    images: 0,
    startsFromFile: 0,
    begunCheckpoints: 0,
    adoptedCheckpoints: 0,
    canceledCheckpoints: 0,
  };
  /** Includes those that were replaced. */
  readonly #disks = new Set<DiskWithFiles>();
  /** The slots that were sent no image since their last offer. */
  readonly #offered = new Set<number>();
  /** The followers and groups whose last offer was an alternative to a catch-up. */
  readonly #offeredCatchUp = new Set<string>();
  /** By follower and group, the end of an image that was sent completely. */
  readonly #imageEnds = new Map<string, number>();
  #isHealed = false;

  constructor(world: BulkWorld) {
    this.#world = world;
  }

  get sums(): BulkSums {
    const files = this.#disks.values().reduce((sum, { adoptions }) => sum + adoptions, 0);
    return { ...this.#sums, files };
  }

  /** Returns the build of the new process. */
  starting({ disk, id }: NodeMachine, process: Process): Build | undefined {
    const { name } = process;
    const { seed, limits, schedule } = this.#world.parameters;
    const random = createStream(seed, `bulk transfer of ${name}`);
    const isOn = limits.bulkEntries !== undefined;
    if (disk instanceof DiskWithFiles) {
      this.#disks.add(disk);
      this.#sums.startsFromFile += Number(disk.hasAdoptedFile);
      if (schedule === "none" && chance(createStream(seed, "disk sizes"), SIZED)) {
        disk.size ??= new DiskSize(createStream(seed, `disk size of ${name}`));
        disk.filled = (problem) => this.#world.broken("room", `${id}'s disk is full: ${problem}`);
      }
      // No room is enough for a file that stays while the data grows without a limit.
      const mayRefuse = isOn && !this.#isHealed && disk.size === undefined;
      disk.refusesRows = mayRefuse && chance(random, SHARES.refusesRows);
      this.#addLog(disk, process);
    }
    return isOn ? { id: chance(random, SHARES.otherBuild) ? "2" : "1", crc32 } : undefined;
  }

  #addLog(disk: DiskWithFiles, { name, clock }: Process): void {
    const { seed, schedule, careless, rowsOnly } = this.#world.parameters;
    const random = createStream(seed, `log of ${name}`);
    const isRandom = schedule === "none" && careless === undefined && !rowsOnly;
    disk.logHost = {
      pace: isRandom ? drawLogPace(seed, random) : undefined,
      // Each block is padded, which a node does not foresee, and a disk with a size would notice.
      ...(disk.size === undefined && { blockBytes: isRandom ? pick(random, BLOCK_BYTES) : 1 }),
      random,
      sums: this.#sums,
      after: (ms, call) => void clock.after(ms, call),
    };
  }

  died(machine: NodeMachine, { machineUp }: Process): void {
    if (!machineUp && machine.disk instanceof DiskWithFiles) machine.disk.losePower();
    this.#check(machine);
  }

  sent(message: PeerMessage, to: number): void {
    if (message.type === "offerSnapshot") {
      this.#offered.add(to);
      this.#offeredCatchUp[message.from > 0 ? "add" : "delete"](`${to} ${message.group}`);
    } else if (message.type === "image") {
      const { index, count, group, upTo } = message;
      this.#offered.delete(to);
      if (index === count - 1) this.#imageEnds.set(`${to} ${group}`, upTo);
    } else if (message.type === "page") {
      const name = `${to} ${message.group}`;
      // The pages go on from there only if the follower has confirmed the image.
      this.#sums.images += Number(this.#imageEnds.get(name) === message.page.from);
      this.#imageEnds.delete(name);
    }
  }

  logged(event: string, { slot, disk }: NodeMachine, group = 0): void {
    const accepts = event === "follower.snapshot" && this.#offered.delete(slot);
    if (accepts) this.#sums.acceptedOffers += 1;
    if (!(disk instanceof DiskWithFiles)) return;
    if (accepts && this.#offeredCatchUp.has(`${slot} ${group}`)) disk.optional.add(group);
    if (event === "follower.stale") disk.optional.delete(group);
  }

  heal(): void {
    this.#isHealed = true;
    for (const disk of this.#disks) disk.refusesRows = false;
  }

  /** Waits until no running node has a file, and checks the rows that have replaced them. */
  conclude(): void {
    const world = this.#world;
    for (const { logHost } of this.#disks) if (logHost) logHost.pace = undefined;
    const hasFile = ({ disk, process }: NodeMachine) =>
      process !== undefined && disk instanceof DiskWithFiles && disk.directory.names.length > 0;
    if (!world.pollUntil(() => !world.machines.some(hasFile), RELEASE_MS)) {
      const id = world.machines.find(hasFile)?.id;
      world.broken("released", `${id} still has a file after ${RELEASE_MS} ms`);
    }
    for (const machine of world.machines) this.#check(machine);
  }

  #check({ id, disk }: NodeMachine): void {
    const problem = disk instanceof DiskWithFiles && disk.findProblem();
    if (problem) this.#world.broken("file", `${id}: ${problem}`);
  }
}
