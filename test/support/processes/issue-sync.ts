/**
 * Issues certificates for fixtures that are built synchronously. Web Crypto is asynchronous, so a
 * thread runs this file and does the work, while the caller blocks.
 */
import { MessageChannel, receiveMessageOnPort, Worker, workerData } from "node:worker_threads";
import type { CertificateOrder, KeyPair } from "#tools/cli/certificates/issue.ts";

const ISSUE_MS_MAX = 30_000;

let thread: ReturnType<typeof startThread> | undefined;

export function issueSync(order: CertificateOrder): KeyPair {
  thread ??= startThread();
  const { port, replies } = thread;
  const before = Atomics.load(replies, 0);
  port.postMessage(order);
  Atomics.wait(replies, 0, before, ISSUE_MS_MAX);
  const reply = receiveMessageOnPort(port)?.message ?? new Error("no certificate was issued");
  if (reply instanceof Error) throw reply;
  return reply;
}

function startThread() {
  const { port1: port, port2: orders } = new MessageChannel();
  const replies = new Int32Array(new SharedArrayBuffer(4));
  new Worker(import.meta.path, { workerData: { orders, replies }, transferList: [orders] }).unref();
  return { port, replies };
}

if (workerData?.orders) {
  const { orders, replies } = workerData;
  const { issueCertificate } = await import("#tools/cli/certificates/issue.ts");
  orders.on("message", async (order: CertificateOrder) => {
    orders.postMessage(await issueCertificate(order).catch((error: Error) => error));
    Atomics.add(replies, 0, 1);
    Atomics.notify(replies, 0);
  });
}
