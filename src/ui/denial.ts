/** What the page says where the person's token may not ask for the status. */
import type { Headline } from "./cluster-headline.ts";
import type { Ask, Reply } from "./reply.ts";

export interface Denial {
  readonly node: string;
  readonly role: string;
  /** Whether this page can still read and write the token's keys. */
  readonly hasKeys: boolean;
  readonly headline: Headline;
}

/** Undefined unless the status was refused for the token. */
export async function denialOf({ body }: Reply, ask: Ask): Promise<Denial | undefined> {
  if (body.error !== "forbidden" && body.error !== "unauthenticated") return undefined;
  const health = (await ask({ path: "/health" })).body;
  const who = { node: String(health.node ?? "node"), role: String(health.role ?? "node") };
  if (body.error === "unauthenticated") {
    const title = "Your token is not valid any more.";
    const sentence = "Reload the page, and give a valid one as the password.";
    return { ...who, hasKeys: false, headline: { tone: "bad", title, sentence } };
  }
  const hasKeys = who.role !== "controller";
  // The node's sentence names token and prefix; its advice, behind the semicolon, is for one call.
  const title = String(body.message).replace(/;[^;]*$/, ".");
  const sentence = hasKeys
    ? "The state of the nodes needs a token without a prefix."
    : "Open a worker's page for those keys; the controller's needs a token without a prefix.";
  return { ...who, hasKeys, headline: { tone: "warn", title, sentence } };
}
