/** The keys that the clients of the long run write, as opposed to those that are loaded first. */

export const OWN_PREFIX = "soak-";
export const SESSION_PREFIX = `${OWN_PREFIX}session:`;
export const COUNTER_KEY = `${OWN_PREFIX}counter`;
export const LOCK_KEY = `${OWN_PREFIX}lock`;
/** Written to get a version that a node must reach. */
export const MARKER_KEY = `${OWN_PREFIX}marker`;

/** Lists the keys in this node's own replica. Throws if the node refuses a page. */
export async function listKeys(node: string, prefix: string): Promise<string[]> {
  const keys: string[] = [];
  for (let after: string | null = prefix; after !== null; ) {
    const response = await fetch(`${node}/kv?prefix=${prefix}&limit=1000&after=${after}`);
    const page = (await response.json()) as { items: { key: string }[]; next: string | null };
    for (const { key } of page.items) keys.push(key);
    after = page.next;
  }
  return keys;
}
