/**
 * A process that only commits: `bun commit-forever.ts DIRECTORY`. Each transaction has ten new
 * entries and the group record, and its number is printed once it is on disk. It runs until it is
 * killed.
 */
import { emptyRecord } from "#core/contracts/protocol/group-record.ts";
import { openSqliteStorage } from "#core/storage/sqlite.ts";

const ENTRIES = 10;

const storage = openSqliteStorage({ directory: process.argv[2] ?? "", nodeId: "the-other" });
let first = 1;
for (const { record } of storage.load()) first = record.watermark + 1;
for (let transaction = first; ; transaction++) {
  const entries = Array.from({ length: ENTRIES }, (_, index) => ({
    key: `${index}-of-${transaction}`,
    value: JSON.stringify("x".repeat(100 * index)),
    epoch: 1,
    sequence: transaction,
  }));
  const record = { ...emptyRecord("memory"), watermark: transaction };
  storage.commit([{ group: 0, entries, record }]);
  process.stdout.write(`${transaction}\n`);
}
