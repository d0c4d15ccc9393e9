/** Preloaded into a profiled node: SIGUSR2 discards the samples so far, which are the warm-up. */
import { Session } from "node:inspector";

const session = new Session();
session.connect();
process.on("SIGUSR2", () => {
  for (const step of ["enable", "start", "stop", "start"]) session.post(`Profiler.${step}`);
});
