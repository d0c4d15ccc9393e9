/** Reports running nodes that can't connect to other running nodes. */

import { nodeInSentence } from "#base/text/words.ts";
import type { Finding, Note } from "#core/contracts/api/overview.ts";
import type { StatusAnswer } from "#core/contracts/api/status.ts";
import { note } from "./note.ts";

/**
 * A node that started less than this long ago is ignored, because its peers may not have noticed it
 * yet.
 */
const NEW_MS = 3_000;

export interface PairedNode {
  readonly name: string;
  readonly address: string;
  /** Whether the node's leader or controller is in contact with it. */
  readonly isHeard?: boolean | undefined;
  readonly status?: Pick<StatusAnswer, "unreachable" | "uptimeMs"> | undefined;
}

/**
 * Warns about each running node that others can't connect to. A node that neither responds nor is
 * heard from is left out, because it is probably just down.
 */
export function pairWarnings(nodes: readonly PairedNode[]): Note[] {
  const running = nodes.filter(({ status, isHeard }) =>
    status ? (status.uptimeMs ?? NEW_MS) >= NEW_MS : isHeard,
  );
  return running.flatMap(({ name, address }) => {
    const failing = nodes.filter(({ status }) => status?.unreachable?.[address] !== undefined);
    const byReason = Map.groupBy(failing, ({ status }) => status?.unreachable?.[address]);
    return [...byReason].map(([reason, same]) =>
      note(
        `warning: ${same.length > 1 ? "The nodes" : "The node"} ` +
          `${same.map((one) => one.name).join(", ")} can't connect to ` +
          `${nodeInSentence(name)} at ${address} (${reason}).` +
          // A node that refuses a link has said what to do.
          (reason?.startsWith("refused: ") ? "" : " Check the firewall between them."),
      ),
    );
  });
}

/** Turns a healthy headline into a warning if some nodes can't connect to each other. */
export function unlessCut(headline: Finding, warnings: readonly Note[]): Finding {
  if (headline.tone !== "ok" || warnings.length === 0) return headline;
  return { ...headline, tone: "warn", title: "Some nodes can't connect to each other." };
}
