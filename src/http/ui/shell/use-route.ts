/** The current route, as state of a component. */
import { useEffect, useMemo, useState } from "preact/hooks";
import { type Route, routeOf, type ViewName } from "./route.ts";

/** Follows the URL. `home` is the view for a URL that names none. */
export function useRoute(home: ViewName): Route {
  const [fragment, setFragment] = useState(location.hash);
  useEffect(() => {
    const follow = () => setFragment(location.hash);
    addEventListener("hashchange", follow);
    follow();
    return () => removeEventListener("hashchange", follow);
  }, []);
  return useMemo(() => routeOf(fragment, home), [fragment, home]);
}

/** Goes to a link from `hrefOf`. With `replace`, the Back button skips the current URL. */
export function navigate(href: string, { replace = false } = {}): void {
  if (replace) location.replace(href);
  else location.assign(href);
}
