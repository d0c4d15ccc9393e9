import * as fc from "fast-check";
import { key, line, of, often, type RandomCommands, some } from "./random-lines.ts";

const value = of("1|1|1|2|2|11||\xff");
const condition = line(of("IFEQ|ifeq|IFNE"), value);

export const CONDITIONS: RandomCommands = {
  reference: "Redis 8",
  command: fc.oneof(
    often(line(of("SET"), key, value, condition)),
    often(line(of("SET"), key, value, condition, some(of("GET|EX 5000|KEEPTTL|NX|XX"), 2))),
    often(line(of("DELEX"), key, condition)),
    line(of("DELEX"), key),
    line(of("SET|SADD"), key, value),
  ),
  dump: (name) => `GET ${name}`,
};
