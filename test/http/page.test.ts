/** `GET /` serves a self-contained page to browsers, and a text summary to other clients. */
import { afterAll, describe, expect, test } from "bun:test";
import { call } from "../support/http/call.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";

const BROWSER = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8";

const group = await startHttpGroup({ followers: 1, writeQuorum: 1 });
const url = group.leader.url;
afterAll(() => group.stop());

describe("the response at /", () => {
  test.each(["*/*", "text/plain", "application/json", "text/html;q=0, */*", "", ',;/="'])(
    "is plain text for Accept: %p",
    async (accept) => {
      const { headers, text } = await call("GET", `${url}/`, undefined, { accept });
      expect(headers.get("content-type")).toStartWith("text/plain");
      expect(headers.get("vary")).toBe("accept");
      expect(text).toStartWith("kvnode: a replicated key-value store. This is leader, a leader");
      expect(text).toContain("/swagger");
    },
  );

  test.each([BROWSER, "TEXT/HTML", "text/plain, text/html;q=0.5", 'text/html;note="a;q=0;b"'])(
    "is HTML for Accept: %p",
    async (accept) => {
      for (const node of group.nodes) {
        const { status, headers, text } = await call("GET", `${node.url}/`, undefined, { accept });
        expect(status).toBe(200);
        expect(headers.get("content-type")).toBe("text/html; charset=utf-8");
        expect(headers.get("vary")).toBe("accept");
        expect(text).toStartWith("<!doctype html>");
      }
    },
  );
});

describe("the page", () => {
  test("loads its assets only from this node, and all of them exist", async () => {
    const { text } = await call("GET", `${url}/`, undefined, { accept: BROWSER });
    const named = [...text.matchAll(/\b(?:src|href)="([^"]*)"/g)].map((match) => match[1] ?? "");
    expect(named.toSorted()).toEqual(["/ui/icon.svg", "/ui/page.css", "/ui/page.js"]);
    expect(text).not.toMatch(/<script(?![^>]*\bsrc=)|<style|\bstyle=|\bon\w+=/);
    for (const path of named) {
      const part = await call("GET", url + path);
      expect([path, part.status]).toEqual([path, 200]);
      expect(part.headers.get("x-content-type-options")).toBe("nosniff");
      expect(part.text.length).toBeGreaterThan(100);
      // XML namespaces look like URLs, but are never fetched.
      const withoutNames = part.text.replaceAll("http://www.w3.org/", "");
      expect(withoutNames.match(/https?:\/\/\w[^\s"'`)]*/g)).toBeNull();
    }
  });

  test("has a content security policy that blocks everything else", async () => {
    const { headers } = await call("GET", `${url}/`, undefined, { accept: BROWSER });
    const policy = headers.get("content-security-policy") ?? "";
    expect(policy).toStartWith("default-src 'none'; script-src 'self'; style-src 'self'");
    expect(policy).toContain("require-trusted-types-for 'script'");
    expect(policy).not.toMatch(/unsafe|https?:|\*/);
  });
});

test("the playground is at most 500 KB with gzip, and allows only its own script", async () => {
  const get = (headers: Record<string, string>) =>
    fetch(`${url}/playground`, { headers, decompress: false });
  const packed = await get({ "accept-encoding": "br, gzip" });
  expect(packed.headers.get("content-encoding")).toBe("gzip");
  const bytes = Buffer.from(await packed.arrayBuffer());
  expect(bytes.length).toBeLessThan(500_000);
  const html = await (await get({ "accept-encoding": "gzip;q=0" })).text();
  expect(html === Buffer.from(Bun.gunzipSync(bytes)).toString()).toBe(true);
  expect(html === (await call("GET", `${url}/stories`)).text).toBe(true);
  const [, script = ""] = /<script type="module">(.*?)<\/script>/s.exec(html) ?? [];
  expect(packed.headers.get("content-security-policy")).toStartWith(
    `default-src 'none'; script-src 'sha256-${Bun.SHA256.hash(script, "base64")}';`,
  );
  const known = { "accept-encoding": "gzip", "if-none-match": packed.headers.get("etag")! };
  expect((await get(known)).status).toBe(304);
});
