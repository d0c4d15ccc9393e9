/**
 * A closed loop: each client sends its next request when the previous one completes, with one
 * connection per target. The load adapts to the server, so latencies omit the requests that would
 * have arrived during a stall (coordinated omission).
 *
 * The driver shares the CPU with the nodes, so a request costs no promise, timer or closure, and
 * only one clock read.
 */
import { Connection } from "./connection.ts";
import { type LoadOptions, openAll, startSweep } from "./load.ts";
import type { Target } from "./load-spec.ts";
import type { RequestResult } from "./protocol.ts";
import { type LoadRecord, LoadRecorder } from "./record.ts";

export interface RoutedLoopOptions extends Omit<LoadOptions, keyof Target> {
  readonly targets: readonly Target[];
  readonly clients: number;
  /** Returns the index of a request's target; default: the first target. */
  readonly route?: (index: number, client: number) => number;
  /** No request is started after this time. */
  readonly seconds?: number;
}

/** Runs a load against a single target. */
export function runClosedLoop(
  options: LoadOptions & Pick<RoutedLoopOptions, "clients" | "seconds">,
): Promise<LoadRecord> {
  return runRoutedLoop({ ...options, targets: [options] });
}

export async function runRoutedLoop(options: RoutedLoopOptions): Promise<LoadRecord> {
  const { targets, clients, requests, request, route, seconds = Infinity, signal } = options;
  const rows = new Int32Array(clients);
  const sentAt = new Float64Array(clients);
  const done = Promise.withResolvers<void>();
  const onComplete = ({ id }: Connection, result: RequestResult) =>
    sendNext(id, recorder.complete(rows[id] ?? 0, sentAt[id] ?? 0, result));
  // The connection of client c to target t is at c * targets.length + t.
  const connections = Array.from({ length: clients }, (_, client) =>
    targets.map(
      ({ hostname, port }) => new Connection(client, { ...options, hostname, port }, onComplete),
    ),
  ).flat();
  await openAll(connections);
  const recorder = new LoadRecorder({ keepBodies: options.keepBodies ?? false });
  const endsAt = performance.now() + seconds * 1000;

  function sendNext(client: number, now: number): void {
    if (now >= endsAt || recorder.started >= requests || signal?.aborted) {
      if (recorder.completed === recorder.started) done.resolve();
      return;
    }
    const index = recorder.start();
    rows[client] = index;
    sentAt[client] = now;
    const target = route === undefined ? 0 : route(index, client);
    const connection = connections[client * targets.length + target];
    if (connection === undefined) throw new RangeError(`there is no target ${target}`);
    connection.send(request(index, client), now);
  }

  const report = () => options.onProgress?.(recorder.completed);
  const sweep = startSweep(connections, report);
  for (let client = 0; client < clients; client++) sendNext(client, performance.now());
  await done.promise;
  sweep.stop();
  report();
  const record = recorder.finish();
  for (const connection of connections) connection.close();
  return record;
}
