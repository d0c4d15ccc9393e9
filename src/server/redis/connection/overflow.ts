/**
 * Ends a pipeline that does not fit into memory. Its client reads no replies until it has sent the
 * whole pipeline, so client and node would wait for each other forever. The node therefore reads
 * and refuses every command that has not run yet. It refuses later commands too, so that no command
 * runs outside its MULTI or in the wrong database.
 */

import { moreProcessMemory } from "#base/text/terms.ts";
import type { Output } from "../resp/outbox.ts";
import { type Parser, ProtocolError } from "../resp/parser.ts";

const refusal = () =>
  "-ERR The pipeline does not fit into memory, so this command was not applied; send fewer " +
  `commands before you read the replies, or ${moreProcessMemory()}.\r\n`;
const REFUSALS_AT_ONCE = 512;

export class Overflow {
  /** The number of refusals that have not been sent yet. */
  #unsentRefusals = 0;
  #isUnreadable = false;

  /** Skips one command, or sends some refusals. Returns false if it must wait for the socket. */
  step(parser: Parser, outbox: Output): boolean {
    const command = this.#isUnreadable ? undefined : parser.drop();
    if (command !== undefined) {
      this.#isUnreadable = command instanceof ProtocolError;
      this.#unsentRefusals += 1;
      return true;
    }
    if (this.#unsentRefusals === 0 || outbox.blocked) return false;
    const count = Math.min(this.#unsentRefusals, REFUSALS_AT_ONCE);
    this.#unsentRefusals -= count;
    outbox.add(refusal().repeat(count));
    outbox.flush();
    return true;
  }
}
