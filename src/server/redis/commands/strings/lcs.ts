/** LCS, the longest common subsequence of two strings. */

import type { View } from "#core/engine/view.ts";
import { isCollection, sliceOf } from "#core/entries/formats/value.ts";
import { syntaxError } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { array, echoed, fail, integer, map, type Reply } from "../../resp/reply.ts";
import type { Session } from "../../session/client.ts";
import { commonRuns } from "../../values/subsequence.ts";
import { toInteger, toKey } from "../toolkit/arguments.ts";
import { inGroup, readString, reads, TWO_KEYS } from "../toolkit/shapes.ts";

/** The most cells in the table of prefix lengths: the largest that Redis builds by default. */
const CELLS_MAX = 2 ** 27;

export const LCS = inGroup("string", {
  lcs: {
    summary: "Returns the longest subsequence that two values share.",
    syntax: "key key [LEN] [IDX] [MINMATCHLEN min-match-len] [WITHMATCHLEN]",
    since: "7.0.0",
    ...reads(-3, lcs, TWO_KEYS),
  },
});

function lcs(args: Args, session: Session, view: View): Reply {
  const [one = "", other = ""] = args.slice(1, 3).map((name) => {
    const type = view.live(view.header(toKey(name, session)))?.type;
    if (isCollection(type)) fail("The specified keys must contain string values");
    return readString(name, session, view);
  });
  const { flags, lengthMin } = parseOptions(args);
  const cells = (one.length + 1) * (other.length + 1);
  if (cells > CELLS_MAX) {
    fail("Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len");
  }
  view.work.scanned(cells);
  const text = sliceOf(one, 0, one.length);
  const runs = commonRuns(text, sliceOf(other, 0, other.length));
  const parts = runs.map(({ starts: [start], length }) => text.slice(start, start + length));
  const common = parts.reverse().join("");
  if (!flags.has("IDX")) return flags.has("LEN") ? integer(common.length) : echoed(common);
  const matches = runs.flatMap(({ starts, length }) => {
    if (length < lengthMin) return [];
    const ranges = starts.map((start) => array([integer(start), integer(start + length - 1)]));
    return array(flags.has("WITHMATCHLEN") ? [...ranges, integer(length)] : ranges);
  });
  return map(session.protocol, { matches: array(matches), len: integer(common.length) });
}

function parseOptions(args: Args) {
  const flags = new Set<"IDX" | "LEN" | "WITHMATCHLEN">();
  let lengthMin = 0;
  for (let at = 3; at < args.length; at++) {
    const word = args[at]?.toUpperCase();
    if (word === "IDX" || word === "LEN" || word === "WITHMATCHLEN") flags.add(word);
    else if (word === "MINMATCHLEN" && ++at < args.length) lengthMin = toInteger(args[at]);
    else throw syntaxError();
  }
  if (flags.has("IDX") && flags.has("LEN")) {
    fail("If you want both the length and indexes, please just use IDX.");
  }
  return { flags, lengthMin };
}
