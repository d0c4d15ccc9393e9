/** Warns once if this node's settings differ from the members or write quorum of its group. */

import { settingsThatDiffer } from "../members.ts";
import { movedMembers } from "./campaign.ts";
import type { GroupView } from "./hosts.ts";

export class SettingsCheck {
  readonly #state: GroupView;
  #done = false;

  constructor(state: GroupView) {
    this.#state = state;
  }

  /** Skips the check, because the group was just created from this node's settings. */
  skip(): void {
    this.#done = true;
  }

  /** Called periodically. Compares the settings as soon as the node has the group's state. */
  run(): void {
    const { bootstrap, logger } = this.#state.options;
    const { record, empty, quorum } = this.#state;
    const { identity } = record;
    if (this.#done || bootstrap === undefined || identity === undefined || empty) {
      return;
    }
    this.#done = true;
    if (quorum.membership !== undefined) {
      // After a change of members, the settings that the group was created with must differ.
      return;
    }
    const writeQuorum = quorum.target;
    const moved = movedMembers(this.#state);
    for (const reason of settingsThatDiffer(bootstrap, { ...identity, writeQuorum }, moved)) {
      logger.warn("settings.differ", { reason });
    }
  }
}
