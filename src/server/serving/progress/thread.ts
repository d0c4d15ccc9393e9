/** The program of the thread that reports progress to other nodes while the main thread works. */

import { silentLogger } from "#base/logging/log.ts";
import { dialDirectly, useDialer, useResolver } from "#base/net/dial.ts";
import { HttpConnection } from "#base/net/http-connection.ts";
import { REPORT_EVERY_MS } from "#base/scheduling/long-work.ts";
import { PEER_PATH, PROGRESS_HEADER } from "#core/contracts/interfaces/forward-port.ts";
import { type DialCredentials, SecureDialer } from "../../security/secure-dialer.ts";
import { ProgressCheck } from "./progress-check.ts";

declare const self: Worker;

/** The timeout of a report. It is long, because the recipient may be busy with long work too. */
const ANSWER_MS_MAX = 10_000;
/** A connection that was unused for longer may have been dropped silently. */
const IDLE_MS_MAX = 4_000;

export interface Recipient {
  readonly address: string;
  /** The name by which the recipient knows this node. */
  readonly knownAs: string;
}

/** Starts or updates the reports. The message `null` stops them. */
export interface ReportOrder {
  /** One element in shared memory, which the main thread advances. */
  readonly steps: Int32Array;
  readonly recipients: readonly Recipient[];
  readonly credentials: DialCredentials;
  /**
   * The IP addresses of the recipients' host names. They are passed in, because a DNS lookup in
   * this thread could take longer than the work being reported.
   */
  readonly known: ReadonlyMap<string, readonly string[]>;
}

const connections = new Map<string, HttpConnection>();
const unanswered = new Set<string>();
let recipients: readonly Recipient[] = [];
let timer: Timer | undefined;

self.onmessage = ({ data: order }: MessageEvent<ReportOrder | null>) => {
  if (order === null) {
    clearInterval(timer);
    timer = undefined;
    return;
  }
  const { material, ...others } = order.credentials;
  useDialer(new SecureDialer({ ...others, material: () => material, logger: silentLogger }));
  useResolver({
    async resolve(name) {
      const addresses = order.known.get(name);
      if (!addresses?.length) throw new Error(`the address of ${name} is unknown`);
      return addresses;
    },
  });
  recipients = order.recipients;
  timer ??= startReports(order.steps);
};

function startReports(steps: Int32Array): Timer {
  const sample = () => {
    const { user, system } = process.cpuUsage();
    return { atMs: performance.now(), steps: Atomics.load(steps, 0), cpuMs: (user + system) / 1e3 };
  };
  const check = new ProgressCheck(sample());
  const reportToAll = () => {
    if (check.passes(sample())) for (const recipient of recipients) void report(recipient);
  };
  reportToAll();
  return setInterval(reportToAll, REPORT_EVERY_MS);
}

async function report({ address, knownAs }: Recipient): Promise<void> {
  if (unanswered.has(address)) return;
  unanswered.add(address);
  try {
    const request = { method: "GET", path: PEER_PATH, headers: { [PROGRESS_HEADER]: knownAs } };
    await (await connectionTo(address)).exchange(request, ANSWER_MS_MAX);
  } catch {
    // Ignore the error. The main thread already logs why a node is unreachable.
  } finally {
    unanswered.delete(address);
  }
}

async function connectionTo(address: string): Promise<HttpConnection> {
  const known = connections.get(address);
  if (known?.usable && performance.now() - known.idleSinceMs < IDLE_MS_MAX) return known;
  known?.close();
  const socket = await dialDirectly(address, AbortSignal.timeout(ANSWER_MS_MAX));
  const connection = new HttpConnection(socket, address);
  connections.set(address, connection);
  return connection;
}
