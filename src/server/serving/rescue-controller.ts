/** The rescue of a controller: a new database with the records that it has loaded and committed. */
import { chmodSync, renameSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { DATABASE_FILE } from "#base/process/data-names.ts";
import { shellWord } from "#base/text/words.ts";
import { isPresent } from "#base/tolerate.ts";
import type { StoredRecord } from "#core/contracts/interfaces/controller-store.ts";
import { StorageError } from "#core/contracts/interfaces/storage.ts";
import { CONTROLLER_SCHEMA } from "#core/storage/formats/schema.ts";
import { openControllerStore } from "#core/storage/sqlite-controller.ts";
import type { ControllerSettings } from "../config/settings.ts";
import type { RescueFormat } from "./rescue.ts";

/** Keeps a copy of the records, because an overwritten database can't be read again. */
export class ControllerRecords implements RescueFormat {
  readonly suffix = ".db";
  readonly #settings: ControllerSettings;
  /** As JSON, because the controller may change an object after its commit. */
  readonly #records = new Map<string, string>();

  constructor(settings: ControllerSettings) {
    this.#settings = settings;
  }

  /** Undefined if there are no records. */
  get bytes(): number | undefined {
    return this.#records.values().reduce((sum, text) => sum + text.length, 0) || undefined;
  }

  note(changes: readonly StoredRecord[]): void {
    for (const { kind, id, value } of changes) {
      if (value === undefined) this.#records.delete(`${kind} ${id}`);
      else this.#records.set(`${kind} ${id}`, JSON.stringify({ kind, id, value }));
    }
  }

  write(path: string): void {
    const directory = `${path}.d`;
    // A loaded record does not say which version it needs.
    const since = CONTROLLER_SCHEMA.versionMax;
    const records = [...this.#records.values()].map((text) => JSON.parse(text) as StoredRecord);
    using stack = new DisposableStack();
    const store = openControllerStore({ directory, nodeId: this.#settings.nodeId });
    stack.defer(() => rmSync(directory, { recursive: true }));
    try {
      store.commit(records.map((record) => ({ ...record, since })));
    } finally {
      store.close();
    }
    // A WAL that the close could not merge would have records that the file lacks.
    if (isPresent(join(directory, `${DATABASE_FILE}-wal`))) {
      throw new StorageError("the disk is full or failing");
    }
    chmodSync(join(directory, DATABASE_FILE), 0o600);
    renameSync(join(directory, DATABASE_FILE), path);
  }

  howToLoad(path: string): string {
    const directory = resolve(this.#settings.dataDirectory);
    const copy = `cp -p ${shellWord(path)} ${shellWord(join(directory, DATABASE_FILE))}`;
    return (
      `To continue from that file, stop the controller, move any files named kvnode.* out of ` +
      `${directory}, run \`mkdir -p ${shellWord(directory)} && ${copy}\`, and start it again.`
    );
  }
}
