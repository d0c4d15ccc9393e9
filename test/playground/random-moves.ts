/** Sessions of random moves. This file also runs in browsers. */
import { BUGS, movesUpTo } from "../../src/playground/link.ts";
import { Session } from "../../src/playground/session.ts";
import { STORIES } from "../../src/playground/stories/stories.ts";
import { between, chance, createStream, pick } from "../../src/simulation/draw.ts";

const LEVELS = "local atleast linearizable";
const ON_NODES = "crash restart restart erase freeze resume resume isolate reconnect promote force";

/** Two of three seeds stay within the guarantees. */
export function playRandomly(seed: number, length = 50) {
  const random = createStream(seed, "moves");
  const any = (words: string) => pick(random, words.split(" "));
  const isSafe = seed % 3 > 0;
  const nodes = pick(random, [3, 3, 3, 6]);
  let quorumMin = between(random, 0, nodes - 1);
  const session = new Session({
    nodes,
    writeQuorum: quorumMin,
    hasDelay: chance(random, 0.5),
    hasFailover: chance(random, 0.3),
    bug: !isSafe && chance(random, 0.6) ? pick(random, BUGS) : undefined,
  });
  const { world } = session;
  const node = () => pick(random, world.lanes);
  const leader = () => (chance(random, 0.8) && world.leaders[0]?.lane) || node();
  const message = () => pick(random, [...world.traffic.flights, { id: "A-B-vote-9" }]).id;
  const emptyWith = (erased = "") =>
    world.lanes.filter((lane) => lane === erased || world.nodeAt(lane)?.disk?.blank).length;
  const kinds = [
    () => `${any("write write delete")} ${any("1 2")} ${leader()} ${any("x y")}`,
    () => `write ${any("1 2")} ${leader()} x`,
    () => `read ${any("1 2")} ${pick(random, [node, leader])()} ${any("x y")} ${any(LEVELS)}`,
    () => `${any("deliver deliver hold release drop")} ${message()}`,
    () => `${any(ON_NODES)} ${node()}`,
    () => `${any("restart resume reconnect promote")} ${node()}`,
    () => any("play play wait"),
    () => `play ${between(random, 1, 6)}`,
    () =>
      pick(random, [
        `${any("cut mend mend")} ${node()} ${node()}`,
        `${any("heartbeats clients")} ${any("on off off")}`,
        `quorum ${between(random, 0, 5)}`,
      ]),
  ];
  while (session.moves.length < length && session.limit === undefined) {
    const move = pick(random, kinds)();
    const [name, word] = move.split(" ");
    const quorum = name === "quorum" ? Math.min(quorumMin, Number(word)) : quorumMin;
    if (isSafe && (name === "force" || emptyWith(name === "erase" ? word : "") > quorum)) continue;
    quorumMin = quorum;
    session.make(move);
  }
  return { session, isSafe };
}

/** Everything that these seeds and the stories show, for comparing JavaScript engines. */
export function run(seeds: readonly number[]): string[] {
  const stories = STORIES.map((it) => new Session(it.settings, movesUpTo(it, it.steps.length)));
  const sessions = [...seeds.map((seed) => playRandomly(seed).session), ...stories];
  return sessions.map(({ transcript, findings, world }) => {
    return JSON.stringify([transcript, findings, world.history.operations]);
  });
}
