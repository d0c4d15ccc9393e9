/**
 * Fuzzes both ends of a link: a non-member that connects to a group's nodes, a fake leader of a
 * follower without a group, and a fake follower that a real leader connects to.
 */
import * as fc from "fast-check";
import { arbitraryMessageOf } from "../support/data/arbitrary-messages.ts";
import {
  arbitrarySession,
  frameOf,
  type GroupKnowledge,
  greetingOf,
  type Session,
  swallowsWhatFollows,
  wholePage,
} from "./arbitrary-frames.ts";
import { type Arena, CLUSTER, Finding, type NodeName } from "./arena.ts";
import { type Campaign, campaign, type Tally } from "./campaign.ts";
import { dialNode, type RawLink } from "./raw-link.ts";
import type { WireFrame } from "./web-socket-bytes.ts";

/** How long a node may wait for the rest of a frame before the fuzzer disconnects. */
const HALF_FRAME_TIMEOUT_MS = 20;
/** The identity of the group that the fake leader claims to lead. */
const OWN_IDENTITY = {
  groupId: "fuzz",
  members: ["http://127.0.0.1:9", "http://127.0.0.1:8", "http://127.0.0.1:7"],
  firstQuorum: 1,
};
/** A follower that has voted for a huge epoch rejects most input, so it is reset this often. */
const SESSIONS_PER_RESET = 15;
const NOTHING = { cluster: CLUSTER, epoch: 0, identity: OWN_IDENTITY, sequence: 0 };

/**
 * Messages that are not fuzzed because nodes still trust them too much: one `fenced` from a
 * follower can exhaust the epochs.
 */
const NOT_YET = { ofStrangers: [], ofFollowers: ["fenced"] } as const;

/** Non-members that connect to the group's nodes, on several links at once. */
export function strangers(arena: Arena, tally: Tally): Campaign {
  const session = arbitrarySession({
    knowing: false,
    greetings: ["ours", "ours", "ours", "another cluster", "none"],
    opening: [arbitraryMessageOf("lead")],
    stepsMax: 40,
    without: NOT_YET.ofStrangers,
  });
  const visit = fc.record({
    node: fc.constantFrom<NodeName>("leader", "follower1", "follower2"),
    session,
  });
  return campaign({
    name: "frames from non-members",
    arbitrary: fc.array(visit, { minLength: 1, maxLength: 6 }),
    async check(visits) {
      await Promise.all(
        visits.map(async ({ node, session: said }) => {
          await visitNode({ arena, node, session: said, knowledge: NOTHING, tally });
        }),
      );
      await arena.checkGroup();
    },
  });
}

/** A fake leader that mostly follows the protocol, but sends arbitrary messages. */
export function insiders(arena: Arena, tally: Tally): Campaign {
  let sessions = 0;
  return campaign({
    name: "frames from a fake leader",
    arbitrary: arbitrarySession({
      knowing: true,
      greetings: ["ours"],
      opening: [arbitraryMessageOf("lead"), wholePage],
      stepsMax: 80,
      without: [],
    }),
    async check(said) {
      const node = "lone";
      const knowledge = await inquire(arena.portOf(node));
      await visitNode({ arena, node, session: said, knowledge, tally });
      await arena.checkAlive();
      sessions += 1;
      if (sessions % SESSIONS_PER_RESET !== 0) return;
      await arena.restart(node, { blank: sessions % (2 * SESSIONS_PER_RESET) === 0 });
    },
  });
}

/** A fake follower of a real leader. */
export function hostileFollowers(arena: Arena, tally: Tally): Campaign {
  return campaign({
    name: "frames from a fake follower",
    // The leader backs off from a follower that does not greet it.
    arbitrary: arbitrarySession({
      knowing: true,
      greetings: [...Array<"ours">(19).fill("ours"), "none"],
      opening: [arbitraryMessageOf("state")],
      stepsMax: 200,
      without: NOT_YET.ofFollowers,
    }),
    async check(said) {
      const session = said;
      const link = await arena.hostile.nextLink();
      const greeting = greetingOf(session, NOTHING);
      if (greeting !== undefined) {
        link.send(greeting);
        tally.frame();
        await link.drain();
      }
      const knowledge = { ...NOTHING, ...reportedBy(link, "lead") };
      await saySteps(link, session, knowledge, tally);
      link.drop();
      await arena.checkGroup();
    },
  });
}

async function visitNode(visit: {
  readonly arena: Arena;
  readonly node: NodeName;
  readonly session: Session;
  readonly knowledge: GroupKnowledge;
  readonly tally: Tally;
}): Promise<void> {
  const { arena, node, session, knowledge, tally } = visit;
  const link = await dialNode(arena.portOf(node));
  if (link === undefined) throw new Finding(`${node} accepts no more links`);
  const greeting = greetingOf(session, knowledge);
  if (greeting !== undefined) {
    link.send(greeting);
    tally.frame();
  }
  await saySteps(link, session, knowledge, tally);
  link.drop();
}

async function saySteps(
  link: RawLink,
  session: Session,
  knowledge: GroupKnowledge,
  tally: Tally,
): Promise<void> {
  let half = false;
  for (const step of session.steps) {
    if (!link.send(frameOf(step, knowledge))) break;
    tally.frame();
    half ||= swallowsWhatFollows(step);
  }
  if (link.unreadable !== undefined)
    throw new Finding(`a node sent an unreadable message: ${link.unreadable}`);
  if (half) await link.drainHalfFrame(HALF_FRAME_TIMEOUT_MS);
  else await link.drain();
  tally.ended(link.closed ? "link closed" : "link kept");
}

/** Asks a node for its state, as any peer may. */
async function inquire(port: number): Promise<GroupKnowledge> {
  const link = await dialNode(port);
  if (link === undefined) throw new Finding("a node accepts no more links");
  const hello: Session = { greeting: "ours", steps: [] };
  link.send(greetingOf(hello, NOTHING) as WireFrame);
  const question = { type: "preVote", group: 0, copy: 0, generation: 0 } as const;
  link.send(frameOf({ step: "message", message: question, knowing: false }, NOTHING));
  await link.drain();
  link.drop();
  return { ...NOTHING, ...reportedBy(link, "state") };
}

/** What the node has revealed about its group on this link. */
function reportedBy(link: RawLink, type: "state" | "lead"): Partial<GroupKnowledge> {
  const told = link.received.findLast((message) => message.type === type);
  if (told?.type === "lead") return { epoch: told.epoch, identity: told.identity };
  if (told?.type !== "state") return {};
  const { promised, identity, voteState } = told;
  const epoch = Math.max(1, promised);
  const sequence = Math.max(voteState.sequence, voteState.watermark);
  return { epoch, sequence, ...(identity === undefined ? {} : { identity }) };
}
