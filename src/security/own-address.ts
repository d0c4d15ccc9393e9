/** Checks that a peer dialed this node. A proof made for any other address has been relayed. */
import { lookup } from "node:dns/promises";
import { networkInterfaces } from "node:os";
import { hostnameOf, isSamePlace } from "../base/loopback.ts";

export interface OwnPlace {
  /** The values of ADDRESS, HOST and PORT. */
  readonly address: string;
  readonly host: string;
  readonly port: number;
}

/** True for the node's ADDRESS, and for its port on any name that resolves to where it listens. */
export async function isOwnAddress(own: OwnPlace, target: string): Promise<boolean> {
  if (isSamePlace(own.address, target)) return true;
  const url = URL.parse(target);
  if (url === null || Number(url.port || 80) !== own.port) return false;
  const isEverywhere = own.host === "0.0.0.0" || own.host === "::";
  const listening = isEverywhere ? interfaceAddresses() : await addressesOf(own.host);
  return (await addressesOf(hostnameOf(target))).some(
    (ip) => listening.includes(ip) || (isEverywhere && ip.startsWith("127.")),
  );
}

function interfaceAddresses(): string[] {
  return Object.values(networkInterfaces()).flatMap((all = []) => all.map((one) => one.address));
}

async function addressesOf(name: string): Promise<string[]> {
  const found = await lookup(name, { all: true }).catch(() => []);
  return found.map(({ address }) => address);
}
