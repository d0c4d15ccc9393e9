/** Addresses of nodes: always `http://host:port`, whatever was written, also with TLS. */
import { isLoopback } from "../base/loopback.ts";
import { withoutQuotes } from "./as-meant.ts";
import { NotAllowed, quoteGiven } from "./setting.ts";

/** Most followers of a leader: with more, one leader on one machine would never answer fast. */
export const FOLLOWERS_MAX = 30;

/** Most workers of a cluster; nobody has tried more. */
export const WORKERS_MAX = 1_000;

const ALLOWED =
  "allowed is host:port or http://host:port, such as follower1:5000 or http://127.0.0.1:5001";

/**
 * A host name in letters of any script, or an IP address; a URL parser would take almost anything.
 */
const HOST = /^(\[[\da-f:.]+\]|[\p{L}\p{N}_][\p{L}\p{N}\p{M}_.-]*)$/iu;

/** `follower1:5000`, `http://follower1:5000/` → `http://follower1:5000`; throws NotAllowed. */
export function parseAddress(text: string): string {
  const [, scheme, authority = "", rest = ""] =
    /^(?:([a-z][a-z0-9+.-]*):\/\/)?([^/?#]*)(.*)$/is.exec(text) ?? [];
  const reason = whyNoAddress(scheme?.toLowerCase(), authority, rest);
  const [, host = "", port] = /^(.*?)(?::(\d*))?$/s.exec(authority) ?? [];
  const url = /\s/.test(text) ? null : URL.parse(`http://${host}:1`);
  if (reason !== "" || url === null || url.username !== "" || Number(port) > 65_535) {
    throw new NotAllowed(`${ALLOWED}${reason}`);
  }
  if (Number(port ?? 0) === 0) {
    const alone = /^\d+$/.test(host) ? `; if ${host} is one, write 127.0.0.1:${host}` : "";
    throw new NotAllowed(
      `the port is missing, ${ALLOWED.slice(ALLOWED.indexOf("such as"))}${alone}`,
    );
  }
  return `http://${url.hostname}:${Number(port)}`;
}

/**
 * What is wrong with a URL's parts, as the end of a sentence; empty where nothing is, or more can't
 * be said.
 */
export function whyNoAddress(scheme: string | undefined, authority: string, rest: string): string {
  const [, host = authority] = /^(.*):\d*$/s.exec(authority) ?? [];
  if (scheme !== undefined && !/^https?$/.test(scheme))
    return `; nodes speak http or https, not ${scheme}`;
  if (authority.includes("@")) return "; nodes know no users and passwords";
  if (/^https?:?$/i.test(authority)) return "; http:// stands before the host";
  if (!/^\/?[?#]?$/.test(rest)) return `; leave out ${quoteGiven(rest)}`;
  if (authority.includes("%")) return "; an address with a zone or an escape leads nowhere";
  if (/^[0-9a-f.]*:[0-9a-f.]*:[0-9a-f.:]*$/i.test(authority)) {
    return "; an IPv6 address stands in brackets: [::1]:5000";
  }
  // URLs take these for octal numbers, and a single number for four.
  if (/^[\d.]+$/.test(host) && /(^|\.)0\d/.test(host)) {
    return "; the numbers of an IP address have no 0 in front";
  }
  const isHost = HOST.test(host) && (host === authority || !/^\d+$/.test(host));
  return host === "" || isHost ? "" : `; ${quoteGiven(host)} is no host`;
}

/** A list by commas or a JSON array of at most so many addresses; it throws NotAllowed. */
export function parseAddressList(most: number): (text: string) => readonly string[] {
  return (text) => {
    const addresses = new Set<string>();
    for (const part of splitList(text)) {
      const address = parseListed(part);
      if (addresses.has(address)) throw new NotAllowed(`${address} stands there twice`);
      addresses.add(address);
    }
    if (addresses.size > most) {
      throw new NotAllowed(`allowed are at most ${most}, and these are ${addresses.size}`);
    }
    return [...addresses];
  };
}

function parseListed(part: string): string {
  try {
    return parseAddress(part);
  } catch (error) {
    if (!(error instanceof NotAllowed)) throw error;
    throw new NotAllowed(`in ${quoteGiven(part)}: ${error.message}`);
  }
}

/**
 * The parts of a list, which are divided by commas, semicolons, blanks or lines, also with a dash
 * before each; or of an array, as JSON or with the quotes of Python.
 */
function splitList(text: string): readonly string[] {
  // An IPv6 address begins with a bracket too.
  if (!text.startsWith("[") || /^\[[0-9a-f:.]*:[0-9a-f:.]*\]:/i.test(text)) {
    return text
      .split(/[,;\s]+/)
      .map(withoutQuotes)
      .filter((part) => part !== "" && part !== "-");
  }
  try {
    const list: unknown = JSON.parse(text.includes('"') ? text : text.replaceAll("'", '"'));
    if (Array.isArray(list) && list.every((item) => typeof item === "string")) return list;
  } catch {
    // Said below: a broken array and an array of numbers need the same advice.
  }
  throw new NotAllowed('allowed is a list by commas or a JSON array of texts, ["host:port", …]');
}

/**
 * The URL under which others reach a node by default; a node on every interface is at 127.0.0.1.
 */
export function defaultAddress(host: string, port: number): string {
  const everywhere = host === "0.0.0.0" || host === "::" || host === "[::]";
  const name = everywhere ? "127.0.0.1" : host;
  return `http://${name.includes(":") && !name.startsWith("[") ? `[${name}]` : name}:${port}`;
}

/** Why ADDRESS leads other nodes astray, where it means this machine and their addresses do not. */
export function whyMisleading(
  { address, nodeId }: { readonly address: string; readonly nodeId: string },
  others: readonly string[],
): string | undefined {
  const other = others.find((each) => !isLoopback(each));
  if (other === undefined || !isLoopback(address)) return undefined;
  const example = address.replace(/^http:\/\/.*(?=:)/, `http://${nodeId}`);
  return (
    `ADDRESS is ${address}, which means another machine to ${other}: set it to the URL under ` +
    `which others reach this node, such as ${example}.`
  );
}

/** A name or an IP address to listen on, without scheme and port; throws NotAllowed. */
export function parseHost(text: string): string {
  const bare = text.replace(/^\[(.*)\]$/, "$1");
  const inUrl = bare.includes(":") ? `[${bare}]` : bare;
  if (/^[A-Za-z0-9.:_%-]+$/.test(bare) && URL.canParse(`http://${inUrl}:1/`)) return bare;
  throw new NotAllowed(
    `allowed is a host name or an IP address, such as 127.0.0.1 or 0.0.0.0${whyNoHost(text)}`,
  );
}

function whyNoHost(text: string): string {
  if (text === "*") return "; every interface is 0.0.0.0";
  if (text.includes("%")) return "; an address with a zone can't be listened on alone: take ::";
  return /:\d+\/?$|:\/\//.test(text) ? "; the port is a setting of its own, PORT" : "";
}
