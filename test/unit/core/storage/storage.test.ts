/** Runs the storage contract against the in-memory and SQLite implementations. */
import { createMemoryStorage } from "#core/storage/memory.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { open } from "./node-files.ts";
import { describeStorage } from "./storage-contract.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);

describeStorage("the in-memory storage", {
  durable: false,
  newPlace: () => ({ open: createMemoryStorage }),
});

/** No log, two logs that are checkpointed constantly, and the default. */
for (const spanBytesMax of [0, 600, 4_000, undefined]) {
  const log = spanBytesMax === undefined ? "" : `, with spans of ${spanBytesMax} bytes`;
  describeStorage(`the storage on disk${log}`, {
    durable: true,
    newPlace: () => {
      const directory = newDirectory();
      return { open: () => open(directory, spanBytesMax) };
    },
  });
}
