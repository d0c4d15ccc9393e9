/** The requests and faults that the learner can choose from. */
import { useState } from "preact/hooks";
import { count } from "../../base/words.ts";
import type { Control } from "../../playground/challenges/challenge.ts";
import type { SteeredWorld } from "../../playground/steered-world.ts";
import { Card } from "../parts/layout.tsx";
import { conditionOf } from "./diagram.tsx";
import { MoveButton } from "./move-button.tsx";

const LEVELS = {
  local: ["Local", "The node answers with whatever it has."],
  atleast: ["My version", "The node first waits for the newest version that this client has seen."],
  linearizable: ["Linearizable", "The leader answers, after it has checked that it still leads."],
} as const;

interface MovesProps {
  readonly world: SteeredWorld;
  has(control: Control): boolean;
}

export function MovesCard({ world, has }: MovesProps) {
  const [client, setClient] = useState("1");
  const [key, setKey] = useState("x");
  const [level, setLevel] = useState<keyof typeof LEVELS>("local");
  const keys = [...new Set(["x", "y", ...world.history.keys])];
  const quorum = quorumOf(world);
  const levels = Object.keys(LEVELS) as (keyof typeof LEVELS)[];
  const row = (name: string, move: (lane: string) => string) => (
    <Row name={`${name} ${key} at`} world={world} moveOf={move} />
  );
  return (
    <Card title="Your moves" class="moves">
      {row("Write", (lane) => `write ${client} ${lane} ${key}`)}
      {has("delete") && row("Delete", (lane) => `delete ${client} ${lane} ${key}`)}
      {has("read") && row("Read", (lane) => `read ${client} ${lane} ${key} ${level}`)}
      {has("client") && (
        <Choice name="As client" among={["1", "2"]} chosen={client} choose={setClient} />
      )}
      {has("key") && <Choice name="Key" among={keys} chosen={key} choose={setKey} />}
      {has("level") && (
        <Choice
          name="Read level"
          among={levels}
          chosen={level}
          choose={setLevel}
          textOf={(it) => LEVELS[it][0]}
        />
      )}
      {has("level") && <p class="hint">{LEVELS[level][1]}</p>}
      {has("quorum") && <Quorum world={world} />}
      {quorum && (
        <p class="hint">
          A write gets its OK when the leader and {count(quorum.writes, "follower")} have it.
          {quorum.writes !== quorum.target && " Press Play to complete the change."}
        </p>
      )}
      <Faults world={world} has={has} />
    </Card>
  );
}

/** Without a leader, any node that has data knows it. */
function quorumOf(world: SteeredWorld) {
  const groups = world.lanes.map((lane) => world.groupAt(lane));
  return world.leaders[0]?.leader.quorum ?? groups.find((group) => group?.blank === false)?.quorum;
}

function Faults({ world, has }: MovesProps) {
  const { lanes } = world;
  const votes = lanes.length - (quorumOf(world)?.target ?? world.settings.writeQuorum);
  const pairs = lanes.flatMap((one, at) => lanes.slice(at + 1).map((other) => `${one} ${other}`));
  const having = (condition: string) => lanes.filter((it) => conditionOf(world, it) === condition);
  const isolated = lanes.filter((one) => lanes.every((it) => it === one || world.isCut(one, it)));
  const cut = pairs.filter(
    (pair) => world.cuts.has(pair) && !isolated.some((it) => pair.includes(it)),
  );
  const row = (control: Control, name: string, among = lanes) =>
    has(control) && (
      <Row name={name} world={world} among={among} moveOf={(it) => `${control} ${it}`} />
    );
  const repairs = [
    ...having("crashed").map((lane) => `restart ${lane}`),
    ...having("frozen").map((lane) => `resume ${lane}`),
    ...isolated.map((lane) => `reconnect ${lane}`),
    ...cut.map((pair) => `mend ${pair}`),
  ];
  return (
    <div class="faults">
      {row("crash", "Crash")}
      {row("freeze", "Freeze")}
      {row("isolate", "Isolate")}
      {row("erase", "Erase disk of")}
      {row("cut", "Cut link", pairs)}
      {row("promote", "Promote")}
      {row("force", "Force to lead")}
      {has("promote") && (
        <p class="hint">
          A promoted node needs {votes} of {lanes.length} votes, its own included, to lead in a new
          epoch.
          {has("force") && " With force, fewer will do."}
        </p>
      )}
      {world.cuts.size > 0 && (
        <p class="hint">A message waits at a cut for up to 3 s, and is then lost.</p>
      )}
      {repairs.length > 0 && (
        <div class="buttons repairs">
          {repairs.map((move) => (
            <MoveButton key={move} move={move}>
              {move.replace(/([A-Z]) /, "$1–")}
            </MoveButton>
          ))}
        </div>
      )}
    </div>
  );
}

interface RowProps {
  readonly name: string;
  readonly world: SteeredWorld;
  readonly among?: readonly string[];
  moveOf(target: string): string;
}

function Row({ name, world, among = world.lanes, moveOf }: RowProps) {
  return (
    <fieldset class="row">
      <legend>{name}</legend>
      <div class="buttons">
        {among.map((it) => (
          <MoveButton key={it} move={moveOf(it)} title={conditionOf(world, it)}>
            {it.replace(" ", "–")}
            {conditionOf(world, it) === "leader" && <span aria-hidden="true">★</span>}
          </MoveButton>
        ))}
      </div>
    </fieldset>
  );
}

function Quorum({ world }: { readonly world: SteeredWorld }) {
  const quorum = quorumOf(world);
  return (
    <fieldset class="row">
      <legend>Quorum</legend>
      <div class="buttons">
        {world.lanes.map((_, count) => (
          <MoveButton
            key={count}
            move={`quorum ${count}`}
            pressed={quorum?.target === count}
            title="How many followers must confirm a write"
          >
            {count}
          </MoveButton>
        ))}
      </div>
    </fieldset>
  );
}

interface ChoiceProps<T> {
  readonly name: string;
  readonly among: readonly T[];
  readonly chosen: T;
  choose(value: NoInfer<T>): void;
  textOf?(value: T): string;
}

export function Choice<T extends string | number>({
  name,
  among,
  chosen,
  choose,
  textOf = String,
}: ChoiceProps<T>) {
  return (
    <fieldset class="row">
      <legend>{name}</legend>
      <div class="radios">
        {among.map((it) => (
          <label key={it}>
            <input
              type="radio"
              name={name}
              value={it}
              checked={it === chosen}
              onChange={() => choose(it)}
            />
            {textOf(it)}
          </label>
        ))}
      </div>
    </fieldset>
  );
}
