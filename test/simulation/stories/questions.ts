/** Converts simulated clients' requests and responses to the form that stories use. */

import { type LoggedOperation, nameOf } from "../invariants/operation-log.ts";
import type { Request } from "../transactions/requests.ts";
import type { Answer, Part, Question } from "./events.ts";

/** A request, and its response once there is one. */
export interface Conversation {
  readonly question: Question;
  readonly answer: () => Answer | undefined;
}

/** Converts an operation on a single key. */
export function plainConversation(operation: LoggedOperation): Conversation {
  const { id, kind, key, value } = operation;
  const parts = [{ does: kind, key, value: nameOf(value) }];
  return {
    question: { id: `operation ${id}`, condition: undefined, parts },
    answer() {
      const { outcome } = operation;
      return outcome && { outcome, found: [nameOf(operation.value)] };
    },
  };
}

/** Converts a batch or conditional request. */
export function jointConversation(request: Request): Conversation {
  const { id, condition, operations } = request;
  const parts = operations.map((operation): Part => {
    const { key } = operation;
    switch (operation.do) {
      case "put":
        return { does: "write", key, value: nameOf(operation.value) };
      case "add":
        return { does: "add", key, value: String(operation.by) };
      case "get":
        return { does: "read", key, value: "" };
      default:
        return { does: "delete", key, value: "" };
    }
  });
  const only = condition && { key: condition.key, value: nameOf(condition.value) };
  return {
    question: { id: `request ${id}`, condition: only, parts },
    answer() {
      const { outcome, results = [], found } = request;
      const seen = outcome === "failed" ? [found] : results;
      return outcome && { outcome, found: seen.map(nameOf) };
    },
  };
}
