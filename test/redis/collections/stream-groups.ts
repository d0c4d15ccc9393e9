import * as fc from "fast-check";
import { LONG, line, of, often, type RandomCommands, some } from "./random-lines.ts";

const key = fc.oneof(often(of("@a"), 12), of("@b|@b|@b|@c|@s"));
const group = of(`g|g|g|g|g|g|h|g1||${LONG}x:,`);
const consumer = of(`a|a|a|b|b|ab||1,2|\xff\x00|${LONG}xy`);
const plain = fc.nat(9).map((sequence) => `1-${sequence}`);
const id = fc.oneof(often(plain, 15), of("0|1|2|x|-|+|$"));
const start = fc.oneof(
  often(of("-|0")),
  id,
  id.map((one) => `(${one}`),
);
const end = fc.oneof(
  often(of("+")),
  id,
  id.map((one) => `(${one}`),
);
const after = fc.oneof(often(of(">|>|0")), id);
/** Only an entry that was claimed with IDLE or TIME has been idle for an hour. */
const idle = of("0|0|0|0|-1|3600000|3600000|x");
const reader = line(of("XREADGROUP GROUP"), group, consumer);
const readOption = of("COUNT 1|COUNT 1|COUNT 2|COUNT 0|NOACK|COUNT x|x");
const position = of("ENTRIESREAD 2|ENTRIESREAD -1|ENTRIESREAD -2|ENTRIESREAD|MKSTREAM|x");
const claimOption = fc.oneof(
  often(of("FORCE|JUSTID|IDLE 7200000|TIME 5|RETRYCOUNT 7|LASTID 1-4")),
  of("IDLE -5|IDLE x|TIME -1|TIME x|RETRYCOUNT -1|RETRYCOUNT x|LASTID x|IDLE|y"),
);

export const STREAM_GROUPS: RandomCommands = {
  command: fc.oneof(
    often(line(of("XADD"), key, of("1-* f v")), 10),
    often(line(of("XGROUP CREATE"), key, group, of("0 MKSTREAM|$ mkstream|0"))),
    line(of("XGROUP CREATE|XGROUP SETID"), key, group, fc.oneof(id, line(id, position))),
    fc.oneof(
      line(of("XGROUP DESTROY"), key, group),
      often(line(of("XGROUP CREATECONSUMER|XGROUP DELCONSUMER"), key, group, consumer), 2),
    ),
    often(line(reader, of("STREAMS"), key, after)),
    often(line(reader, readOption, of("STREAMS"), key, after)),
    line(reader, readOption, of("STREAMS"), key, key, after, after),
    often(line(of("XACK"), key, group, some(id)), 2),
    line(of("XDEL"), key, some(plain, 2)),
    fc.oneof(
      line(of("XTRIM"), key, of("MAXLEN 0|MAXLEN 3")),
      line(of("XSETID"), key, plain, of("ENTRIESADDED 20|MAXDELETEDID 1-2")),
      of("XREADGROUP COUNT 1 COUNT 2 STREAMS @a >|XREADGROUP GROUP g a STREAMS @a @b >"),
    ),
    line(of("XPENDING|XINFO CONSUMERS"), key, group),
    line(of("XPENDING"), key, group, start, end, of("9|2|0|-1|x|9 a|9 b|9 a b")),
    line(of("XPENDING"), key, group, of("IDLE"), idle, of("- + 9|- + 1 a|- +")),
    line(of("XCLAIM"), key, group, consumer, idle, some(id)),
    often(line(of("XCLAIM"), key, group, consumer, idle, some(plain), some(claimOption)), 3),
    line(of("XAUTOCLAIM"), key, group, consumer, idle, start),
    line(
      of("XAUTOCLAIM"),
      key,
      group,
      consumer,
      idle,
      start,
      of("COUNT 1|COUNT 2|JUSTID|COUNT 0|COUNT"),
    ),
    often(line(of("XINFO GROUPS|XINFO STREAM"), key), 2),
    line(of("XINFO STREAM"), key, of("FULL|full COUNT 1|FULL COUNT -1|FULL COUNT|FULL COUNT x|x")),
  ),
  blocking: line(reader, of("BLOCK 0 STREAMS"), key, after),
  dump: (name) => `XINFO STREAM ${name} FULL COUNT 0`,
  normalized(reply, command) {
    if (command !== "XINFO" && command !== "XPENDING") return reply;
    return reply
      .replace(/(?<=radix-tree-\w+\r\n:)\d+/g, "")
      .replace(/(?<=^:)\d{13}\b/gm, (ms) => `now - ${inHours(Date.now() - Number(ms))}`)
      .replace(IDLE_TIMES[command], (ms) => inHours(Number(ms)));
  },
};

const IDLE_TIMES = {
  XINFO: /(?<=(?:idle|inactive)\r\n:)\d+/g,
  XPENDING: /(?<=\*4\r\n(?:\$.*\r\n.*\r\n){2}:)\d+/g,
};

function inHours(ms: number): string {
  return `${Math.round(ms / 3_600_000)} h`;
}
