/**
 * Refuses commits while a file in use is removed or replaced, and says what to do then; see
 * src/core/storage/LOST-FILES.md.
 */
import { resolve } from "node:path";
import { withHttps } from "#base/endpoints/loopback.ts";
import type { Logger } from "#base/logging/log.ts";
import { kvnode } from "#base/text/terms.ts";
import { shellWord } from "#base/text/words.ts";
import { FilesLost, StorageError } from "#core/contracts/interfaces/storage.ts";
import type { CommonSettings } from "../config/settings.ts";

/** How often a process checks its files. */
export const CHECK_FILES_EVERY_MS = 500;
/** A commit checks the files itself if the last check is this old, as after a stall. */
const CHECK_AGE_MS_MAX = 1_000;

export interface FileGuardParts {
  /** Checks the files. The error has no advice. */
  findLoss(): FilesLost | undefined;
  advice(): string;
  readonly logger: Logger;
}

export class FileGuard {
  readonly #parts: FileGuardParts;
  #checkedAtMs = performance.now();
  /** The error while files are lost. It is made once, so that the advice stays the same. */
  #loss: FilesLost | undefined;

  constructor(parts: FileGuardParts) {
    this.#parts = parts;
  }

  /** The result of the last check. */
  get loss(): FilesLost | undefined {
    return this.#loss;
  }

  check(): FilesLost | undefined {
    const { findLoss, advice, logger } = this.#parts;
    const found = findLoss();
    this.#checkedAtMs = performance.now();
    if (found === undefined) this.#loss = undefined;
    else if (this.#loss === undefined) {
      this.#loss = new FilesLost(`${found.message} ${advice()}`);
      logger.error("storage.files_lost", { reason: this.#loss.message });
    }
    return this.#loss;
  }

  commit<Changes>(storage: { commit(changes: Changes): void }, changes: Changes): void {
    const isDue = this.#loss || performance.now() - this.#checkedAtMs > CHECK_AGE_MS_MAX;
    if (isDue && this.check()) throw this.#loss;
    try {
      storage.commit(changes);
    } catch (error) {
      // A lost file can also show as another error, whose advice would be wrong.
      throw (error instanceof StorageError && this.check()) || error;
    }
  }
}

const MOVE_BACK = "If you only moved files, move them back.";

export function nodeFlagOf({ address, security }: CommonSettings): string {
  return `--node ${shellWord(security.tls.TLS_CERT ? withHttps(address) : address)}`;
}

/** The advice for a member, a worker, or a single node under `kvnode serve`. */
export function adviceForNode(settings: CommonSettings, isWorker: boolean): string {
  const { nodeId, dataDirectory = "" } = settings;
  const node = nodeFlagOf(settings);
  // A backup replaces a file of the same name, which may be the only copy of another node's data.
  const time = new Date().toISOString().replace(/[-:]|\.\d+/g, "");
  const file = `rescued-${nodeId.replace(/[^\w.-]/g, "_")}-${time}.kvbackup`;
  const restore = isWorker
    ? "restore the backup into a new cluster"
    : `run \`${kvnode("restore", file, node)}\``;
  return (
    `${MOVE_BACK} Otherwise this node's memory may be the only copy of its data, so first run ` +
    `\`${kvnode("backup", file, "--stale", node)}\`, and keep that file in a safe place. Then ` +
    `stop the node, move any files that are left in ${resolve(dataDirectory)} elsewhere, and ` +
    `start the node again. If no other node has the data, ${restore}.`
  );
}

export function adviceForController(): string {
  return (
    `${MOVE_BACK} Otherwise first run \`${kvnode("backup", "FILE", "--node", "WORKER")}\`, ` +
    "because the workers still serve. Then stop the controller, which saves its state, and " +
    "follow the event storage.rescued in its log. If that fails, restore the backup into a new " +
    "cluster."
  );
}
