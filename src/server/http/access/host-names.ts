/**
 * Stops DNS rebinding at a node without credentials. A website can point its own name at this
 * node's address, and the browser then lets the site read the responses. Such a request still has
 * the site's name in `Host`, so only names that no stranger can register are served.
 */

import { hostnameOf } from "#base/endpoints/loopback.ts";
import { refusal } from "#base/errors.ts";
import { named } from "#base/text/terms.ts";
import { receivedPathOf } from "../request/path.ts";
import { errorAnswer } from "../response/answers.ts";
import { ruleOf } from "./rules.ts";

const LOCAL_NAMES = ["*.localhost", "*.local", "*.internal", "*.svc"];
/** A browser takes a host that ends in a number for an IP address, and never looks it up. */
const IP_ADDRESS = /^(\[[\da-f:.]+(%[\w.-]+)?\]|\d+(\.\d+){3})$/;
const SHOWN_MAX = 256;

export interface HostSettings {
  readonly hasCredentials: boolean;
  readonly hostNames: readonly string[];
}

/** Returns the URLs of the node's membership, or undefined while the node is starting. */
export type Members = () => readonly string[] | undefined;

/** Returns a function that refuses a foreign name, or undefined if any name is served. */
export function createHostCheck({ hasCredentials, hostNames }: HostSettings, members: Members) {
  if (hasCredentials || hostNames.includes("*")) return undefined;
  const patterns = [...LOCAL_NAMES, ...hostNames.map(nameIn)];
  const isConfigured = (name: string) =>
    !name.includes(".") || IP_ADDRESS.test(name) || patterns.some((each) => fits(each, name));
  // The runtime builds the URL from `Host`, and comparing it costs less than reading a header.
  let lastOrigin = "http://localhost/";
  return (request: Request): Response | undefined => {
    const { url } = request;
    if (url.startsWith(lastOrigin)) return undefined;
    const host = request.headers.get("host") ?? "";
    const name = nameIn(host);
    if (isConfigured(name)) {
      const origin = /^https?:\/\/([^/]+)\//.exec(url);
      if (origin?.[1] === host) lastOrigin = origin[0];
      return undefined;
    }
    if (isExempt(request)) return undefined;
    const urls = members();
    if (urls?.some((url) => URL.canParse(url) && nameIn(hostnameOf(url)) === name))
      return undefined;
    return errorAnswer(urls === undefined ? stillStarting() : foreignHost(name));
  };
}

/** `Db1.example.com.:5000` → `db1.example.com` */
function nameIn(host: string): string {
  return host.toLowerCase().replace(/\.?(:\d*)?$/, "");
}

function fits(pattern: string, name: string): boolean {
  return pattern.startsWith("*.") ? name.endsWith(pattern.slice(1)) : name === pattern;
}

/**
 * Probes and other nodes may use any name. A page can't pose as a node, because a browser adds
 * `Origin` to every WebSocket and every POST.
 */
function isExempt({ method, url, headers }: Request): boolean {
  const needs = ruleOf(method, receivedPathOf(url))?.needs;
  return needs === "nothing" || (needs === "node" && !headers.has("origin"));
}

function foreignHost(name: string) {
  return refusal(
    "foreign_page",
    `This node has no credentials, and does not know the host name ${name.slice(0, SHOWN_MAX)}; ` +
      `add the name to ${named("ALLOWED_HOSTS")}, or use the node's IP address.`,
  );
}

function stillStarting() {
  return refusal("recovering", "The node is starting; try again later, or use another node.");
}
