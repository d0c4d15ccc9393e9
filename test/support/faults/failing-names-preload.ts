/** Runs before a process of `failing-names.ts`, and answers its lookups from the test's file. */
import dns from "node:dns";
import { appendFileSync, readFileSync } from "node:fs";
import type { NamesState } from "./failing-names.ts";

type Found = (error: Error | null, found: dns.LookupAddress[]) => void;

const SILENCE_MS = 10_000;
const { lookup } = Bun.dns;

Bun.dns.lookup = async (name, options) => {
  if (!name.endsWith(".kvnode.test")) return lookup(name, options);
  const file = process.env.TEST_NAMES_FILE as string;
  const { server, moved }: NamesState = JSON.parse(readFileSync(file, "utf8"));
  if (server === "working") {
    appendFileSync(`${file}.answered`, `${process.pid} ${name}\n`);
    return [{ address: moved[name] ?? "127.0.0.1", family: 4, ttl: 0 }];
  }
  if (server === "silent") await Bun.sleep(SILENCE_MS);
  throw Object.assign(new Error(`getaddrinfo EAI_AGAIN ${name}`), { code: "EAI_AGAIN" });
};

// The sockets of node:net use this function too. All its callers ask for every address.
const lookUpInSystem = dns.lookup;
dns.lookup = ((name: string, options: dns.LookupAllOptions, tell: Found) => {
  if (!name.endsWith(".kvnode.test")) return lookUpInSystem(name, options, tell);
  Bun.dns.lookup(name).then(
    (found) => tell(null, found),
    (error) => tell(error, []),
  );
}) as typeof dns.lookup;

// The commands use `fetch`, which has a resolver of its own.
const { fetch } = globalThis;
const fetchByName = async (to: string | URL | Request, options?: RequestInit) => {
  if (to instanceof Request || !new URL(to).hostname.endsWith(".kvnode.test")) {
    return fetch(to, options);
  }
  const url = new URL(to);
  const [found] = await Bun.dns.lookup(url.hostname);
  url.hostname = found?.address ?? "";
  return fetch(url, options);
};
globalThis.fetch = Object.assign(fetchByName, { preconnect: fetch.preconnect });
