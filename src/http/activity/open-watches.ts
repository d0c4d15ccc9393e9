/** The watches and blocking reads that clients have open, for `GET /clients`. */
import type { Excerpt, OpenWatch } from "../../api/activity.ts";
import { tokenOf } from "../access/caller.ts";
import type { Connections } from "../server/connections.ts";

export class OpenWatches {
  readonly #open = new Set<Omit<OpenWatch, "ageMs"> & { readonly openedAtMs: number }>();
  readonly #connections: Connections | undefined;

  constructor(connections: Connections | undefined) {
    this.#connections = connections;
  }

  /** Lists the watch until the returned function is called. */
  add(request: Request, kind: OpenWatch["kind"], prefix: string): () => void {
    const address = this.#connections?.endpointOf(request) ?? "unknown";
    const tokenName = tokenOf(request)?.name ?? "";
    const watch = { address, tokenName, kind, prefix, openedAtMs: performance.now() };
    this.#open.add(watch);
    return () => this.#open.delete(watch);
  }

  list(limit: number): Excerpt<OpenWatch> {
    const nowMs = performance.now();
    const items = [...this.#open.values().take(limit)].map(({ openedAtMs, ...watch }) => {
      return { ...watch, ageMs: Math.round(nowMs - openedAtMs) };
    });
    return { count: this.#open.size, items };
  }
}
