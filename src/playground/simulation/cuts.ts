/**
 * Network cuts between nodes, per direction. Cuts may overlap, and a route reopens when the last
 * cut that covers it heals.
 */

/** One direction between two nodes, by slot. */
export interface Route {
  readonly from: number;
  readonly to: number;
}

export class Cuts {
  readonly #nodes: number;
  readonly #depth: number[];
  readonly #healed: () => void;

  /** `healed` is called whenever a route may have reopened. */
  constructor(nodes: number, healed: () => void) {
    this.#nodes = nodes;
    this.#depth = new Array(nodes * nodes).fill(0);
    this.#healed = healed;
  }

  isCut(from: number, to: number): boolean {
    return (this.#depth[from * this.#nodes + to] ?? 0) > 0;
  }

  /** Cuts these routes. The returned function heals them; calling it again does nothing. */
  cut(routes: readonly Route[]): () => void {
    this.#add(routes, 1);
    let open = false;
    return () => {
      if (!open) {
        open = true;
        this.#add(routes, -1);
        this.#healed();
      }
    };
  }

  #add(routes: readonly Route[], change: number): void {
    for (const { from, to } of routes) {
      const at = from * this.#nodes + to;
      this.#depth[at] = (this.#depth[at] ?? 0) + change;
    }
  }
}

/** Both directions between each node of one set and each different node of the other. */
export function routesBetween(these: readonly number[], those: readonly number[]): Route[] {
  return these.flatMap((one) =>
    those.flatMap((other) =>
      one === other
        ? []
        : [
            { from: one, to: other },
            { from: other, to: one },
          ],
    ),
  );
}
