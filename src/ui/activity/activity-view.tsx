import type { RouteParameters } from "../shell/route.ts";

export function ActivityView(_props: { readonly parameters: RouteParameters }) {
  return null;
}
