import { expect, test } from "bun:test";
import { PROGRESS_HEADER } from "#core/contracts/interfaces/forward-port.ts";
import type { ReportOrder } from "#server/serving/progress/thread.ts";

test("the progress thread reaches a name at the address that it is given", async () => {
  const report = Promise.withResolvers<string | null>();
  await using peer = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch({ headers }) {
      report.resolve(headers.get(PROGRESS_HEADER));
      return new Response();
    },
  });
  const thread = new Worker(import.meta.resolve("#server/serving/progress/thread.ts"));
  thread.postMessage({
    steps: new Int32Array(new SharedArrayBuffer(4)),
    recipients: [{ address: `http://peer.test:${peer.port}`, knownAs: "busy" }],
    credentials: { material: {}, requiresTls: false, secrets: undefined },
    known: new Map([["peer.test", ["127.0.0.1"]]]),
  } satisfies ReportOrder);
  expect(await report.promise).toBe("busy");
  thread.terminate();
});
