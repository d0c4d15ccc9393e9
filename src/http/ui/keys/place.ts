/** What all parts of the Keys view share. */

import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { Ask } from "../net/reply.ts";
import type { RouteParameters } from "../shell/route.ts";
import type { Changes } from "./changes.ts";
import type { KeyTree } from "./key-tree.ts";

export interface Place {
  /** The base paths for reads and writes. */
  readonly reads: string;
  readonly writes: string;
  readonly database: number;
  /** Sends requests on keys to that database. */
  readonly ask: Ask;
  readonly partitioned: boolean;
  readonly level: "local" | "linearizable";
  readonly tree: KeyTree;
  readonly changes: Changes;
  readonly isLive: () => boolean;
  /** The link to this view with some parameters changed. Undefined removes one. */
  readonly hrefWith: (changed: RouteParameters) => string;
}

export const PlaceContext = createContext<Place | undefined>(undefined);

export function usePlace(): Place {
  const place = useContext(PlaceContext);
  if (place === undefined) throw new Error("A part was rendered outside the Keys view.");
  return place;
}
