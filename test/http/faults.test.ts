/** Internal errors, provoked with a deliberately faulty service. */
import { describe, expect, test } from "bun:test";
import { resolve } from "node:path";
import { type LogFields, silentLogger } from "#base/logging/log.ts";
import type { KvService } from "#core/contracts/interfaces/service.ts";
import { createApp } from "#server/http/app.ts";

const SECRET = "a detail that is nobody's business";

describe("an unexpected error", () => {
  for (const path of ["/digest", "/admin/store", "/get/a"]) {
    test(`at ${path} returns 500 internal, and its stack appears only in the log`, async () => {
      const logged: LogFields[] = [];
      const fail = (): never => {
        throw new Error(SECRET);
      };
      const service = { nodeId: "faulty", digest: fail, entries: fail, readLocal: fail };
      const app = createApp({
        service: service as unknown as KvService,
        logger: { ...silentLogger, error: (_event, fields = {}) => logged.push(fields) },
        maxValueBytes: 1024,
        pendingBytes: 1024,
        forwardTimeoutMs: 100,
        version: "0.0.0",
      });
      const answer = await app.fetch(new Request(`http://node${path}`));
      expect(answer.status).toBe(500);
      const text = await answer.text();
      expect([JSON.parse(text).error, JSON.parse(text).code]).toContain("internal");
      expect(text).not.toContain(SECRET);
      expect(logged).toHaveLength(1);
      expect(logged[0]?.stack).toContain(SECRET);
    });
  }
});

describe("a violated invariant", () => {
  test("becomes an uncaught exception, not just an error response", async () => {
    const program = `
      import { silentLogger } from "./src/base/logging/log.ts";
      import { invariant } from "./src/base/invariant.ts";
      import { createApp } from "./src/server/http/app.ts";
      const service = { nodeId: "broken", digest: () => invariant(false, "one is one") };
      const app = createApp({
        service, logger: silentLogger, version: "0",
        maxValueBytes: 1, pendingBytes: 1, forwardTimeoutMs: 1,
      });
      process.on("uncaughtException", (error) => {
        console.error(error.message);
        process.exit(70);
      });
      await app.fetch(new Request("http://node/digest"));
      await Bun.sleep(2000);
      process.exit(0);
    `;
    const child = Bun.spawn([process.execPath, "-e", program], {
      cwd: resolve(import.meta.dir, "../.."),
      stdout: "ignore",
      stderr: "pipe",
    });
    expect(await child.exited).toBe(70);
    expect(await new Response(child.stderr).text()).toContain("broken invariant: one is one");
  });
});
