/**
 * The effect of one write on one key. The leader creates an entry once, and it is immutable: the
 * same object goes to the leader's replica, the storage batch and the outgoing frame.
 */
import type { Version } from "./version.ts";

export interface Entry extends Version {
  /** 1–1,024 bytes as UTF-8. */
  readonly key: string;
  /** The value's JSON, byte for byte as the client sent it. Undefined marks a tombstone. */
  readonly value: string | undefined;
}
