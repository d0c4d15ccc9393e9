/** The members of a group, with the controls to add, remove and promote one. */
import { useState } from "preact/hooks";
import { nodeAsSubject, nodeInSentence, roleBeside, size } from "#base/text/words.ts";
import type { Overview, OverviewNode } from "#core/contracts/api/overview.ts";
import { viaNode } from "../net/requests.ts";
import { Button, Denied, Field, Form } from "../parts/controls.tsx";
import { Card, Table } from "../parts/layout.tsx";
import { Answer, Pill } from "../parts/note.tsx";
import { STATE_TONES } from "./nodes-card.tsx";
import { type AdminAction, useAdmin } from "./use-admin.ts";

const LATER_HEADINGS = ["State", "Epoch", "Keys", "Lag", "Memory", "Actions"];

export function MembersCard({ overview }: { readonly overview: Overview }) {
  const { note, run, isBusy } = useAdmin();
  /** The node whose promotion was refused, but would succeed if forced. */
  const [forceable, setForceable] = useState<OverviewNode>();
  const promote = async (node: OverviewNode, force: boolean) => {
    const reply = await run(promoting(node, force));
    if (reply !== undefined) setForceable(reply.body.forceHelps === true ? node : undefined);
  };
  const action = (text: string, { name }: OverviewNode, onClick: () => unknown) => (
    <Button small needs="admin" disabled={isBusy} label={`${text} ${name}`} onClick={onClick}>
      {text}
    </Button>
  );
  const hasPriorities = overview.nodes.some(({ leaderPriority }) => leaderPriority !== undefined);
  const priority = hasPriorities ? ["Priority"] : [];
  const headings = ["Name", "Address", "Role", ...priority, ...LATER_HEADINGS];
  return (
    <Card title="Members">
      <Table label="Members" headings={headings} class="members-table">
        {overview.nodes.map((node) => (
          <tr key={node.address}>
            <Facts node={node} hasPriorities={hasPriorities} />
            <td>
              <div class="member-actions">
                {mayLead(node) && action("Promote", node, () => promote(node, false))}
                {action("Remove", node, () => run(removing(node)))}
              </div>
            </td>
          </tr>
        ))}
      </Table>
      <Form
        class="line add-member"
        onSubmit={({ address = "", readOnly }) => run(adding(address.trim(), readOnly === "on"))}
      >
        <Field label="Address of a running, empty node">
          <input name="address" placeholder="db4:5000" autocomplete="off" required />
        </Field>
        <label>
          <input name="readOnly" type="checkbox" /> Read-only
        </label>
        <Button needs="admin" disabled={isBusy}>
          Add member
        </Button>
      </Form>
      <Denied needs="admin" />
      <Answer note={note} />
      {forceable !== undefined && overview.leader === null && (
        <div class="buttons">
          <Button look="danger" needs="admin" onClick={() => promote(forceable, true)}>
            Force the promotion of {forceable.name}
          </Button>
        </div>
      )}
    </Card>
  );
}

function mayLead({ role, state }: OverviewNode): boolean {
  return (role === "follower" || role === "candidate") && state !== "down";
}

function Facts({ node, hasPriorities }: { node: OverviewNode; hasPriorities: boolean }) {
  const { name, address, role, state, epoch, keys, lagEntries, memory } = node;
  return (
    <>
      <th scope="row">{name}</th>
      <td>{address === "" ? "–" : <a href={address}>{address}</a>}</td>
      <td>{roleBeside(name, role ?? "–")}</td>
      {hasPriorities && <td>{node.leaderPriority ?? "–"}</td>}
      <td>
        <Pill tone={STATE_TONES[state]}>{state}</Pill>
      </td>
      <td>{epoch ?? "–"}</td>
      <td>{keys?.toLocaleString("en") ?? "–"}</td>
      <td>{lagEntries?.toLocaleString("en") ?? "–"}</td>
      <td>{memory ? `${size(memory.usedBytes)} of ${size(memory.limitBytes)}` : "–"}</td>
    </>
  );
}

function adding(address: string, readOnly: boolean): AdminAction {
  const text = readOnly
    ? "It gets a copy of all data and serves reads, but never votes or leads."
    : "It gets a copy of all data, and votes once it has caught up. A default write quorum " +
      "follows the new size of the group.";
  return {
    question: { title: `Add ${address}?`, text, yes: "Add" },
    call: { method: "POST", path: "/members", body: JSON.stringify({ address, readOnly }) },
    busy: `Adding ${address} …`,
    done: `Added ${address}.`,
    unchanged: `${address} is already a member.`,
  };
}

function removing({ name, address, role }: OverviewNode): AdminAction {
  const first = role === "leader" ? "It first hands over to another voter. " : "";
  const text = `${first}It stops serving keys, and can join again only without its data.`;
  return {
    question: { title: `Remove ${nodeInSentence(name)}?`, text, yes: `Remove ${name}` },
    call: { method: "DELETE", path: `/members/${encodeURIComponent(address)}` },
    busy: `Removing ${nodeInSentence(name)} …`,
    done: `Removed ${nodeInSentence(name)}.`,
  };
}

function promoting({ name }: OverviewNode, force: boolean): AdminAction {
  const question = force
    ? {
        title: `Force the promotion of ${nodeInSentence(name)}?`,
        text: "Acknowledged writes that only the missing nodes have will be lost permanently.",
        yes: "Promote and accept the loss",
      }
    : {
        title: `Promote ${nodeInSentence(name)}?`,
        text: "It becomes the leader. The current leader, if it is running, becomes a follower.",
        yes: `Promote ${name}`,
      };
  const path = `${viaNode(name)}/admin/promote`;
  return {
    question,
    call: { method: "POST", path, body: JSON.stringify({ force }) },
    busy: `Promoting ${nodeInSentence(name)} …`,
    done: `${nodeAsSubject(name)} is the leader.`,
  };
}
