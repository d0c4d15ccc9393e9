/** The nodes to send a request to, in the order in which they are tried. */
export class NodeOrder {
  readonly #known: Set<string>;
  /** The node that accepted the last write, or the one reported as leader. It is tried first. */
  #preferred: string | undefined;

  constructor(nodes: readonly string[]) {
    this.#known = new Set(nodes);
  }

  /** The configured and added nodes. The preferred node need not be one of them. */
  get known(): ReadonlySet<string> {
    return this.#known;
  }

  add(node: string): void {
    this.#known.add(node);
  }

  /** Returns the first node that is not in `tried`, or undefined if all of them are. */
  next(tried?: ReadonlySet<string>): string | undefined {
    return [this.#preferred, ...this.#known].find((node) => node && !tried?.has(node));
  }

  prefer(node: string): void {
    this.#preferred = node;
  }

  /** Stops preferring a node that has failed. */
  demote(node: string): void {
    if (this.#preferred === node) this.#preferred = undefined;
  }
}
