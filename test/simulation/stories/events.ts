/** The events of a recording. They are plain data, and the same for groups and clusters. */
import type { Assignment } from "../../../src/api/assignment.ts";
import type { PeerMessage } from "../../../src/api/messages.ts";
import type { NodeState } from "../../../src/console/stories/story.ts";
import type { Route } from "../../../src/simulation/cuts.ts";
import type { Violation } from "../invariants/violation.ts";

/** A fault or operator action on one node. */
export type NodeAction =
  | {
      /** `drain` starts draining a worker, and `fill` stops it. */
      readonly does:
        | "kill"
        | "start"
        | "forget"
        | "promote"
        | "add"
        | "remove"
        | "full-disk"
        | "drain"
        | "fill"
        | "force";
      readonly node: number;
    }
  | { readonly does: "quorum"; readonly node: number; readonly writeQuorum: number }
  | { readonly does: "misname"; readonly node: number; readonly to: number | undefined };

/** Any fault or operator action. */
export type FaultAction =
  | NodeAction
  | { readonly does: "cut" | "heal"; readonly ways: readonly Route[] }
  | {
      readonly does: "break";
      readonly these: readonly number[];
      readonly those: readonly number[];
    }
  /** Messages on this link are held until the matching `arrive`. */
  | { readonly does: "slow"; readonly from: number; readonly to: number }
  | { readonly does: "arrive"; readonly from: number; readonly to: number }
  /** The schedule has ended: all nodes are running and all links are restored. */
  | { readonly does: "end-play" };

/** An assignment that the controller sends to a worker. */
export interface DecisionMessage {
  readonly type: "decision";
  readonly assignment: Assignment;
}

/** One operation on one key. `value` is meaningful for writes. */
export interface Part {
  readonly does: "write" | "read" | "delete" | "add" | "append";
  readonly key: string;
  readonly value: string;
}

/** A client's request. Several parts form a batch. */
export interface Question {
  readonly id: string;
  /** A precondition: the key must have exactly this value. */
  readonly condition: { readonly key: string; readonly value: string } | undefined;
  readonly parts: readonly Part[];
  /** The read waits until the node has this value or a newer one. */
  readonly atLeast?: string;
}

export interface Answer {
  /** `failed` means that the precondition did not hold. */
  readonly outcome: "ok" | "failed" | "refused" | "unknown";
  /** The value of each part's key afterward or, for a failed precondition, the actual value. */
  readonly found: readonly string[];
}

export type RecordedEvent =
  | {
      readonly kind: "sent";
      readonly id: number;
      readonly from: number;
      readonly to: number;
      readonly message: PeerMessage | DecisionMessage;
    }
  | { readonly kind: "arrived"; readonly id: number }
  | { readonly kind: "portrait"; readonly node: number; readonly portrait: NodeState }
  | { readonly kind: "deed"; readonly action: FaultAction }
  | { readonly kind: "asked"; readonly slot: number; readonly question: Question }
  | { readonly kind: "answered"; readonly question: Question; readonly answer: Answer }
  | { readonly kind: "broken"; readonly violation: Violation };

/** What `nameOf` returns for a missing value. */
export const ABSENT = "(absent)";
