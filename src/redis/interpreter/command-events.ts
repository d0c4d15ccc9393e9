/** The keyspace events of the commands that evaluate a view, derived from the keys they wrote. */
import type { EventType, RequestEvents } from "../../engine/key-events.ts";
import type { View } from "../../engine/view.ts";
import { parseMetadata } from "../../entries/collections/metadata.ts";
import type { Write } from "../../entries/entry.ts";
import type { Args } from "../resp/parser.ts";

interface Ran {
  readonly args: Args;
  readonly view: View;
  readonly events: RequestEvents;
}

/** Gets the keys in the order in which they were first written. */
type Rule = (ran: Ran, key: string, second?: string) => void;

/** Removing the last member deletes the key. */
function changes(type: EventType | ((args: Args) => EventType)): Rule {
  return ({ args, view, events }, key) => {
    events.stored(typeof type === "string" ? type : type(args), key);
    if (!view.has(key)) events.add("g del", key);
  };
}

/** It does not read the key, which would make the next edit copy the string. */
function edits(type: EventType): Rule {
  return ({ events }, key) => events.stored(type, key);
}

/** An empty result deletes the destination instead. */
function stores(type: EventType): Rule {
  return ({ view, events }, key) => {
    if (view.has(key)) events.stored(type, key);
    else if (events.changed.get(key)) events.add("g del", key);
  };
}

function renames(name: string): Rule {
  return ({ events }, to, from) => {
    events.add("n new", to);
    if (from !== undefined) events.add(`g ${name}_from`, from);
    events.add(`g ${name}_to`, to);
  };
}

const sideOf = (end = "") => end.charAt(0).toLowerCase();
/** The argument of LMPOP or ZMPOP that says where to pop. */
const endIn = (args: Args) => args.findLast((arg) => /^(left|right|min|max)$/i.test(arg));
const sizeOf = (stream?: Write) => (stream?.value ? parseMetadata(stream.value).size : 0);

/** Each of these commands sends an event of its own name. */
function named(letter: string, commands: string, rule: typeof stores = changes) {
  const typeOf = (name: string): EventType => `${letter} ${name.replace("|", "-")}`;
  return Object.fromEntries(commands.split(" ").map((name) => [name, rule(typeOf(name))]));
}

const TABLE: Readonly<Record<string, Rule>> = {
  setrange: edits("$ setrange"),
  "setbit bitfield": edits("$ setbit"),
  bitop: stores("$ set"),
  "pfadd pfmerge": edits("$ pfadd"),
  "rename renamenx": renames("rename"),
  move: renames("move"),
  copy: renames("copy"),
  ...named("h", "hdel hincrby hincrbyfloat"),
  "hset hmset hsetnx": changes("h hset"),
  ...named("l", "lset linsert lrem ltrim"),
  "lpush lpushx": changes("l lpush"),
  "rpush rpushx": changes("l rpush"),
  "lpop blpop": changes("l lpop"),
  "rpop brpop": changes("l rpop"),
  "lmpop blmpop": changes((args) => `l ${sideOf(endIn(args))}pop`),
  "lmove blmove rpoplpush brpoplpush"(ran, from, to = from) {
    const [popped, pushed] = ran.args.length < 5 ? ["right", "left"] : ran.args.slice(3);
    ran.events.stored(`l ${sideOf(pushed)}push`, to);
    changes(`l ${sideOf(popped)}pop`)(ran, from);
  },
  ...named("s", "sadd srem spop"),
  ...named("s", "sunionstore sinterstore sdiffstore", stores),
  smove(ran, from, to) {
    changes("s srem")(ran, from);
    if (to !== undefined) ran.events.stored("s sadd", to);
  },
  ...named("z", "zrem zremrangebyrank zremrangebyscore zremrangebylex"),
  ...named("z", "zunionstore zinterstore zdiffstore zrangestore", stores),
  zadd: changes((args) => {
    // With INCR there is one member, so only options come before the last two arguments.
    const options = args.slice(2, -2);
    const isOption = (arg: string) => /^(nx|xx|gt|lt|ch|incr)$/i.test(arg);
    return options.every(isOption) && /incr/i.test(options.join()) ? "z zincr" : "z zadd";
  }),
  zincrby: changes("z zincr"),
  "zpopmin bzpopmin": changes("z zpopmin"),
  "zpopmax bzpopmax": changes("z zpopmax"),
  "zmpop bzmpop": changes((args) => `z zpop${endIn(args)?.toLowerCase()}`),
  // Several commands create consumers, so ConsumerGroup adds that event.
  ...named("t", "xtrim xdel xsetid xgroup|create xgroup|setid xgroup|destroy xgroup|delconsumer"),
  xadd({ view, events }, key) {
    events.stored("t xadd", key);
    if (sizeOf(view.written(key)) <= sizeOf(events.changed.get(key))) events.add("t xtrim", key);
  },
};

export const EVENT_RULES: ReadonlyMap<string, Rule> = new Map(
  Object.entries(TABLE).flatMap(([names, rule]) =>
    names.split(" ").map((name) => [name.toUpperCase().replace("|", " "), rule] as const),
  ),
);

/** Adds the events of the command that has just run. */
export function addEvents(typed: string, args: Args, view: View): void {
  const { events } = view;
  if (events === undefined) return;
  const [key, second] = events.changed.keys();
  if (key !== undefined) EVENT_RULES.get(typed)?.({ args, view, events }, key, second);
  events.changed.clear();
}
