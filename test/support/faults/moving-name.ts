/** A host name that the test can repoint, which the system resolver does not allow. */
import { spyOn } from "bun:test";
import dns from "node:dns";

export interface MovingName {
  readonly name: string;
  pointTo(...addresses: string[]): void;
  restore(): void;
}

type Found = (error: null, found: { address: string; family: number }[]) => void;

export function createMovingName(): MovingName {
  let found: { address: string; family: number }[] = [];
  // The runtime's sockets ask for all addresses.
  const spy = spyOn(dns, "lookup").mockImplementation(((
    _name: string,
    _options: object,
    tell: Found,
  ) => tell(null, found)) as unknown as typeof dns.lookup);
  return {
    name: "moves.test",
    pointTo(...addresses) {
      found = addresses.map((address) => ({ address, family: address.includes(":") ? 6 : 4 }));
    },
    restore: () => spy.mockRestore(),
  };
}
