/** Stands in for the thread that syncs in the background, so that a test chooses its timing. */
import { fdatasyncSync } from "node:fs";
import { own } from "#base/files/drive.ts";

export class SyncThread {
  /** Each sync is two tasks: the system call, and the report of its result. */
  readonly tasks: (() => void)[] = [];
  isRunning = false;
  readonly #original = own.syncData;

  constructor() {
    own.syncData = (handle, done) => void this.tasks.push(() => this.#sync(handle, done));
  }

  run(index: number): void {
    this.tasks.splice(index, 1)[0]?.();
  }

  runAll(): void {
    while (this.tasks.length > 0) this.run(0);
  }

  [Symbol.dispose](): void {
    this.runAll();
    own.syncData = this.#original;
  }

  #sync(handle: number, done: (error: Error | null) => void): void {
    this.isRunning = true;
    try {
      fdatasyncSync(handle);
      this.tasks.push(() => done(null));
    } catch (error) {
      this.tasks.push(() => done(error as Error));
    } finally {
      this.isRunning = false;
    }
  }
}
