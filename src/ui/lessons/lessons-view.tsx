import type { RouteParameters } from "../shell/route.ts";

export function LessonsView(_props: { readonly parameters: RouteParameters }) {
  return null;
}
