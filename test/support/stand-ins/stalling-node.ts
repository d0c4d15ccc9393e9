/** A stand-in for a node that freezes after the first line of a backup. */
import { serveLocally } from "./local-server.ts";
export function startStallingNode(): { readonly url: string; stop(): Promise<void> } {
  const head = '{"kvnode":"backup","format":1,"made":"2026-01-31T12:00:00.000Z"}\n';
  const server = serveLocally(
    () =>
      new Response(new ReadableStream({ start: (body) => body.enqueue(Buffer.from(head)) }), {
        headers: { "content-type": "application/x-ndjson" },
      }),
  );
  return { url: server.url.origin, stop: () => server.stop(true) };
}
