import type { RouteParameters } from "../shell/route.ts";

export function LabView(_props: { readonly parameters: RouteParameters }) {
  return null;
}
