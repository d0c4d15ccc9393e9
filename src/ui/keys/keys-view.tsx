import type { RouteParameters } from "../shell/route.ts";

export function KeysView(_props: { readonly parameters: RouteParameters }) {
  return null;
}
