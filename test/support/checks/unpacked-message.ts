/** Converts the packed entries of a decoded message to strings, for comparison. */

import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { unpacked } from "#core/entries/formats/packed-entry.ts";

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
