/** A short day with a backlog. Draining it writes over 50,000 entries in one script. */
import { testBacklog } from "./backlog-day.ts";

testBacklog("bullmq", 26_000);
