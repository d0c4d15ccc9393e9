/** The reports of removals that a node ignores, which it keeps only to warn about them. */

import type { Clock } from "#base/clock.ts";
import { withHttps } from "#base/endpoints/loopback.ts";
import type { Logger } from "#base/logging/log.ts";
import type { Holder } from "../../contracts/api/rescue.ts";
import { MEMBERS_MAX } from "../../entries/group/membership.ts";
import * as advice from "./advice.ts";
import type { IgnoredReport } from "./removal-reports.ts";

/** How long a warning outlasts the last report. The reporter is asked again twice in that time. */
const KEPT_MS = 75_000;

interface Parts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly hello: Holder;
  readonly overTls?: boolean | undefined;
}

export class IgnoredReports {
  readonly #parts: Parts;
  readonly #reports = new Map<string, { readonly warning: string; readonly atMs: number }>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** The warnings, by the reporter's address. */
  get warnings(): Record<string, string> {
    return Object.fromEntries([...this.#reports].map(([from, { warning }]) => [from, warning]));
  }

  has(reporter: string): boolean {
    return this.#reports.has(reporter);
  }

  /** Notes what the node at this address reports now, which may be nothing. */
  note(reporter: string, report: IgnoredReport | undefined): void {
    if (report === undefined) {
      this.#reports.delete(reporter);
      return;
    }
    const { clock, logger, hello, overTls } = this.#parts;
    const isNew = !this.has(reporter);
    if (isNew && this.#reports.size >= MEMBERS_MAX) return;
    const { reason } = advice.ignoredReport(hello, reporter, report);
    const warning = overTls ? withHttps(reason) : reason;
    if (isNew) logger.warn("removal.ignored", { reporter, reason: warning });
    this.#reports.set(reporter, { warning, atMs: clock.nowMs() });
  }

  /** Forgets the reports that are old, or that `isSettled`. */
  prune(isSettled: (reporter: string) => boolean): void {
    for (const [reporter, { atMs }] of this.#reports) {
      const isOld = this.#parts.clock.nowMs() - atMs > KEPT_MS;
      if (isOld || isSettled(reporter)) this.#reports.delete(reporter);
    }
  }
}
