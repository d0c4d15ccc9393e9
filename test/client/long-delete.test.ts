/** How the client and the CLI read a prefix delete that is long or fails. */
import { expect, test } from "bun:test";
import { EXIT } from "#base/process/exit-code.ts";
import { connect } from "#tools/client/connect.ts";
import { errorOf } from "../support/checks/client-error.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { startScriptedNode } from "../support/stand-ins/scripted-node.ts";

const PROGRESS = '{"deleted":1000}\n{"deleted":2000}\n';
const INTERRUPTED = { error: "interrupted", message: "It stopped.", outcome: "indeterminate" };

function lines(text: string): Response {
  return new Response(text, { headers: { "content-type": "application/x-ndjson" } });
}

test("the client reports the progress, and returns the total", async () => {
  const node = startScriptedNode(() => lines(`${PROGRESS}{"deleted":2500,"done":true}\n`));
  const seen: number[] = [];
  const deleting = connect(node.url).deletePrefix("a", { onProgress: (n) => seen.push(n) });
  expect(await deleting.finally(() => node.stop())).toEqual({ deleted: 2500 });
  expect(seen).toEqual([1000, 2000]);
});

test.each([
  ["an error", () => lines(`${PROGRESS}${JSON.stringify(INTERRUPTED)}\n`), "interrupted"],
  ["no total", () => lines(PROGRESS), "unreachable"],
])("a response with %s is no success", async (_name, respond, code) => {
  const node = startScriptedNode((call) => (call.startsWith("DELETE") ? respond() : undefined));
  const outcome = "indeterminate";
  expect(await errorOf(connect(node.url).deletePrefix("a"))).toMatchObject({ code, outcome });
  const ended = await runKvnode(["delete", "--prefix", "a", "--yes", "--node", node.url]);
  expect(ended).toMatchObject({ code: EXIT.indeterminate, stdout: "" });
});
