/** The requests and questions of the Members card. */
import type { OverviewNode } from "../../../api/overview.ts";
import { viaNode } from "../net/via.ts";
import type { AdminAction } from "./use-admin.ts";

export function adding(address: string, readOnly: boolean): AdminAction {
  const text = readOnly
    ? "It gets a copy of all data and serves reads, but never votes or leads."
    : "It gets a copy of all data, and votes once it has caught up. A default write quorum " +
      "follows the new size of the group.";
  return {
    question: { title: `Add ${address}?`, text, yes: "Add" },
    call: { method: "POST", path: "/members", body: JSON.stringify({ address, readOnly }) },
    busy: `Adding ${address} …`,
    done: `Added ${address}.`,
  };
}

export function removing({ name, address, role }: OverviewNode): AdminAction {
  const first = role === "leader" ? "It first hands over to another voter. " : "";
  const text = `${first}It stops serving keys, and can join again only with an empty DATA_DIR.`;
  return {
    question: { title: `Remove ${name}?`, text, yes: `Remove ${name}` },
    call: { method: "DELETE", path: `/members/${encodeURIComponent(address)}` },
    busy: `Removing ${name} …`,
    done: `Removed ${name}.`,
  };
}

export function promoting({ name }: OverviewNode, force: boolean): AdminAction {
  const question = force
    ? {
        title: `Force the promotion of ${name}?`,
        text: "Acknowledged writes that only the missing nodes have will be lost permanently.",
        yes: "Promote and accept the loss",
      }
    : {
        title: `Promote ${name}?`,
        text: "It becomes the leader. The current leader, if it is running, becomes a follower.",
        yes: `Promote ${name}`,
      };
  const path = `${viaNode(name)}/admin/promote`;
  return {
    question,
    call: { method: "POST", path, body: JSON.stringify({ force }) },
    busy: `Promoting ${name} …`,
    done: `${name} is the leader.`,
  };
}
