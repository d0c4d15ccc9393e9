/** The geo commands. They work on sorted sets whose scores are positions (values/geohash.ts). */

import { madeProgress } from "#base/work/progress.ts";
import type { View } from "#core/engine/view.ts";
import { syntaxError } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { bulkBytes, nil, type Reply, toBytes } from "../../resp/reply.ts";
import type { Command, Session } from "../../session/client.ts";
import { metersBetween } from "../../values/geo-area.ts";
import { geohashOf, type Position, positionOf, scoreOf } from "../../values/geohash.ts";
import { lookedUp, reading } from "../collections/collection-parts.ts";
import { openSorted, store } from "../sorted/scores.ts";
import { adding } from "../sorted/sorted-sets.ts";
import { toKey } from "../toolkit/arguments.ts";
import { OWN_EVENTS, stores } from "../toolkit/events.ts";
import { arrayOf } from "../toolkit/long-results.ts";
import { inGroup, reads, TWO_KEYS, writes } from "../toolkit/shapes.ts";
import {
  destinationOf,
  type Form,
  parseQuery,
  type Query,
  toPosition,
  toUnit,
} from "./geo-arguments.ts";
import { type GeoPlace, PlaceFinder } from "./geo-search.ts";

/** About what each of the WITH options adds to a place in the reply. */
const EXTRA_BYTES = 32;

export const GEO = inGroup("geo", {
  geopos: {
    summary: "Returns each place's longitude and latitude.",
    syntax: "key [member [member ...]]",
    since: "3.2.0",
    ...describing("*", coordinatesOf),
  },
  geohash: {
    summary: "Returns each place's standard geohash.",
    syntax: "key [member [member ...]]",
    since: "3.2.0",
    ...describing("$", (position) => bulkBytes(geohashOf(position))),
  },
  geodist: {
    summary: "Measures how far apart two places are.",
    syntax: "key member1 member2 [M | KM | FT | MI]",
    since: "3.2.0",
    ...reads(-4, distance),
  },
  geosearch: {
    summary: "Lists the places in a circle or box.",
    syntax:
      "key <FROMMEMBER member | FROMLONLAT longitude latitude> " +
      "<BYRADIUS radius unit | BYBOX width height unit> [ASC | DESC] [COUNT count [ANY]] " +
      "[WITHCOORD] [WITHDIST] [WITHHASH]",
    since: "6.2.0",
    ...searching(-7, {}),
  },
  georadius_ro: {
    summary: "Like GEORADIUS, but only reads.",
    syntax:
      "key longitude latitude radius <M | KM | FT | MI> [ASC | DESC] [COUNT count [ANY]] " +
      "[WITHCOORD] [WITHDIST] [WITHHASH]",
    since: "3.2.10",
    ...searching(-6, { from: "position" }),
  },
  georadiusbymember_ro: {
    summary: "Like GEORADIUSBYMEMBER, but only reads.",
    syntax:
      "key member radius <M | KM | FT | MI> [ASC | DESC] [COUNT count [ANY]] [WITHCOORD] " +
      "[WITHDIST] [WITHHASH]",
    since: "3.2.10",
    ...searching(-5, { from: "member" }),
  },
  geoadd: {
    summary: "Stores places in a sorted set and counts the new ones.",
    syntax: "key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]",
    since: "3.2.0",
    keyFlags: ["RW update"],
    ...writes(-5, OWN_EVENTS, add),
  },
  geosearchstore: {
    summary: "Saves the result of GEOSEARCH.",
    syntax:
      "destination source <FROMMEMBER member | FROMLONLAT longitude latitude> " +
      "<BYRADIUS radius unit | BYBOX width height unit> [ASC | DESC] [COUNT count [ANY]] " +
      "[STOREDIST]",
    since: "6.2.0",
    keyFlags: ["OW update", "RO access"],
    ...searching(-8, { stores: true }),
  },
  georadius: {
    summary: "Lists or saves the places around a position.",
    syntax:
      "key longitude latitude radius <M | KM | FT | MI> [ASC | DESC] [COUNT count [ANY]] " +
      "[WITHCOORD] [WITHDIST] [WITHHASH] [STORE key | STOREDIST key]",
    since: "3.2.0",
    keyFlags: ["RO access", "OW update"],
    ...searching(-6, { from: "position", stores: true }),
  },
  georadiusbymember: {
    summary: "Lists or saves the places around another.",
    syntax:
      "key member radius <M | KM | FT | MI> [ASC | DESC] [COUNT count [ANY]] [WITHCOORD] " +
      "[WITHDIST] [WITHHASH] [STORE key | STOREDIST key]",
    since: "3.2.0",
    keyFlags: ["RO access", "OW update"],
    ...searching(-5, { from: "member", stores: true }),
  },
});

function add(args: Args, session: Session, view: View): Reply {
  let at = 2;
  while (/^(?:nx|xx|ch)$/i.test(args[at] ?? "")) at += 1;
  const flags = new Set(args.slice(2, at).map((flag) => flag.toUpperCase()));
  if ((args.length - at) % 3 !== 0 || (flags.has("NX") && flags.has("XX"))) throw syntaxError();
  const zadd = args.slice(0, at);
  for (; at < args.length; at += 3) {
    zadd.push(String(scoreOf(toPosition(args[at], args[at + 1]))), args[at + 2] as string);
    madeProgress();
  }
  return adding(false)(zadd, session, view);
}

function describing(type: "*" | "$", encode: (position: Position, session: Session) => string) {
  return reading(openSorted, -2, (set, args, session) =>
    arrayOf(args.slice(2), (member) => {
      const score = set.score(member);
      if (score === undefined) return toBytes(nil(session.protocol, type));
      return encode(positionOf(score), session);
    }),
  );
}

function distance([, key, one = "", other = "", ...rest]: Args, session: Session, view: View) {
  if (rest.length > 1) throw syntaxError();
  const unit = toUnit(rest[0]);
  const set = lookedUp(openSorted(key, session, view), session);
  const [from, to] = [set.score(one), set.score(other)];
  if (from === undefined || to === undefined) return nil(session.protocol);
  return bulkBytes((metersBetween(positionOf(from), positionOf(to)) / unit).toFixed(4));
}

function searching(arity: number, form: Form): Command {
  function evaluate(args: Args, session: Session, view: View): Reply {
    const source = args[form.stores && !form.from ? 2 : 1];
    const set = lookedUp(openSorted(source, session, view), session);
    const query = parseQuery(args, form, set);
    const { destination, storesDistance, shape, extras } = query;
    const { membersExamined } = view.work;
    const places = new PlaceFinder(set, query).find();
    if (session.scriptKeys) view.work.searched(args.join(" "), membersExamined);
    if (destination !== undefined) {
      const byDistance = ({ member, meters }: GeoPlace) => ({ member, score: meters / shape.unit });
      const members = storesDistance ? places.map(byDistance) : places;
      return store(toKey(destination, session), members, view);
    }
    view.work.touched(places.length * extras.size * EXTRA_BYTES);
    view.work.checkTouched();
    return arrayOf(places, (place) => itemOf(place, query, session));
  }
  if (!form.stores) return reads(arity, evaluate);
  if (!form.from) return writes(arity, stores("z geosearchstore"), evaluate, TWO_KEYS);
  const storeKey = (args: Args) => destinationOf(args, form);
  return writes(arity, stores("z georadiusstore"), evaluate, { storeKey });
}

function itemOf({ member, score, meters }: GeoPlace, { extras, shape }: Query, session: Session) {
  if (extras.size === 0) return bulkBytes(member);
  let item = `*${1 + extras.size}\r\n${bulkBytes(member)}`;
  if (extras.has("WITHDIST")) item += bulkBytes((meters / shape.unit).toFixed(4));
  if (extras.has("WITHHASH")) item += `:${Math.trunc(score)}\r\n`;
  return extras.has("WITHCOORD") ? item + coordinatesOf(positionOf(score), session) : item;
}

function coordinatesOf({ longitude, latitude }: Position, session: Session): string {
  return `*2\r\n${degreesOf(longitude, session)}${degreesOf(latitude, session)}`;
}

function degreesOf(degrees: number, { protocol }: Session): string {
  const padded = degrees.toFixed(17);
  const text = padded.endsWith("0") ? padded.replace(/\.?0+$/, "") : padded;
  return protocol === 3 ? `,${text}\r\n` : bulkBytes(text);
}
