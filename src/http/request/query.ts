/**
 * Decodes query parameters and percent-escapes strictly: invalid input is rejected, not replaced.
 */
import { invalidRequest } from "./body.ts";

const NONE: ReadonlyMap<string, string> = new Map();

/**
 * Returns the decoded parameters with the given names and ignores the others. Throws
 * `invalid_request` if one is malformed or is repeated with different values.
 */
export function queryOf(url: string, names: readonly string[]): ReadonlyMap<string, string> {
  return parametersOf(url, (name) => names.includes(name));
}

/**
 * Returns the parameters of a native endpoint. An unknown name throws `invalid_request`. The one
 * that is `repeatable` is left to `allValuesOf`.
 */
export function strictQuery(
  url: string,
  allowed: readonly string[],
  repeatable?: string,
): ReadonlyMap<string, string> {
  return parametersOf(url, (name) => {
    if (allowed.includes(name)) return name !== repeatable;
    const known =
      allowed.length === 0 ? "this endpoint takes none" : `known: ${allowed.join(", ")}`;
    throw invalidRequest(
      `The query parameter ${JSON.stringify(name.slice(0, 64))} is unknown; ${known}.`,
      { field: name.slice(0, 64) },
    );
  });
}

/** Returns every value of a parameter that may be repeated. */
export function allValuesOf(url: string, name: string): string[] {
  return pairsOf(url, (other) => other === name).map(([, value]) => value);
}

/** Reads a parameter that is `true` or `false`. */
export function flagOf(query: ReadonlyMap<string, string>, name: string): boolean | undefined {
  const text = query.get(name);
  if (text === undefined) return undefined;
  if (text === "true" || text === "false") return text === "true";
  throw invalidRequest(`The query parameter ${name} must be true or false.`, { field: name });
}

function pairsOf(url: string, isRead: (name: string) => boolean): [string, string][] {
  const start = url.indexOf("?");
  const pairs: [string, string][] = [];
  if (start === -1) return pairs;
  for (const pair of url.slice(start + 1).split("&")) {
    if (pair === "") continue;
    const equals = pair.indexOf("=");
    const name = decodeWords(equals === -1 ? pair : pair.slice(0, equals));
    if (isRead(name)) pairs.push([name, equals === -1 ? "" : decodeWords(pair.slice(equals + 1))]);
  }
  return pairs;
}

function parametersOf(url: string, isRead: (name: string) => boolean): ReadonlyMap<string, string> {
  if (!url.includes("?")) return NONE;
  const parameters = new Map<string, string>();
  for (const [name, value] of pairsOf(url, isRead)) {
    if ((parameters.get(name) ?? value) !== value) {
      throw invalidRequest(
        `The query parameter ${name} appears twice with different values; specify it only once.`,
        {
          field: name,
        },
      );
    }
    parameters.set(name, value);
  }
  return parameters;
}

/** In a query, unlike in a path, a plus is a space. */
function decodeWords(text: string): string {
  return decodeEscapes(text.replaceAll("+", " "));
}

/** Decodes part of a URL strictly. `field` identifies that part in the error. */
export function decodeEscapes(text: string, field?: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    const isBroken = /%(?![\da-f]{2})/i.test(text);
    throw invalidRequest(
      isBroken
        ? "A % in a URL must be followed by two hex digits; write a literal % as %25."
        : "The URL's percent-escapes are not UTF-8; encode it as UTF-8.",
      field === undefined ? undefined : { field },
    );
  }
}
