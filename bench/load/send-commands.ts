import { sum } from "simple-statistics";
import { BenchError } from "../runner/bench-error.ts";
import type { Target } from "./load-spec.ts";
import { redis, toCommand } from "./protocols/redis.ts";
import { runClosedLoop } from "./routed-loop.ts";

const FILL = { clients: 4, pipeline: 250, timeoutMs: 60_000 };

/** Sends numbered Redis commands in pipelines. Throws BenchError if one fails. */
export async function sendCommands(
  target: Target,
  count: number,
  command: (number: number) => string[],
): Promise<void> {
  const { pipeline, ...load } = FILL;
  const encode = (number: number) => toCommand(...(number < count ? command(number) : ["PING"]));
  const { failures, errorText } = await runClosedLoop({
    ...target,
    ...load,
    requests: Math.ceil(count / pipeline),
    codec: redis({ replicas: 0, pipeline }).codec,
    request: (index) =>
      Buffer.from(
        Array.from({ length: pipeline }, (_, at) => encode(index * pipeline + at)).join(""),
      ),
  });
  if (sum(Object.values(failures)) === 0) return;
  throw new BenchError(`Writing the data failed: ${errorText ?? JSON.stringify(failures)}`);
}
