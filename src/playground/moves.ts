/** The learner's moves. Each is a line of words, such as `write 1 A x` or `hold A-B-entries-1`. */
import { KvError } from "../base/errors.ts";
import { routesBetween } from "../simulation/cuts.ts";
import { read, write } from "./clients.ts";
import type { Level } from "./history.ts";
import { emptyState } from "./node-state.ts";
import { deliver, play } from "./pacing.ts";
import { linkOf, type SteeredWorld } from "./steered-world.ts";
import type { Lane } from "./timeline.ts";
import type { Flight } from "./traffic.ts";

/** Says why a move is impossible in this state. It is thrown before anything has changed. */
export class ImpossibleMove extends Error {}

/** A move that takes several steps returns an iterator over them. */
type Act = (world: SteeredWorld, words: [string, string, string, string]) => unknown;

const NODE = "[A-F]";
const TARGET = `[12] ${NODE} [a-z]`;
const MESSAGE = "\\w-\\w-[a-zA-Z]{1,20}(-\\d{1,5})?";

const move = (form: string, act: Act) => ({ form: new RegExp(`^(${form})$`), act });

const MOVES = {
  write: move(TARGET, (world, [client, node, key]) => write(world, { client, node, key }, "write")),
  delete: move(TARGET, (world, [client, node, key]) =>
    write(world, { client, node, key }, "delete"),
  ),
  read: move(`${TARGET} (local|atleast|linearizable)`, (world, [client, node, key, level]) =>
    read(world, { client, node, key }, level as Level),
  ),
  deliver: move(MESSAGE, (world, [id]) => {
    const flight = flightOf(world, id);
    const obstacle = flight.leg.obstacle();
    need(obstacle === undefined, `“${flight.text}” cannot arrive, because ${obstacle}`);
    deliver(world, flight);
  }),
  hold: move(MESSAGE, (world, [id]) => setHeld(flightOf(world, id), true)),
  release: move(MESSAGE, (world, [id]) => setHeld(flightOf(world, id), false)),
  drop: move(MESSAGE, (world, [id]) => {
    const { leg } = flightOf(world, id);
    world.timeline.note("A dropped message breaks its connection.", "bad");
    leg.drop();
  }),
  /** With a number, it stops after that many steps. */
  play: move("\\d{0,3}", (world, [steps]) => (steps ? play(world).take(+steps) : play(world))),
  until: move(MESSAGE, (world, [id]) => play(world, () => world.traffic.find(id) !== undefined)),
  wait: move("", (world) => {
    world.timeline.note("One second passes.");
    world.run(1_000);
  }),
  crash: move(NODE, (world, [lane]) => {
    processOf(world, lane);
    world.timeline.note(`${lane} crashes.`, "bad");
    world.crash(lane);
  }),
  restart: move(NODE, (world, [lane]) => {
    need(world.machine(lane).process === undefined, `${lane} is running already`);
    world.timeline.note(`${lane} restarts.`);
    world.machine(lane).start();
  }),
  erase: move(NODE, (world, [lane]) => {
    world.timeline.note(`${lane} is down, and its disk is erased.`, "bad");
    world.states.set(lane, emptyState(lane));
    world.crash(lane);
    world.machine(lane).loseDisk();
  }),
  freeze: move(NODE, (world, [lane]) => {
    runningProcessOf(world, lane).gate.stop();
    world.timeline.note(`${lane} freezes.`, "bad");
  }),
  resume: move(NODE, (world, [lane]) => {
    const { gate } = processOf(world, lane);
    need(gate.frozen, `${lane} is not frozen`);
    world.timeline.note(`${lane} resumes.`);
    gate.resume();
  }),
  isolate: move(NODE, (world, [lane]) => {
    world.timeline.note(`${lane} is cut off from the other nodes.`, "bad");
    for (const other of world.lanes) setCut(world, lane, other, true);
  }),
  reconnect: move(NODE, (world, [lane]) => {
    world.timeline.note(`The links of ${lane} work again.`);
    for (const other of world.lanes) setCut(world, lane, other, false);
  }),
  cut: move(`${NODE} ${NODE}`, (world, [one, other]) => {
    world.timeline.note(`The link between ${one} and ${other} is cut.`, "bad");
    setCut(world, one, other, true);
  }),
  mend: move(`${NODE} ${NODE}`, (world, [one, other]) => {
    world.timeline.note(`The link between ${one} and ${other} works again.`);
    setCut(world, one, other, false);
  }),
  promote: move(NODE, (world, [lane]) => promote(world, lane, false)),
  force: move(NODE, (world, [lane]) => promote(world, lane, true)),
  quorum: move("[0-5]", (world, [count]) => {
    const lane = world.leaders[0]?.lane;
    need(lane !== undefined, "only a leader can change the quorum");
    const change = () => world.serviceAt(lane).configure({ writeQuorum: +count });
    operate(world, lane, `change the quorum to ${count}`, change);
  }),
  heartbeats: move("on|off", (world, [state]) => (world.timeline.showsRoutine = state === "on")),
  clients: move("on|off", (world, [state]) => (world.stopsClients = state === "on")),
};

export type MoveName = keyof typeof MOVES;

export function nameOfMove(text: string): MoveName {
  return text.split(" ")[0] as MoveName;
}

export function isMove(text: string): boolean {
  const name = nameOfMove(text);
  return Object.hasOwn(MOVES, name) && MOVES[name].form.test(text.slice(name.length + 1));
}

/** Splits a list such as `crash A; play`. */
export function movesOf(script: string): string[] {
  return script.split(/;\s*/).filter((text) => text !== "");
}

/** Makes a move. If it has several steps, the caller runs them by iterating over the result. */
export function makeMove(world: SteeredWorld, text: string): Iterable<void> {
  need(isMove(text), "there is no such move");
  const words = text.split(" ").slice(1) as Parameters<Act>[1];
  const stranger = words.find((word) => /^[A-F]$/.test(word) && !world.lanes.includes(word));
  need(stranger === undefined, `there is no node ${stranger}`);
  const steps = MOVES[nameOfMove(text)].act(world, words);
  return steps instanceof Iterator ? steps : [];
}

function need(holds: boolean, otherwise: string): asserts holds {
  if (!holds) throw new ImpossibleMove(otherwise);
}

function flightOf({ traffic }: SteeredWorld, id: string): Flight {
  const flight = traffic.find(id);
  need(flight !== undefined, `that message from ${id[0]} to ${id[2]} does not exist`);
  return flight;
}

function setHeld(flight: Flight, isHeld: boolean): void {
  flight.isHeld = isHeld;
}

function processOf(world: SteeredWorld, lane: Lane) {
  const { process } = world.machine(lane);
  need(process !== undefined, `${lane} has crashed; restart it first`);
  return process;
}

function runningProcessOf(world: SteeredWorld, lane: Lane) {
  const process = processOf(world, lane);
  need(!process.gate.frozen, `${lane} is frozen; resume it first`);
  return process;
}

function setCut(world: SteeredWorld, one: Lane, other: Lane, isCut: boolean): void {
  const { cuts, network } = world;
  const link = linkOf(one, other);
  if (one === other || cuts.has(link) === isCut) return;
  const routes = routesBetween([world.machine(one).slot], [world.machine(other).slot]);
  cuts.get(link)?.();
  if (isCut) cuts.set(link, network.cuts.cut(routes));
  else cuts.delete(link);
}

function promote(world: SteeredWorld, lane: Lane, force: boolean): void {
  need(world.groupAt(lane)?.leader === undefined, `${lane} leads already`);
  const what = force ? "become leader by force" : "become leader";
  operate(world, lane, what, () => world.serviceAt(lane).promote({ force }));
}

/** Sends an operator's request, which reaches the node at once. */
function operate(world: SteeredWorld, lane: Lane, what: string, ask: () => Promise<unknown>) {
  const { gate } = runningProcessOf(world, lane);
  world.timeline.note(`${lane} is told to ${what}.`);
  const failed = (error: unknown) => {
    if (!(error instanceof KvError)) world.unexpectedError(lane, error);
    else if (gate.alive) world.timeline.note(`${lane} cannot ${what}: ${whyNot(error)}.`, "bad");
  };
  gate.run(() => void ask().catch(failed));
}

function whyNot({ code, message, details }: KvError): string {
  if (code === "unsafe" && "forceHelps" in details) return "too few votes, so it could lose writes";
  // The rest is advice for the operator of a real node.
  const [problem = ""] = message.replaceAll("http://", "").split(/[;:.]/);
  return problem.charAt(0).toLowerCase() + problem.slice(1);
}
