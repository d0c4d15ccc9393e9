/** A keep-alive must not change what any release looks at to tell the kinds of lines apart. */
import { expect, test } from "bun:test";
import { RESET } from "#core/contracts/api/backup.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { BackupOutput } from "#server/http/kv/backup-output.ts";

const HEAD = { kvnode: "backup", format: 2, made: "today" } as const;
const KEY = '{"key":"a","value":1}';
const REMOVAL = '{"in":"H1","removed":"Zg=="}';

test.each([
  { kind: "a key", written: [KEY], sent: [`${KEY} `] },
  { kind: "a member", written: [REMOVAL], sent: ['{"in": "H1","removed":"Zg=="}'] },
  { kind: "resets", written: [`${KEY}\n${RESET}`, RESET], sent: [`${KEY} `, RESET, RESET] },
])("a keep-alive after $kind goes where readers ignore it", async ({ written, sent }) => {
  const clock = new VirtualClock();
  const output = new BackupOutput(clock);
  const stream = new ReadableStream<Uint8Array>(
    { start: (controller) => output.start(controller, HEAD) },
    { highWaterMark: 10 },
  );
  for (const lines of written) output.write(`${lines}\n`);
  await clock.advance(1_000);
  output.keepAlive();
  output.keepAlive();
  output.end({ moment: 0, entries: 1, resets: 0 });
  const lines = (await new Response(stream).text()).split("\n");
  expect(lines.slice(1, -2)).toEqual([...sent]);
});
