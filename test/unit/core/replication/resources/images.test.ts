/** The limits on the time, memory and disk space of the images that a leader takes. */
import { expect, test } from "bun:test";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { Replica } from "#core/entries/replica.ts";
import { Images, type OutgoingImage } from "#core/replication/resources/images.ts";
import { blockDirectory } from "#core/storage/block-files/block-directory.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../../support/runner/temporary-directory.ts";
import { entriesOf } from "../../storage/storage-model.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const replica = new Replica();
for (const entry of entriesOf("key", 2_000)) replica.apply(entry);

const PLACES = ["memory", "disk"] as const;

/** Each reading of the time takes `stepMs`. */
class SlowClock extends VirtualClock {
  stepMs = 0;
  spentMs = 0;

  override nowMs(): number {
    this.spentMs += this.stepMs;
    return this.spentMs;
  }
}

/** Only `place` has room. */
function setUp(place: (typeof PLACES)[number]) {
  const path = newDirectory();
  writeFileSync(join(path, "kvnode.db"), "");
  const room = { memory: { roomDataBytes: 0 }, disk: { roomDataBytes: 0 } };
  room[place].roomDataBytes = 4 * replica.imageBytes;
  const directory = { ...blockDirectory(path), spareBytes: () => room.disk.roomDataBytes };
  const [clock, build] = [new SlowClock(), { id: "1", crc32 }];
  const images = new Images({ clock, memory: room.memory, build, directory, pieceBytes: 1_000 });
  function expectNothingHeld(): void {
    room.memory.roomDataBytes = replica.imageBytes;
    expect([images.placeFor(replica), directory.list()]).toEqual(["memory", []]);
  }
  const take = () => images.take(replica, false) as OutgoingImage;
  return { images, take, clock, path, directory, room: room[place], expectNothingHeld };
}

const piecesOf = (image: OutgoingImage) =>
  Array.from({ length: image.count }, () => image.nextPiece());

test("an image on disk has the pieces of one in memory", () => {
  const [inMemory, onDisk] = [setUp("memory"), setUp("disk")];
  const pieces = piecesOf(inMemory.take());
  expect(pieces).not.toContain(undefined);
  expect(piecesOf(onDisk.take())).toEqual(pieces);
  expect(onDisk.directory.list()).toEqual(["image-1"]);
  inMemory.expectNothingHeld();
});

test("images share the spare memory", () => {
  const { take, room } = setUp("memory");
  room.roomDataBytes = 1.5 * replica.imageBytes;
  const first = take();
  expect(take()).toBeUndefined();
  first.drop();
  expect(take()).toBeDefined();
});

test.each([...PLACES])("%s: an image ends when writes need its room", (place) => {
  const { take, room, expectNothingHeld } = setUp(place);
  const image = take();
  expect(image.nextPiece()).toBeDefined();
  room.roomDataBytes = 0;
  expect([image.nextPiece(), take()]).toEqual([undefined, undefined]);
  image.drop();
  expectNothingHeld();
});

test.each([...PLACES])("%s: a slow copy is cut short, unless writes wait anyway", (place) => {
  const { images, take, clock, expectNothingHeld } = setUp(place);
  clock.stepMs = 30;
  expect(take()).toBeUndefined();
  expect(images.isGoodTimeFor(replica)).toBe(false);
  clock.spentMs *= 3;
  expect(images.isGoodTimeFor(replica)).toBe(true);
  const image = images.take(replica, true);
  expect(image).toBeDefined();
  image?.drop();
  expectNothingHeld();
});

test("a damaged or failing disk yields no piece", () => {
  const { take, directory, path } = setUp("disk");
  const [damaged, missing] = [take(), take()];
  directory.write("image-1", { position: 9, parts: [Buffer.from("damage")], synced: false });
  expect(damaged.nextPiece()).toBeUndefined();
  rmSync(path, { recursive: true });
  expect([missing.nextPiece(), take()]).toEqual([undefined, undefined]);
});

test("a replica with a manual entry gets no image", () => {
  const manual = new Replica();
  manual.apply({ key: "key", value: "1", epoch: 0, sequence: 1 });
  expect(setUp("memory").images.take(manual, true)).toBeUndefined();
});

test("only a small copy is made beside clients", () => {
  const { images, clock } = setUp("memory");
  const large = new Replica();
  large.apply({ key: "a", value: JSON.stringify("v".repeat(2 ** 22)), epoch: 1, sequence: 1 });
  clock.scheduler.served();
  clock.spentMs += 50;
  expect([replica, large].map((it) => images.isGoodTimeFor(it))).toEqual([true, false]);
  clock.spentMs += 50;
  expect(images.isGoodTimeFor(large)).toBe(true);
});
