/**
 * One publisher and many subscribers over the Redis protocol. The publisher sends its next pipeline
 * when every subscriber has received the previous one, so no backlog counts as throughput.
 */
import { Client } from "./client.ts";
import { type LoadOptions, openAll, startSweep } from "./load.ts";
import type { Target } from "./load-spec.ts";
import { type Codec, SERVED } from "./protocol.ts";
import { toCommand } from "./protocols/redis.ts";
import { type LoadRecord, LoadRecorder } from "./record.ts";
import { valueFor } from "./workload.ts";

export interface FanOutOptions extends Omit<LoadOptions, "request"> {
  readonly subscribers: number;
  /** Messages per request. */
  readonly pipeline: number;
  readonly valueBytes: number;
  readonly seconds: number;
}

const NOTHING = new Uint8Array();

/** Records one row per pipeline. Ends at the first failure, which puts the streams out of step. */
export async function runFanOut(options: FanOutOptions): Promise<LoadRecord> {
  const { pipeline, valueBytes, signal } = options;
  // The server may not have noticed yet that the subscribers of the previous load are gone.
  const channel = `news-${crypto.randomUUID().slice(0, 8)}`;
  const counts = Buffer.from(`:${options.subscribers}\r\n`.repeat(pipeline));
  let expected = Buffer.from(`*3${toCommand("subscribe", channel).slice(2)}:1\r\n`);
  const connect = (bytes: () => Buffer) =>
    new Client(urlOf(options), { ...options, codec: () => exactly(bytes) });
  const publisher = connect(() => counts);
  const subscribers = Array.from({ length: options.subscribers }, () => connect(() => expected));
  const clients = [publisher, ...subscribers];
  await openAll(clients);
  let completed = 0;
  const sweep = startSweep(clients, () => options.onProgress?.(completed));
  const subscribe = Buffer.from(toCommand("SUBSCRIBE", channel));
  let results = await Promise.all(subscribers.map((each) => each.send(subscribe)));
  const failed = () => results.find(({ failure }) => failure !== undefined);

  const recorder = new LoadRecorder({ keepBodies: false });
  const endsAt = performance.now() + options.seconds * 1000;
  do {
    const [row, sentAt] = [recorder.start(), performance.now()];
    const messages = Array.from({ length: pipeline }, (_, index) => {
      return valueFor(row * pipeline + index, valueBytes);
    });
    const encode = (word: string) =>
      Buffer.from(messages.map((message) => toCommand(word, channel, message)).join(""));
    expected = encode("message");
    if (!failed()) {
      const deliveries = subscribers.map((each) => each.send(NOTHING));
      const published = await publisher.send(encode("PUBLISH"));
      results = published.failure ? [published] : await Promise.all(deliveries);
    }
    if (recorder.complete(row, sentAt, failed() ?? SERVED) >= endsAt) break;
  } while (++completed < options.requests && !failed() && !signal?.aborted);
  sweep.stop();
  const record = recorder.finish();
  for (const client of clients) client.close();
  return record;
}

function urlOf({ hostname, port }: Target): string {
  return `redis://${hostname}:${port}`;
}

/** A response consists of exactly these bytes. */
function exactly(expected: () => Buffer): Codec {
  let received = 0;
  return {
    feed(chunk) {
      const bytes = expected();
      const end = received + chunk.length;
      if (end > bytes.length || chunk.compare(bytes, received, end) !== 0) {
        const body = `unexpected reply ${JSON.stringify(chunk.toString())}`;
        return { status: 0, body, last: true, failure: "wrong" };
      }
      received = end % bytes.length;
      return received === 0 ? SERVED : undefined;
    },
  };
}
