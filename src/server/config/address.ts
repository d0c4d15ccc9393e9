/** Parses node addresses. They are always normalized to `http://host:port`, even with TLS. */

import { tryParse } from "#base/encoding/json-text.ts";
import { isLoopback } from "#base/endpoints/loopback.ts";
import { named } from "#base/text/terms.ts";
import { withoutQuotes } from "./clean-value.ts";
import { NotAllowed, parseName, quoteGiven } from "./setting.ts";

/** The most followers a leader may have. With more, a single leader could not respond quickly. */
export const FOLLOWERS_MAX = 30;

/** The most workers a cluster may have. Larger clusters are untested. */
export const WORKERS_MAX = 1_000;

/** The longest address that a group can store for a member. */
const ADDRESS_MAX = 256;

/** The most controllers that a worker may list. Each gets a request per heartbeat interval. */
const CONTROLLERS_MAX = 9;

const ALLOWED =
  "expected host:port or http://host:port, such as follower1:5000 or http://127.0.0.1:5001";

/** A host name in any script, or an IP address. The URL parser alone accepts almost anything. */
const HOST = /^(\[[\da-f:.]+\]|[\p{L}\p{N}_][\p{L}\p{N}\p{M}_.-]*)$/iu;

/** `follower1:5000`, `http://follower1:5000/` → `http://follower1:5000`; throws NotAllowed. */
export function parseAddress(text: string): string {
  const [, scheme, authority = "", rest = ""] =
    /^(?:([a-z][a-z0-9+.-]*):\/\/)?([^/?#]*)(.*)$/is.exec(text) ?? [];
  refuseCredentials(text);
  const reason = whyNoAddress(scheme?.toLowerCase(), authority, rest);
  const [, host = "", port] = /^(.*?)(?::(\d*))?$/s.exec(authority) ?? [];
  const url = /\s/.test(text) ? null : URL.parse(`http://${host}:1`);
  if (reason !== "" || url === null || Number(port) > 65_535) {
    throw new NotAllowed(`${ALLOWED}${reason}`);
  }
  if (Number(port ?? 0) === 0) {
    const alone = /^\d+$/.test(host) ? `; if ${host} is the port, write 127.0.0.1:${host}` : "";
    throw new NotAllowed(
      "the port is missing; expected an address " +
        `${ALLOWED.slice(ALLOWED.indexOf("such as"))}${alone}`,
    );
  }
  const address = `http://${url.hostname}:${Number(port)}`;
  if (address.length <= ADDRESS_MAX) return address;
  throw new NotAllowed(`expected an address of at most ${ADDRESS_MAX} characters`);
}

/** `db1:6379`, `redis://db1:6379` → `db1:6379`; throws NotAllowed. */
export function parseRedisAddress(text: string): string {
  const expected = "expected the host:port at which clients reach this node, such as db1:6379";
  refuseCredentials(text, expected);
  try {
    const address = parseAddress(text.replace(/^rediss?:\/\//i, "")).slice("http://".length);
    if (!/^(0\.0\.0\.0|\[::\]):/.test(address)) return address;
  } catch (error) {
    // The error of `parseAddress` gives advice on HTTP addresses, so it is replaced below.
    if (!(error instanceof NotAllowed)) throw error;
  }
  throw new NotAllowed(expected);
}

/**
 * Throws NotAllowed if the text may contain credentials. Call it before splitting the text, because
 * an error that quotes one part could show half a password.
 */
export function refuseCredentials(text: string, expected = ALLOWED): void {
  if (!/@|%40/.test(text)) return;
  throw new NotAllowed(`${expected}; an address can't contain a user name or password`);
}

/** Parses a member's name or address. A name has no colon or slash. Throws NotAllowed. */
export function parseMember(text: string): string {
  return /[:/]/.test(text) ? parseAddress(text) : parseName(text);
}

/**
 * Explains what is wrong with a URL's parts, as a message suffix. Empty if there is no specific
 * hint.
 */
export function whyNoAddress(scheme: string | undefined, authority: string, rest: string): string {
  const [, host = authority] = /^(.*):\d*$/s.exec(authority) ?? [];
  if (scheme !== undefined && !/^https?$/.test(scheme))
    return `; nodes use http or https, not ${scheme}`;
  if (/^https?:?$/i.test(authority)) return "; put http:// before the host";
  if (!/^\/?[?#]?$/.test(rest)) return `; remove ${quoteGiven(rest)}`;
  if (authority.includes("%")) return "; zone IDs and percent escapes are not supported";
  if (/^[0-9a-f.]*:[0-9a-f.]*:[0-9a-f.:]*$/i.test(authority)) {
    return "; put an IPv6 address in brackets: [::1]:5000";
  }
  // URL parsers read a leading zero as octal, and a single number as a whole IPv4 address.
  if (/^[\d.]+$/.test(host) && /(^|\.)0\d/.test(host)) {
    return "; remove the leading zeros from the IP address";
  }
  const isHost = HOST.test(host) && (host === authority || !/^\d+$/.test(host));
  return host === "" || isHost ? "" : `; ${quoteGiven(host)} is not a valid host`;
}

/** Returns a parser for a comma-separated list or JSON array of addresses. It throws NotAllowed. */
export function parseAddressList(most: number): (text: string) => readonly string[] {
  return (text) => {
    refuseCredentials(text);
    const addresses = new Set<string>();
    for (const part of splitList(text)) {
      const address = parseListed(part);
      if (addresses.has(address)) throw new NotAllowed(`${address} is listed twice`);
      addresses.add(address);
    }
    if (addresses.size > most) {
      throw new NotAllowed(`expected at most ${most} addresses, but found ${addresses.size}`);
    }
    return [...addresses];
  };
}

/** Parses one address or a list of them. Throws NotAllowed. */
export function parseControllers(text: string): readonly string[] {
  return splitList(text).length > 1 || text.startsWith('["')
    ? parseAddressList(CONTROLLERS_MAX)(text)
    : [parseAddress(text)];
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
 * Splits a list at commas, semicolons or whitespace, ignoring YAML-style dashes. Also accepts an
 * array in JSON or with Python's single quotes.
 */
export function splitList(text: string): readonly string[] {
  // An IPv6 address also starts with a bracket.
  if (!text.startsWith("[") || /^\[[0-9a-f:.]*:[0-9a-f:.]*\]:/i.test(text)) {
    return text
      .split(/[,;\s]+/)
      .map(withoutQuotes)
      .filter((part) => part !== "" && part !== "-");
  }
  const list = tryParse(text.includes('"') ? text : text.replaceAll("'", '"'));
  if (Array.isArray(list) && list.every((item) => typeof item === "string")) return list;
  throw new NotAllowed(
    'expected a comma-separated list or a JSON array of strings, ["host:port", …]',
  );
}

/** The default ADDRESS. A node that listens on every interface advertises 127.0.0.1. */
export function defaultAddress(host: string, port: number): string {
  const everywhere = host === "0.0.0.0" || host === "::" || host === "[::]";
  const name = everywhere ? "127.0.0.1" : host;
  return `http://${name.includes(":") && !name.startsWith("[") ? `[${name}]` : name}:${port}`;
}

/**
 * Returns a warning if ADDRESS is a loopback address but another node is on a different machine.
 */
export function whyMisleading(
  { address, nodeId }: { readonly address: string; readonly nodeId: string },
  others: readonly string[],
): string | undefined {
  const other = others.find((each) => !isLoopback(each));
  if (other === undefined || !isLoopback(address)) return undefined;
  const example = address.replace(/^http:\/\/.*(?=:)/, `http://${nodeId}`);
  return (
    `${named("ADDRESS")} is ${address}, which ${other} can't use to reach this node: set it to a ` +
    `URL that other machines can reach, such as ${example}.`
  );
}

/** Parses a host name or IP address to listen on, without scheme or port. Throws NotAllowed. */
export function parseHost(text: string): string {
  const bare = text.replace(/^\[(.*)\]$/, "$1");
  const inUrl = bare.includes(":") ? `[${bare}]` : bare;
  if (/^[A-Za-z0-9.:_%-]+$/.test(bare) && URL.canParse(`http://${inUrl}:1/`)) return bare;
  throw new NotAllowed(
    `expected a host name or an IP address, such as 127.0.0.1 or 0.0.0.0${whyNoHost(text)}`,
  );
}

/**
 * Parses a list of host names into the form that browsers send. `*` stands for any name, and
 * `*.example.com` for those under a domain. A scheme and a port are dropped. Throws NotAllowed.
 */
export function parseHostNames(text: string): readonly string[] {
  const expected = "expected host names such as kv.example.com,*.example.org, or * for any";
  refuseCredentials(text, expected);
  return splitList(text).map((part) => {
    if (part === "*") return part;
    const [, wildcard, host = ""] =
      /^(?:https?:\/\/)?(\*?\.)?(.*?)\.?(?::\d+)?\/?$/is.exec(part) ?? [];
    const url = HOST.test(host) ? URL.parse(`http://${host}`) : null;
    if (url === null) throw new NotAllowed(`in ${quoteGiven(part)}: ${expected}`);
    return wildcard ? `*.${url.hostname}` : url.hostname;
  });
}

function whyNoHost(text: string): string {
  if (text === "*") return "; use 0.0.0.0 for all interfaces";
  if (text.includes("%")) return "; zone IDs are not supported, so use :: instead";
  return /:\d+\/?$|:\/\//.test(text) ? `; set the port separately, in ${named("PORT")}` : "";
}
