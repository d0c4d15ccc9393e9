/** Collects the members in a backup's lines, for an export. */
import { type Member, shortName } from "../../entries/collections/member-entry.ts";
import { memberToJson } from "../../entries/collections/member-json.ts";
import { placedMemberFromJson } from "../../entries/collections/member-transfer.ts";
import { type BackupCollection, readBackupMember, typeOfBackupId } from "./backup-entry.ts";
import type { Contents } from "./put-text.ts";

export class GatheredMembers {
  /** By ID and short name. */
  readonly #members = new Map<string, Map<string, Member>>();

  add(line: string): void {
    const { id, member: text, removed = "" } = readBackupMember(line);
    const members = this.#members.get(id) ?? new Map<string, Member>();
    this.#members.set(id, members);
    const member = text && placedMemberFromJson(typeOfBackupId(id), JSON.parse(text));
    if (member) members.set(shortName(member.name), member);
    else members.delete(removed);
  }

  clear(): void {
    this.#members.clear();
  }

  /** Lists, sorted sets and streams are in their own order, and the others sorted by name. */
  take({ id, type, lastId }: BackupCollection): Contents {
    const sortKey = ({ name, value }: Member) => (type === "zset" ? value + name : name);
    const members = [...(this.#members.get(id)?.values() ?? [])]
      .sort((one, other) => (sortKey(one) < sortKey(other) ? -1 : 1))
      .map((member) => JSON.stringify(memberToJson(type, member)));
    this.#members.delete(id);
    return { type, members, lastId };
  }
}
