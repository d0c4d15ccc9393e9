/** The response of `GET /top`, and the choice of the busiest rows at nodes and in the CLI. */
import {
  choice,
  list,
  object,
  rare,
  real,
  type TypeOf,
  text,
  whole,
} from "#core/contracts/schema.ts";

export const SAMPLE_MS_MAX = 60_000;
/** The most rows that a node reports for each ranking of a list. */
export const RANKED_ROWS = 100;
/** A longer key or prefix is cut off after this many UTF-16 units. */
export const SHOWN_KEY_UNITS = 256;

const LOAD = {
  requests: whole(5_200),
  bytesIn: whole(
    83_200,
    "The arguments of Redis commands, or the paths and bodies of HTTP requests.",
  ),
  bytesOut: whole(5_400_000, "The replies, without HTTP headers."),
  totalMs: real(310.5, "The time until the replies. Blocking requests count as 0."),
  maxMs: real(4.25),
};
const TOTAL = object(LOAD);
export type Load = TypeOf<typeof TOTAL>;

const PLACE = {
  db: whole(0),
  hash: rare(text("5f1d2a", `Set if the name is cut off after ${SHOWN_KEY_UNITS} characters.`)),
};

export const SAMPLE = object({
  node: text("leader"),
  ms: real(1_000.5, "How long the node has sampled."),
  total: TOTAL,
  keys: list(
    object({
      key: text("user:42"),
      keyBase64: rare(text("/wA=", "The bytes of a binary key.")),
      ...PLACE,
      ...LOAD,
    }),
  ),
  prefixes: list(
    object({ prefix: text("user:"), prefixBase64: rare(text("/zo=")), ...PLACE, ...LOAD }),
  ),
  commands: list(object({ command: text("GET", "For HTTP, such as `PUT /kv`."), ...LOAD })),
  clients: list(
    object({
      protocol: choice(["redis", "http"]),
      address: text("10.0.0.7", "With a port, if the row is one unnamed Redis connection."),
      name: text("web", "The Redis connection's name, or the User-Agent. May be empty."),
      user: text("shop", "The name of the user or token. May be empty."),
      ...LOAD,
    }),
  ),
});
export type Sample = TypeOf<typeof SAMPLE>;

export type Ranking = (load: Load) => number;

export const byRequests: Ranking = ({ requests }) => requests;
export const byBytes: Ranking = ({ bytesIn, bytesOut }) => bytesIn + bytesOut;
/** The mean, because a slow command delays many others, whose total time is then higher. */
export const byMeanMs: Ranking = ({ totalMs, requests }) => totalMs / Math.max(1, requests);

export const RANKINGS = {
  keys: [byRequests, byBytes],
  prefixes: [byRequests, byBytes],
  commands: [byRequests, byMeanMs, byBytes],
  clients: [byRequests, byBytes],
} as const;

/**
 * Returns up to `limit` rows, sorted by requests. The rankings take turns to choose their highest
 * row, so that even a short list has the leader of each.
 */
export function busiest<Row extends Load>(
  rows: readonly Row[],
  rankings: readonly Ranking[],
  limit: number,
): Row[] {
  const ranked = rankings.map((of) => rows.toSorted((a, b) => of(b) - of(a)));
  const chosen = new Set<Row>();
  for (let rank = 0; rank < rows.length && chosen.size < limit; rank++) {
    for (const sorted of ranked) if (chosen.size < limit) chosen.add(sorted[rank] as Row);
  }
  return [...chosen].sort((a, b) => b.requests - a.requests || byBytes(b) - byBytes(a));
}
