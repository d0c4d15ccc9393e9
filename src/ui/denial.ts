/** What the page shows when the user's token is not allowed to read `/status`. */
import type { Headline } from "./cluster-headline.ts";
import type { Ask, Reply } from "./reply.ts";

export interface Denial {
  readonly node: string;
  readonly role: string;
  /** Whether the page can still read and write the token's keys. */
  readonly hasKeys: boolean;
  readonly headline: Headline;
}

/** Returns undefined unless `/status` rejected the token. */
export async function denialOf({ body }: Reply, ask: Ask): Promise<Denial | undefined> {
  if (body.error !== "forbidden" && body.error !== "unauthenticated") return undefined;
  const health = (await ask({ path: "/health" })).body;
  const who = { node: String(health.node ?? "node"), role: String(health.role ?? "node") };
  if (body.error === "unauthenticated") {
    const title = "Your token is no longer valid.";
    const sentence = "Reload the page and enter a valid token as the password.";
    return { ...who, hasKeys: false, headline: { tone: "bad", title, sentence } };
  }
  const hasKeys = who.role !== "controller";
  // Keep the part that names token and prefix. The advice after the semicolon is for API clients.
  const title = String(body.message).replace(/;[^;]*$/, ".");
  const sentence = hasKeys
    ? "Viewing the node status requires a token without a prefix."
    : "Open a worker's page to use those keys. The controller's page requires a token without " +
      "a prefix.";
  return { ...who, hasKeys, headline: { tone: "warn", title, sentence } };
}
