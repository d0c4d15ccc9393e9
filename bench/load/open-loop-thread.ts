/** The thread of open-loop.ts. */
import { mainThreadMs } from "../cluster/process-use.ts";
import {
  type FromThread,
  keyOf,
  newKeyAmong,
  type OpenLoopResult,
  type OpenLoopSpec,
  type ToThread,
  VALUE,
} from "./open-loop.ts";
import { PolledSockets } from "./polled-sockets.ts";
import type { Answer, Protocol } from "./protocol.ts";
import { redis, toCommand } from "./protocols/redis.ts";
import { summarize } from "./statistics.ts";

declare const self: Worker;

/** Waking takes about this long, so the thread wakes early and spins for the remainder. */
const WAKE_MS = 0.03;
/** A pause is measured from the first PING that meets it, so it may be longer by this much. */
const PING_EVERY_MS = 2;
/** How long the requests that are overdue at the end may still take. */
const DRAIN_MS_MAX = 5_000;
const PING = Buffer.from(toCommand("PING"));

class Load {
  readonly #spec: OpenLoopSpec;
  readonly #sockets: PolledSockets;
  readonly #protocol: Protocol;
  readonly #intervalMs: number;
  readonly #startMs = performance.now();
  /** The numbers of the first measured request, and of the one after the last. */
  readonly #first: number;
  #end: number;
  #next = 0;
  /** It is encoded before it is due. */
  #request: Uint8Array;
  readonly #idle: number[];
  /** The number of each connection's last request. */
  readonly #inFlight: number[] = [];
  /** By the number of the request; 0 until its reply. */
  readonly #latenciesMs: Float64Array;
  readonly #lateMs: number[] = [];
  /** When a connection last became free after all had been busy. */
  #freedAtMs = 0;
  /** For each probed server, its CPU time when the PING in flight was sent. */
  readonly #pingedAtCpuMs: (number | undefined)[] = [];
  #pingDueMs: number;
  #pauseMs = 0;
  #errorText: string | undefined;

  constructor(spec: OpenLoopSpec, sockets: PolledSockets) {
    this.#spec = spec;
    this.#sockets = sockets;
    this.#protocol = redis(spec.protocol);
    this.#intervalMs = 1_000 / spec.perSecond;
    this.#first = Math.round((spec.leadInSeconds ?? 0) * spec.perSecond);
    this.#end = this.#first + Math.round(spec.seconds * spec.perSecond);
    this.#latenciesMs = new Float64Array(this.#end);
    this.#idle = Array.from({ length: spec.connections }, (_, index) => index);
    this.#request = this.#encodeNext();
    // Between two requests, so that it delays neither.
    this.#pingDueMs = this.#dueMs(this.#first + 0.5);
  }

  run(stop: Int32Array): OpenLoopResult {
    const before = process.threadCpuUsage();
    while (this.#next < this.#end || this.#idle.length < this.#spec.connections) {
      const nowMs = performance.now();
      if (nowMs > this.#dueMs(this.#end) + DRAIN_MS_MAX) break;
      if (Atomics.load(stop, 0) !== 0) {
        this.#end = Math.min(this.#end, Math.ceil((nowMs - this.#startMs) / this.#intervalMs));
      }
      const sendsInMs = this.#sendDue();
      if (nowMs >= this.#pingDueMs) this.#ping(nowMs);
      const waitMs = Math.min(sendsInMs - WAKE_MS, this.#pingDueMs - nowMs, PING_EVERY_MS);
      this.#sockets.poll(waitMs, this.#onAnswer);
    }
    const { user, system } = process.threadCpuUsage(before);
    const endMs = performance.now();
    for (const index of this.#spec.probed.keys()) this.#endPause(index);
    const measured = this.#latenciesMs.subarray(this.#first, this.#end);
    return {
      latency: summarize(measured.map((ms, at) => ms || endMs - this.#dueMs(this.#first + at))),
      unanswered: measured.filter((ms) => ms === 0).length,
      errorText: this.#errorText,
      seconds: measured.length / this.#spec.perSecond,
      pauseMs: this.#pauseMs,
      driverLateMs: summarize(this.#lateMs).p50,
      driverCores: (user + system) / 1_000 / (endMs - this.#startMs),
    };
  }

  #dueMs(request: number): number {
    return this.#startMs + request * this.#intervalMs;
  }

  /** Returns the time until it can send again without a reply. */
  #sendDue(): number {
    while (this.#next < this.#end && this.#idle.length > 0) {
      const dueMs = this.#dueMs(this.#next);
      const lateMs = performance.now() - dueMs;
      if (lateMs < 0) return -lateMs;
      const connection = this.#idle.shift() as number;
      this.#sockets.send(connection, this.#request);
      if (dueMs >= this.#freedAtMs) this.#lateMs.push(lateMs);
      this.#inFlight[connection] = this.#next++;
      this.#request = this.#encodeNext();
    }
    return Number.POSITIVE_INFINITY;
  }

  #encodeNext(): Uint8Array {
    const { keys, inserts, ttlSeconds } = this.#spec;
    const existing = keyOf(Math.floor(Math.random() * keys));
    if (this.#next % 2 === 0) return this.#protocol.encode({ kind: "get", key: existing });
    const key = inserts ? newKeyAmong(keys) : existing;
    return this.#protocol.encode({ kind: "put", key, value: VALUE, ttlSeconds });
  }

  #ping(nowMs: number): void {
    while (this.#pingDueMs <= nowMs) this.#pingDueMs += PING_EVERY_MS;
    for (const [index, { processId }] of this.#spec.probed.entries()) {
      if (this.#pingedAtCpuMs[index] !== undefined) continue;
      this.#pingedAtCpuMs[index] = mainThreadMs(processId);
      this.#sockets.send(this.#spec.connections + index, PING);
    }
  }

  #endPause(index: number): void {
    const [beforeMs, server] = [this.#pingedAtCpuMs[index], this.#spec.probed[index]];
    if (beforeMs === undefined || server === undefined) return;
    this.#pauseMs = Math.max(this.#pauseMs, mainThreadMs(server.processId) - beforeMs);
    this.#pingedAtCpuMs[index] = undefined;
  }

  readonly #onAnswer = (index: number, { failure, body }: Answer): void => {
    if (failure) this.#errorText ??= body;
    if (index >= this.#spec.connections) {
      this.#endPause(index - this.#spec.connections);
      return;
    }
    const [request, nowMs] = [this.#inFlight[index] as number, performance.now()];
    this.#latenciesMs[request] = nowMs - this.#dueMs(request);
    if (this.#idle.length === 0) this.#freedAtMs = nowMs;
    this.#idle.push(index);
  };
}

function report(message: FromThread): void {
  self.postMessage(message);
}

self.onmessage = async ({ data: { spec, stop } }: MessageEvent<ToThread>) => {
  try {
    // Collect the previous load's garbage now, not during this one.
    Bun.gc(true);
    using sockets = new PolledSockets();
    for (let opened = 0; opened < spec.connections; opened++) {
      await sockets.open(spec.target, redis(spec.protocol).codec());
    }
    for (const server of spec.probed) await sockets.open(server, redis({ replicas: 0 }).codec());
    report("started");
    report({ result: new Load(spec, sockets).run(stop) });
  } catch (error) {
    report({ error: `The load failed: ${error instanceof Error ? error.message : error}` });
  }
};
