/** Storage that persists nothing. A node without a data directory is empty after a restart. */
import type { Storage } from "../contracts/interfaces/storage.ts";

export function createMemoryStorage(): Storage {
  return { durable: false, load: () => [], commit() {}, staged: () => [], close() {} };
}
