/** `kvnode member add`, `remove` and `replace`. */
import type { MemberChange, MemberList, MemberStatus } from "../../api/members.ts";
import { CommandError, EXIT } from "../../base/exit-code.ts";
import { isSamePlace, withoutHttps } from "../../base/loopback.ts";
import { count } from "../../base/words.ts";
import { memberRemoveCommand } from "../../diagnosis/advised-commands.ts";
import type { ClientOptions } from "../client-options.ts";
import { printJson, printLine, printNote } from "../output.ts";
import { awaitCatchUp, labelOf } from "./catch-up.ts";
import { MemberClient } from "./member-client.ts";

export interface AddOptions extends ClientOptions {
  readonly readOnly?: boolean;
  /** In ms. */
  readonly wait: number;
}

export async function add(url: string, options: AddOptions): Promise<void> {
  const client = new MemberClient(options);
  await client.connect();
  const added = await join(client, url, options);
  report(added, describeAdded(added), options);
}

export async function remove(node: string, options: ClientOptions): Promise<void> {
  const client = new MemberClient(options);
  const before = await client.connect();
  const removed = await client.remove(node);
  report(removed, describeRemoved(node, removed, before), options);
}

export async function replace(node: string, url: string, options: AddOptions): Promise<void> {
  const client = new MemberClient(options);
  await client.connect();
  const before = await client.list();
  const named = before.members.filter((member) => member.name === node || isAt(member, node));
  // The new node may have the old one's name, or its address.
  const [old = named[0], ...more] = named.filter((member) => !isAt(member, url));
  if (more.length > 0) {
    throw new CommandError(`Several members are named ${node}; give the address.`, EXIT.no);
  }
  // This changes nothing, and fails unless the node is a former member.
  if (old === undefined) await client.remove(node);
  const model = old ?? before.members.find((member) => isAt(member, url));
  const added = await join(client, url, { ...options, readOnly: model?.role === "read-only" });
  if (old === undefined || old.address === added.address) {
    return report(added, describeAdded(added), options);
  }
  if (!options.json) printLine(describeAdded(added));
  const removed = await client.remove(old.address);
  const change = { ...removed, changed: added.changed || removed.changed, address: added.address };
  report(change, describeRemoved(node, removed, before), options);
}

/** Adds the node and waits until it has caught up. */
async function join(client: MemberClient, url: string, options: AddOptions): Promise<MemberChange> {
  const { readOnly = false, wait: waitMs } = options;
  const change = await client.add(url, readOnly);
  const address = change.address ?? url;
  const cancel = memberRemoveCommand({ ...options, node: options.node.join(",") }, address);
  const advice = `repeat this command to keep waiting, or cancel with ${cancel}`;
  if (change.changed) printNote(`${address} has joined and is copying the data.`);
  return { ...change, ...(await awaitCatchUp(client, { address, waitMs, advice })) };
}

function isAt({ address }: MemberStatus, url: string): boolean {
  return isSamePlace(withoutHttps(address), url);
}

function describeAdded({ members, address, changed }: MemberChange): string {
  const member = members.find((each) => each.address === address);
  const role = member?.role === "read-only" ? "a read-only member" : "a voter";
  return `${member ? labelOf(member) : address} is ${changed ? "now" : "already"} ${role}.`;
}

function describeRemoved(node: string, change: MemberChange, before: MemberList): string {
  const member = before.members.find(({ address }) => address === change.address);
  if (member === undefined && !change.changed) return `${node} was already removed.`;
  return `${member ? labelOf(member) : node} was removed and can be stopped.`;
}

function report(change: MemberChange, sentence: string, { json }: ClientOptions): void {
  const voters = change.members.filter(({ role }) => role === "leader" || role === "voter");
  const needs = `writes need ${count(change.writeQuorum, "follower")}`;
  if (json) printJson(change);
  else printLine(`${sentence} The group has ${count(voters.length, "voter")}, and ${needs}.`);
}
