import type { OverviewNode } from "../../api/overview.ts";

/**
 * What to put before a path to reach this very node. One that is named like an alias, such as the
 * first `leader` of `kvnode cluster`, goes by its host and port.
 */
export function viaOf({ name, address }: Pick<OverviewNode, "name" | "address">): string {
  return `/via/${name === "leader" ? new URL(address).host : encodeURIComponent(name)}`;
}
