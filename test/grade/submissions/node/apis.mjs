/** The assignment prescribes no routes or replies. These are the ones that students choose. */

const { ROLE, VARIANT } = process.env;
const LOSES_SLASHES =
  VARIANT === "loses-slashes" || (VARIANT === "followers-lose-slashes" && ROLE !== "leader");

/** Like the Python frameworks, this decodes the path before it matches a segment. */
function after(prefix, route) {
  if (!route.startsWith(prefix)) return undefined;
  const rest = decodeURIComponent(route.slice(prefix.length));
  return LOSES_SLASHES && rest.includes("/") ? undefined : rest;
}

/** The decoded segments of the path, if the route has this method and this many of them. */
function segments(method, count, route) {
  const [start, ...rest] = route.split("/");
  return start === `${method} ` && rest.length === count ? rest.map(decodeURIComponent) : [];
}

const NOT_FOUND = [404, { error: "key not found" }];

const kv = {
  pairToWrite({ route, body }) {
    const key = after("PUT /kv/", route);
    return key && { key, value: body.value };
  },
  keyToRead: ({ route }) => after("GET /kv/", route),
  read: (entry) => (entry ? [200, entry] : NOT_FOUND),
  written: ({ key, value }, acks) => [200, { status: "ok", key, value, acks }],
  missed: (acks) => [503, { error: "quorum not reached", acks }],
  refusal: 403,
};

export const APIS = {
  kv,
  set: {
    ...kv,
    pairToWrite: ({ route, body }) => route === "POST /set" && body,
    keyToRead: ({ route }) => after("GET /get/", route),
    missed: (acks) => [500, { status: "error", message: `only ${acks} confirmations` }],
    refusal: 400,
  },
  // It reports a missing key and a missed quorum with status 200.
  write: {
    pairToWrite: ({ route, body }) => route === "POST /write" && body,
    keyToRead: ({ route, query }) => route === "GET /read" && query.get("key"),
    read: (entry) => [200, { value: entry?.value ?? null }],
    written: (_, confirmations) => [200, { success: true, confirmations, error: null }],
    missed: (confirmations) => [200, { success: false, confirmations, error: "no quorum" }],
    refusal: 404,
  },
  keys: {
    ...kv,
    pairToWrite: ({ route, body }) => route === "POST /keys" && body,
    keyToRead: ({ route }) => after("GET /keys/", route),
    read: (entry) => (entry ? [200, { key: entry.key, value: entry }] : NOT_FOUND),
    written: ({ key }, acks) => [201, { key, replicated_to: acks, failed: [] }],
    refusal: 405,
  },
  // POST /{key}/{value} and GET /{key}. It takes many a wrong guess at its routes for a write.
  path: {
    ...kv,
    pairToWrite({ route }) {
      const [key, value] = segments("POST", 2, route);
      return key && { key, value };
    },
    keyToRead: ({ route }) => segments("GET", 1, route)[0],
  },
  // Nobody could guess these.
  unusual: {
    ...kv,
    pairToWrite: ({ route, query }) =>
      route === "POST /lab4/save" && { key: query.get("name"), value: query.get("text") },
    keyToRead: ({ route, query }) => route === "GET /lab4/load" && query.get("name"),
  },
};
