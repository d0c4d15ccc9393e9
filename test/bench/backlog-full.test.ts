/** A day with a backlog at the size of the benchmark. */
import { testBacklog } from "./backlog-day.ts";

for (const library of ["bullmq", "rq", "sidekiq"] as const) testBacklog(library, 300_000);
