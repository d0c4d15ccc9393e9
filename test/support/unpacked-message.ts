/** Converts the packed entries of a decoded message to strings, for comparison. */

import type { PeerMessage } from "../../src/api/messages.ts";
import type { Entry } from "../../src/entries/entry.ts";
import { unpacked } from "../../src/entries/packed-entry.ts";

export function unpackedMessage(message: PeerMessage): PeerMessage {
  if ("entries" in message) {
    return { ...message, entries: plain(message.entries) };
  }
  if ("page" in message) {
    return { ...message, page: { ...message.page, entries: plain(message.page.entries) } };
  }
  return message;
}

function plain(entries: readonly Entry[]): Entry[] {
  return entries.map(unpacked);
}
