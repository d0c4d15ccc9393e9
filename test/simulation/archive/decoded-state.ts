/** The state that some lines of an archive lead to, as the real readers decode it. */
import { isEntryLine, isLibraryLine, RESET } from "#core/contracts/api/backup.ts";
import { versionIn } from "#core/contracts/api/changes.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import { LIBRARY_PREFIX } from "#core/entries/keys/internal-keys.ts";
import { refuseIncomplete } from "#tools/cli/archive/stored-state.ts";
import { readBackupEntry } from "#tools/cli/transfer/backup-format.ts";
import { SortedBackup } from "#tools/cli/transfer/sorted-backup.ts";
import { type Contents, type Held, heldIn, stringText, type TtlText } from "./contents.ts";

export class DecodedState implements Disposable {
  readonly #sorted = new SortedBackup("all");
  readonly #versions = new Map<string, string | undefined>();
  readonly #libraries = new Map<string, Held>();
  readonly #ttlText: TtlText;
  #contents: Contents | undefined;

  constructor(ttlText: TtlText) {
    this.#ttlText = ttlText;
  }

  add(line: string): void {
    this.#contents = undefined;
    this.#sorted.add(line, "");
    if (line === RESET) this.#libraries.clear();
    else if (isLibraryLine(line)) this.#addLibrary(JSON.parse(line));
    else if (isEntryLine(line)) {
      const { db, key } = readBackupEntry(line);
      this.#versions.set(storedKey(db, key), versionIn(line));
    }
  }

  /** `nowMs` is the true Unix time. Throws UsageError where a restore would. */
  read(nowMs: number): Contents {
    if (this.#contents !== undefined) return this.#contents;
    const contents = new Map(this.#libraries);
    for (const entry of this.#sorted.entries()) {
      refuseIncomplete(this.#sorted, entry);
      const key = storedKey(entry.db, entry.key);
      const held = heldIn(this.#sorted, entry, { nowMs, ttlText: this.#ttlText });
      if (held) contents.set(key, { ...held, version: this.#versions.get(key) ?? "none" });
    }
    this.#contents = contents;
    return contents;
  }

  [Symbol.dispose](): void {
    this.#sorted[Symbol.dispose]();
  }

  #addLibrary({ library, base64 }: { library: string; base64?: string }): void {
    const key = LIBRARY_PREFIX + library;
    if (base64 === undefined) {
      this.#libraries.delete(key);
      return;
    }
    const content = stringText({ value: atob(base64), type: "string" });
    this.#libraries.set(key, { version: "", content, ttls: "" });
  }
}
