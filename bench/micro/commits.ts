/** The cost of a commit by number of entries, in memory and on disk, and of a bare fsync. */
import {
  closeSync,
  fdatasyncSync,
  mkdtempSync,
  openSync,
  rmSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bench, group, summary } from "mitata";
import type { Storage } from "#core/contracts/interfaces/storage.ts";
import { emptyRecord } from "#core/contracts/protocol/group-record.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { createMemoryStorage } from "#core/storage/memory.ts";
import { openSqliteStorage } from "#core/storage/sqlite.ts";

const KEYS = 10_000;
const VALUE = JSON.stringify("x".repeat(100));
/** What SQLite writes for each page of a small commit. */
const FRAME_BYTES = 24 + 4_096;
/** The file is overwritten in a cycle, like the WAL. */
const FRAMES = 2_000;

/** Registers the benchmarks. `stop` removes their files. */
export function benchCommits(): { stop(): void } {
  const directory = mkdtempSync(join(tmpdir(), "kvnode-bench-"));
  const disk = openSqliteStorage({ directory: join(directory, "data"), nodeId: "bench" });
  const memory = createMemoryStorage();
  const frames = join(directory, "frames");
  writeFileSync(frames, Buffer.alloc(FRAMES * FRAME_BYTES));
  const file = openSync(frames, "r+");
  // Flush the whole file first, so that each measured sync writes only one page.
  fdatasyncSync(file);
  const frame = Buffer.alloc(FRAME_BYTES);
  let written = 0;
  group("the minimum for a commit: one write and one fsync", () => {
    bench("write 4 KiB and fdatasync", () => {
      written += 1;
      writeSync(file, frame, 0, FRAME_BYTES, (written % FRAMES) * FRAME_BYTES);
      fdatasyncSync(file);
    });
  });
  for (const entries of [1, 10, 100]) {
    summary(() => {
      group(`commit of ${entries}`, () => {
        bench(`in memory, ${entries} entries`, committing(memory, entries));
        bench(`on disk, ${entries} entries, one fsync`, committing(disk, entries));
      });
    });
  }
  return {
    stop() {
      closeSync(file);
      disk.close();
      rmSync(directory, { recursive: true });
    },
  };
}

/** Each call commits entries for random keys, together with the group record. */
function committing(storage: Storage, count: number): () => void {
  let sequence = 0;
  const nextEntry = (): Entry => {
    sequence += 1;
    const key = `key-${Math.floor(Math.random() * KEYS)}`;
    return { key, value: VALUE, epoch: 1, sequence };
  };
  return () => {
    const entries = Array.from({ length: count }, nextEntry);
    const record = { ...emptyRecord("memory"), watermark: sequence };
    storage.commit([{ group: 0, entries, record }]);
  };
}
