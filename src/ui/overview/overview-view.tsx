import type { RouteParameters } from "../shell/route.ts";

export function OverviewView(_props: { readonly parameters: RouteParameters }) {
  return null;
}
