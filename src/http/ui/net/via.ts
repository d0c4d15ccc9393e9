/**
 * What to put before a path to reach the node with this name. The first node of `kvnode cluster` is
 * named `leader`, which alone would mean whichever node leads now.
 */
export function viaNode(name: string): string {
  return `/via/${name === "leader" ? "id:leader" : encodeURIComponent(name)}`;
}
