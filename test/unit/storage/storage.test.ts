/** Runs the storage contract against the in-memory and SQLite implementations. */
import { createMemoryStorage } from "../../../src/storage/memory.ts";
import { openSqliteStorage } from "../../../src/storage/sqlite.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/temporary-directory.ts";
import { describeStorage } from "./storage-contract.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);

describeStorage("the in-memory storage", {
  durable: false,
  newPlace: () => ({ open: createMemoryStorage }),
});

/** No log, two logs that are checkpointed constantly, and the default. */
for (const spanBytesMax of [0, 600, 4_000, undefined]) {
  const log = spanBytesMax === undefined ? "" : `, with spans of ${spanBytesMax} bytes`;
  const bounded = spanBytesMax === undefined ? {} : { spanBytesMax };
  describeStorage(`the storage on disk${log}`, {
    durable: true,
    newPlace: () => {
      const directory = newDirectory();
      return { open: () => openSqliteStorage({ directory, nodeId: "node", ...bounded }) };
    },
  });
}
