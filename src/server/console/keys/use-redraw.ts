/** Redraws a component whose state is outside Preact. */
import { useEffect, useMemo, useState } from "preact/hooks";

/** Returns a function that redraws the component, at most once in `pauseMs`. */
export function useRedraw(pauseMs = 0): () => void {
  const [, setDrawn] = useState(0);
  return useMemo(() => {
    let state: "idle" | "pausing" | "due" = "idle";
    const redraw = () => {
      if (state !== "idle") {
        state = "due";
        return;
      }
      state = "pausing";
      setDrawn((drawn) => drawn + 1);
      setTimeout(() => {
        const isDue = state === "due";
        state = "idle";
        if (isDue) redraw();
      }, pauseMs);
    };
    return redraw;
  }, [pauseMs]);
}

/** Returns `performance.now()`, and redraws the component every second while `ticks` is true. */
export function useNow(ticks: boolean): number {
  const redraw = useRedraw();
  useEffect(() => {
    const timer = ticks ? setInterval(redraw, 1_000) : undefined;
    return () => clearInterval(timer);
  }, [ticks, redraw]);
  return performance.now();
}
