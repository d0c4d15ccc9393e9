/** Query parameters and escapes, decoded strictly: what is broken is refused, not replaced. */
import { invalidRequest } from "./body.ts";

const NONE: ReadonlyMap<string, string> = new Map();

/**
 * The decoded parameters of a URL that have one of these names; others are passed over. Throws
 * `invalid_request`, also where one is given twice and differs: nobody knows which was meant.
 */
export function queryOf(url: string, names: readonly string[]): ReadonlyMap<string, string> {
  return parametersOf(url, (name) => names.includes(name));
}

/** The parameters of a canonical call; a name that it does not know is `invalid_request`. */
export function strictQuery(url: string, allowed: readonly string[]): ReadonlyMap<string, string> {
  return parametersOf(url, (name) => {
    if (allowed.includes(name)) return true;
    const known = allowed.length === 0 ? "this call takes none" : `known: ${allowed.join(", ")}`;
    throw invalidRequest(
      `The query parameter ${JSON.stringify(name.slice(0, 64))} is unknown; ${known}.`,
      { field: name.slice(0, 64) },
    );
  });
}

function parametersOf(url: string, isRead: (name: string) => boolean): ReadonlyMap<string, string> {
  const start = url.indexOf("?");
  if (start === -1 || start === url.length - 1) return NONE;
  const parameters = new Map<string, string>();
  for (const pair of url.slice(start + 1).split("&")) {
    if (pair === "") continue;
    const equals = pair.indexOf("=");
    const name = decodeWords(equals === -1 ? pair : pair.slice(0, equals));
    if (!isRead(name)) continue;
    const value = equals === -1 ? "" : decodeWords(pair.slice(equals + 1));
    if ((parameters.get(name) ?? value) !== value) {
      throw invalidRequest(`The query names ${name} twice, and differently; name it once.`, {
        field: name,
      });
    }
    parameters.set(name, value);
  }
  return parameters;
}

/** In a query, unlike in a path, a plus is a space. */
function decodeWords(text: string): string {
  return decodeEscapes(text.replaceAll("+", " "));
}

/** A part of a URL as text, decoded strictly; `field` is what it names. */
export function decodeEscapes(text: string, field?: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    const isBroken = /%(?![\da-f]{2})/i.test(text);
    throw invalidRequest(
      isBroken
        ? "In a URL a % begins an escape of two digits; write % itself as %25."
        : "The URL's percent-escapes are not UTF-8; encode it as UTF-8.",
      field === undefined ? undefined : { field },
    );
  }
}
