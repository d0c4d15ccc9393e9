/** The controls for the write quorum and the simulated network delay. */

import type { ComponentChildren } from "preact";
import type { ConfigAnswer } from "../../../contracts/config.ts";
import { votingFollowers } from "../../../contracts/quorum-risk.ts";
import type { Note } from "../../net/requests.ts";
import { Button, Denied, Field, Form } from "../../parts/controls.tsx";
import { Answer } from "../../parts/note.tsx";
import { type NodeStatus, riskOf } from "../node-status.ts";
import { network, type SettingsChange } from "./leader-settings.ts";
import { experiment } from "./page-experiment.ts";

const NETWORKS = [
  ["0ms", "0ms", "no delay"],
  ["0.1ms", "1ms", "0.1–1 ms, same data center"],
  ["1ms", "10ms", "1–10 ms, same region"],
  ["10ms", "100ms", "10–100 ms, intercontinental"],
] as const;

interface SettingsProps {
  readonly status: NodeStatus;
  readonly config: ConfigAnswer;
  readonly note: Note | undefined;
  readonly children: ComponentChildren;
  onChange(change: SettingsChange): void;
}

export function SettingsCard({ status, config, note, children, onChange }: SettingsProps) {
  const quorums = Array.from({ length: votingFollowers(status).length + 1 }, (_, index) => index);
  const risk = experiment.running === "sweep" ? undefined : riskOf(status, config.writeQuorum);
  const disabled = experiment.running !== undefined;
  const choice = (label: string, pressed: boolean, change: SettingsChange) => (
    <Button
      key={label}
      needs="admin"
      pressed={pressed}
      disabled={disabled}
      onClick={() => pressed || onChange(change)}
    >
      {label}
    </Button>
  );
  return (
    <section class="card" aria-label="Settings">
      <div class="lab-knobs">
        <fieldset>
          <legend>Followers that must confirm a write (k)</legend>
          <div class="line lab-segments">
            {quorums.map((k) => choice(`${k}`, k === config.writeQuorum, { writeQuorum: k }))}
          </div>
          <p class="hint">A lower k is faster, but fewer replicas have the data.</p>
        </fieldset>
        <fieldset>
          <legend>Simulated network: {network(config.minDelay, config.maxDelay)}</legend>
          <div class="line lab-segments">
            {NETWORKS.map(([minDelay, maxDelay, name]) => {
              const isSet = minDelay === config.minDelay && maxDelay === config.maxDelay;
              return choice(name, isSet, { minDelay, maxDelay });
            })}
          </div>
          <details>
            <summary>Custom delay</summary>
            <Form
              class="pair"
              onSubmit={({ from = "", to = "" }) =>
                onChange({ minDelay: withUnit(from), maxDelay: withUnit(to) })
              }
            >
              <Field label="From">
                <input name="from" defaultValue="20ms" autocomplete="off" spellcheck={false} />
              </Field>
              <Field label="To">
                <input name="to" defaultValue="200ms" autocomplete="off" spellcheck={false} />
              </Field>
              <Button needs="admin" disabled={disabled}>
                Set
              </Button>
            </Form>
          </details>
        </fieldset>
      </div>
      <Denied needs="admin" />
      {risk && <p class="lab-risk">{risk}</p>}
      {children}
      <Answer note={note} />
    </section>
  );
}

/** A bare number means milliseconds. */
function withUnit(text: string): string {
  const trimmed = text.trim();
  return /^[\d.]+$/.test(trimmed) ? `${trimmed}ms` : trimmed;
}
