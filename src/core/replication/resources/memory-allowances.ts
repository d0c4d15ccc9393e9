/** How far a node's data may exceed its limit. Each allowance is measured from the limit. */
import { toDataBytes } from "./memory-units.ts";

/** The *margin* is the excess of normal operation. Beyond it, a node is overfull. */
export function marginDataBytes(limitBytes: number): number {
  return toDataBytes(limitBytes) / 16;
}

export function isOverfull(node: { limitBytes: number; roomDataBytes: number }): boolean {
  return -node.roomDataBytes > marginDataBytes(node.limitBytes);
}

/**
 * The *overdraft* lets a queue's consumers write on a full node. It ends at 1.1 times the limit,
 * because the rest up to 1.25 times is left for running requests.
 */
export function overdraftDataBytes(limitBytes: number): number {
  return toDataBytes(1.1 * limitBytes) - toDataBytes(limitBytes);
}

/** The part of the overdraft that deleted data may take until it is freed. */
export function reclaimableDataBytesMax(limitBytes: number): number {
  return overdraftDataBytes(limitBytes) / 2;
}
