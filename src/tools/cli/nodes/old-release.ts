/** The one refusal for nodes that are too old for this command line. */
import type { ErrorCode } from "#base/errors.ts";
import type { Answer, Reply } from "../../client/exchange.ts";
import { OldReleaseError } from "./errors.ts";

const OLDEST_RELEASE = "1.0.0-rc.3";

/** How every release refuses a route, a parameter or a field that it lacks. */
const UNKNOWN: readonly unknown[] = [
  "not_found",
  "method_not_allowed",
  "invalid_request",
] satisfies ErrorCode[];

/** Whether the node's age may be the cause of this reply. A 404 for a missing key has that key. */
export function mayLackRequest({ body }: Reply): boolean {
  return UNKNOWN.includes(body.error) && body.key === undefined;
}

/** Throws if the status comes from an older node. Releases before 0.8 do not name themselves. */
export function refuseOldRelease(url: string, { role, release = "0.0.0" }: Answer): void {
  if (role === undefined || Bun.semver.order(String(release), OLDEST_RELEASE) >= 0) return;
  throw new OldReleaseError(
    `${url} runs a release before ${OLDEST_RELEASE}: use the kvnode of that release, or upgrade ` +
      "the node.",
  );
}
