import * as fc from "fast-check";
import {
  key,
  line,
  member,
  of,
  often,
  type RandomCommands,
  some,
  type Words,
} from "./random-lines.ts";

/** Within `degrees` of a position. They never repeat, because COUNT may order ties differently. */
function around(longitude: number, latitude: number, degrees: number): Words {
  const offset = fc.noBias(fc.integer()).map((number) => (number / 2 ** 31) * degrees);
  return fc
    .tuple(offset, offset)
    .map(([east, north]) => `${((longitude + east + 540) % 360) - 180} ${latitude + north / 2.2}`);
}

/** A town, the origin, the date line, both ends of the map, and anywhere. */
const position = fc.oneof(
  around(13.4, 52.5, 0.1),
  around(0, 0, 1),
  around(180, -17, 2),
  around(170, 76, 19),
  around(-60, -84.5, 1),
  around(0, 0, 180),
);
const EDGES = ["180 -17", "-180 -16", "171 85.05112878", "-60 -85.05112878", "180 85.05112878"];
const invalid = of("0 90|0 -90|180.0001 0|1e30 -inf|x 0|0 nan|1");
const center = fc.oneof(often(position, 16), often(of(EDGES.join("|")), 3), invalid);
const length = fc.oneof(
  often(of("0|0.5|2|7|40|150|600|2500|9000|21000|50000|1e300|inf"), 24),
  of("-1|x"),
);
const unit = fc.oneof(often(of("km|km|KM|mi|m|ft"), 24), of("yd"));
const name = fc.oneof(member, fc.noBias(fc.nat(600)).map(String));
/** No other command replaces `@many`, so its cells get crowded. */
const source = fc.oneof(key, of("@many"));

const from = fc.oneof(often(line(of("FROMLONLAT"), center)), line(of("FROMMEMBER"), member));
const by = fc.oneof(line(of("BYRADIUS"), length, unit), line(of("bybox"), length, length, unit));
const option = fc.oneof(
  often(of("ASC|desc|COUNT 1|COUNT 3|COUNT 20|COUNT 4 ANY|WITHDIST|WITHHASH|WITHCOORD"), 16),
  of("ANY|COUNT 0|COUNT x|COUNT|x|FROMMEMBER a|FROMLONLAT 1 1|BYRADIUS 9 km|BYBOX 1 1 m"),
  of("STORE @b|STORE @c store @b|STOREDIST @distances"),
);
const search = fc.oneof(
  often(line(of("GEOSEARCH"), source, from, by)),
  line(of("GEOSEARCHSTORE"), key, source, by, from),
  line(of("GEOSEARCHSTORE @distances"), source, from, by, of("STOREDIST")),
  often(line(of("GEORADIUS|GEORADIUS_RO"), source, center, length, unit), 2),
  line(of("GEORADIUSBYMEMBER|GEORADIUSBYMEMBER_RO"), source, member, length, unit),
);

export const GEO: RandomCommands = {
  command: fc.oneof(
    often(line(of("GEOADD"), source, some(line(position, name), 9))),
    line(of("GEOADD"), source, of(EDGES.map((edge, at) => `${edge} edge${at}`).join("|"))),
    line(of("GEOADD"), key, some(of("NX|xx|CH")), fc.oneof(often(position), invalid), member),
    line(of("GEOPOS|GEOHASH"), source, some(fc.oneof(member, of("edge0|edge2|edge4")))),
    line(of("GEODIST"), source, member, fc.oneof(member, line(member, some(unit, 2)))),
    often(search, 2),
    often(line(search, some(option)), 8),
    // Before another option, it would name a key in another partition.
    line(search, of("STORE")),
    line(of("geosearch"), key, fc.oneof(from, by), of("ASC ASC ASC")),
    line(of("ZADD @odd"), of("-1|0.5|-7e15|1e17|1e19|1e300|inf|-inf"), of("a")),
    of("GEOPOS @odd a|GEOHASH @odd a|GEOPOS @a|GEOADD @a CH CH NX|ZRANGE @distances 0 3"),
  ),
  dump: (name) => `ZRANGE ${name} 0 9 WITHSCORES`,
};
