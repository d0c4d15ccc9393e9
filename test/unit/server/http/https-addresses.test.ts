/** With TLS, the addresses of nodes are shown with https, but a URL in a client's data is not. */
import { expect, test } from "bun:test";
import { createLogger } from "#base/logging/log-output.ts";
import { showHttps } from "#server/http/server/https-addresses.ts";

const PLAIN = "http://a:1";

test.each([
  ["not_leader", "https://a:1"],
  ["forbidden", PLAIN],
])("the error %s shows %s", async (error, message) => {
  const handle = showHttps(() => Response.json({ error, message: PLAIN }, { status: 403 }));
  const response = await handle(new Request("https://127.0.0.1/kv/a"));
  expect(await response.json()).toEqual({ error, message });
});

test("the log quotes a key as it is", () => {
  const lines: unknown[] = [];
  const options = { nodeId: "a", logLevel: "info", logFormat: "json", hasTls: true } as const;
  const logger = createLogger(options, (line) => lines.push(JSON.parse(line)));
  logger.warn("key.repaired", { key: PLAIN, members: [PLAIN] });
  expect(lines).toMatchObject([{ key: PLAIN, members: ["https://a:1"] }]);
});
