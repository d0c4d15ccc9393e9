/** The settings of free play. */
import { BUGS } from "../../playground/link.ts";
import type { Settings } from "../../playground/steered-world.ts";
import { INJECTED_BUGS } from "../../simulation/injected-bugs.ts";
import { Field } from "../parts/controls.tsx";
import { Card } from "../parts/layout.tsx";
import { Choice } from "./moves-card.tsx";
import type { Player } from "./player.ts";

export function SettingsCard({ player }: { readonly player: Player }) {
  const { settings, timeline, stopsClients } = player.session.world;
  const { nodes, hasDelay, hasFailover, bug } = settings;
  const change = (to: Partial<Settings>) => player.replay(player.session.moves, to);
  const turn = (name: string) => (isOn: boolean) => player.move(`${name} ${isOn ? "on" : "off"}`);
  return (
    <Card title="Settings" class="settings">
      <Switch text="Show heartbeats" isOn={timeline.showsRoutine} set={turn("heartbeats")} />
      <Switch text="Steer the clients' messages too" isOn={stopsClients} set={turn("clients")} />
      <p class="hint">The following replay your moves from the start.</p>
      <Switch
        text="Automatic failover"
        isOn={hasFailover}
        set={(isOn) => change({ hasFailover: isOn })}
      />
      <Switch
        text="Delay each write separately, so that it can be held alone"
        isOn={hasDelay}
        set={(isOn) => change({ hasDelay: isOn })}
      />
      <Choice
        name="Nodes"
        among={[3, 6]}
        chosen={nodes}
        choose={(count) => change({ nodes: count, writeQuorum: Math.floor(count / 2) })}
      />
      <Field label="Bug in the code">
        <select
          value={bug ?? "none"}
          onChange={(event) => change({ bug: BUGS[event.currentTarget.selectedIndex - 1] })}
        >
          {["none", ...BUGS].map((name) => (
            <option key={name} value={name}>
              {name}
            </option>
          ))}
        </select>
      </Field>
      {bug && <p class="hint">Now {INJECTED_BUGS[bug]}.</p>}
    </Card>
  );
}

function Switch({
  text,
  isOn = false,
  set,
}: {
  text: string;
  isOn: boolean | undefined;
  set(isOn: boolean): void;
}) {
  return (
    <label class="switch">
      <input type="checkbox" checked={isOn} onChange={() => set(!isOn)} />
      {text}
    </label>
  );
}
