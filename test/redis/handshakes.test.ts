/**
 * Replays the connection handshakes of client libraries on a follower. "Recorded" handshakes were
 * captured from the real client. "Read" ones are derived from its source at the given commit, with
 * 0.0.0 as its version.
 */
import { beforeAll, describe, expect, test } from "bun:test";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { dial, redisNodes } from "./nodes.ts";
import { bulk, OK } from "./wire.ts";

/** Commands that are sent together, separated by `|`, and what each reply must match. */
type Step = readonly [lines: string, ...demands: (string | RegExp)[]];

const MAP = /^%/;
const PROTO_3 = `${bulk("proto")}:3\r\n`;
/** All of these clients tolerate a failed CLIENT SETINFO, but CLIENT LIST would lack their name. */
const LABELLED = OK;
/** Clients tolerate this unless they require notifications. An OK would claim to support them. */
const DECLINED = /^-ERR unknown subcommand /;
const ENDPOINT = "moving-endpoint-type internal-ip";

const texts = (...fields: string[]) => fields.map((field) => `${bulk(field)}$`);

// Expectations from on_connect_check_health in redis/connection.py.
const PY_LABELS: Step[] = [
  ["CLIENT SETNAME app", OK],
  ["CLIENT SETINFO LIB-NAME redis-py", LABELLED],
  ["CLIENT SETINFO LIB-VER 7.4.0", LABELLED],
];
const PY_REST: Step[] = [[`CLIENT MAINT_NOTIFICATIONS ON ${ENDPOINT}`, DECLINED], ...PY_LABELS];

// Expectations from initConn in redis.go at 0077f2f, which ignores the fields of HELLO.
const GO_REST: Step[] = [
  [`client maint_notifications on ${ENDPOINT}`, DECLINED],
  ["client setinfo LIB-NAME go-redis(,go1.26.1)|client setinfo LIB-VER 9.18.0", LABELLED],
];

// HelloResult.java at 27662a8 casts these fields.
const JEDIS_HELLO = [MAP, PROTO_3, ...texts("server", "version")];
// From Connection.java at a4737e0.
const JEDIS_LABELS: Step = [
  "CLIENT SETNAME app|CLIENT SETINFO LIB-NAME jedis|CLIENT SETINFO LIB-VER 0.0.0",
  LABELLED,
];

// onHelloResponse casts these fields.
const LETTUCE_HELLO = [MAP, `${bulk("id")}:`, ...texts("mode", "version", "role")];
const LETTUCE_LABELS = "CLIENT SETINFO lib-name Lettuce|CLIENT SETINFO lib-ver 0.0.0";
const LETTUCE_LAST: Step = [`CLIENT MAINT_NOTIFICATIONS on ${ENDPOINT}`, DECLINED];
const LETTUCE_2: Step[] = [[`CLIENT SETNAME app|${LETTUCE_LABELS}`, LABELLED], LETTUCE_LAST];
const LETTUCE_3: Step[] = [[LETTUCE_LABELS, LABELLED], LETTUCE_LAST];

const HANDSHAKES: Record<string, Record<string, Step[]>> = {
  "redis-py 7.4.0, recorded": {
    RESP2: PY_LABELS,
    "RESP2 and a password": [["AUTH TOKEN", OK], ...PY_LABELS],
    RESP3: [["HELLO 3", MAP, PROTO_3], ...PY_REST],
    "RESP3 and a password": [["HELLO 3 AUTH default TOKEN", MAP], ...PY_REST],
  },
  "go-redis 9.18.0, recorded": {
    RESP3: [["hello 3", MAP], ...GO_REST],
    "RESP3 and a password": [["hello 3 auth default TOKEN", MAP], ...GO_REST],
  },
  "Jedis at a4737e0, read from Connection.java": {
    RESP2: [JEDIS_LABELS],
    "RESP2 and a password": [["AUTH TOKEN", OK], JEDIS_LABELS],
    "RESP3 and a password": [["AUTH TOKEN", OK], ["HELLO 3", MAP], JEDIS_LABELS],
    "RESP3, a user and a password": [["HELLO 3 AUTH app TOKEN", MAP], JEDIS_LABELS],
  },
  "Jedis at 0047e56, read from ProtocolHandshake.java": {
    RESP3: [["HELLO 3", ...JEDIS_HELLO], JEDIS_LABELS],
    "RESP3 and a password": [
      // Jedis sends its password after it receives this error code.
      ["HELLO 3", /^-NOAUTH /],
      ["AUTH TOKEN", OK],
      ["HELLO 3 AUTH default TOKEN", ...JEDIS_HELLO],
      JEDIS_LABELS,
    ],
  },
  "Lettuce at 0600271, read from RedisHandshake.java": {
    RESP2: [["PING", "+PONG\r\n"], ...LETTUCE_2],
    "RESP2 and a password": [["AUTH TOKEN", OK], ...LETTUCE_2],
    RESP3: [["HELLO 3 SETNAME app", ...LETTUCE_HELLO], ...LETTUCE_3],
    "RESP3 and a password": [
      ["HELLO 3 AUTH default TOKEN SETNAME app", ...LETTUCE_HELLO],
      ...LETTUCE_3,
    ],
  },
};

const { nodes } = redisNodes();
const { access, tokens } = nodes.credentials;
let open: GroupNode;
let guarded: GroupNode;

beforeAll(async () => {
  open = (await nodes.pair()).follower;
  guarded = (await nodes.pair(access)).follower;
});

describe.each(Object.entries(HANDSHAKES))("%s", (_, ways) => {
  test.each(Object.entries(ways))("connects with %s", async (way, steps) => {
    using wire = dial(way.endsWith("password") ? guarded : open);
    for (const [lines, ...demands] of steps) {
      for (const reply of await wire.pipelined(lines.replace("TOKEN", tokens.read).split("|"))) {
        for (const demand of demands) expect(reply, lines).toMatch(demand);
      }
    }
    expect(await wire.ask("GET absent")).toBe(way.startsWith("RESP3") ? "_\r\n" : "$-1\r\n");
  });
});

test("the HELP that an unknown subcommand's error refers to exists", async () => {
  using wire = dial(open);
  expect(await wire.ask("CLIENT MAINT_NOTIFICATIONS ON")).toEndWith("Try CLIENT HELP.\r\n");
  expect(await wire.ask("CLIENT HELP")).toContain("+CLIENT SETNAME\r\n");
});
