/** A command with its own advice for an unconfirmed write builds it from the response's fields. */
import { expect, test } from "bun:test";
import { sendOnce } from "#tools/cli/options/writes.ts";

test.each([
  [
    { error: "quorum_unreachable", acks: 1, required: 2 },
    "The quorum became unreachable (1 of 2 followers confirmed)",
  ],
  [{ error: "of_a_later_release" }, "The write ended with the error of_a_later_release"],
])("%j leads to kvnode settle, however the node words it", async (fields, problem) => {
  const body = { ...fields, outcome: "indeterminate", message: "Look at the key; then retry." };
  const fetch = () => Response.json(body, { status: 504 });
  await using node = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
  const options = { node: [node.url.origin], timeout: 30_000, idempotencyKey: "id" };
  await expect(sendOnce(options, { method: "POST", path: "/kv/a" }, "a")).rejects.toMatchObject({
    exitCode: 4,
    message:
      `${problem}; the write may or may not have been applied: ` +
      "run kvnode settle a id to find out.",
  });
});
