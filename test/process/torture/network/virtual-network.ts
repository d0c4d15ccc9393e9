/**
 * The virtual network. Each node has its own network namespace, and all are attached to one bridge
 * that filters their packets. Clients run on the bridge itself, so they can always reach every
 * node, even one that is isolated from its group.
 */
import { writeFileSync } from "node:fs";
import { invariant } from "#base/invariant.ts";
import type { Place } from "../members.ts";
import { isIsolated } from "./namespaces.ts";

/** Part of the range reserved for network tests (RFC 2544). */
const NETWORK = "198.18.0";
const CLIENTS_AT = 254;
const PORT = 24_000;
/** Larger than any handshake or heartbeat, but smaller than a full packet. */
const LARGE_BYTES = 600;
const HOSTS = "/run/hosts";

/** Packet loss in one direction between two nodes, which are given by number. */
export interface Fault {
  readonly from: number;
  readonly to: number;
  /** Drops all packets, only large ones, or this percentage. */
  readonly loses: "all" | "large" | number;
}

export class VirtualNetwork {
  readonly places: readonly Place[];
  /** The last octet of each node's address. */
  readonly #addresses: number[];
  #nextAddress: number;
  #faults: readonly Fault[] = [];
  readonly #rejecting = new Set<number>();

  /** Creates the network for this many nodes. Requires `isIsolated()`. */
  constructor(nodes: number) {
    invariant(isIsolated(), "the virtual network is only created in isolated namespaces");
    const numbers = Array.from({ length: nodes }, (_, number) => number);
    this.#addresses = numbers.map((number) => number + 1);
    this.#nextAddress = nodes + 1;
    run("mount -t tmpfs tmpfs /run");
    run("ip link set lo up");
    run("ip link add kvnode type bridge");
    run("ip link set kvnode up");
    run(`ip address add ${NETWORK}.${CLIENTS_AT}/24 dev kvnode`);
    for (const number of numbers) {
      const name = nameOf(number);
      run(`ip netns add ${name}`);
      run(`ip link add ${name} type veth peer name eth0 netns ${name}`);
      run(`ip link set ${name} master kvnode up`);
      run(`ip -n ${name} address add ${this.#addressOf(number)}/24 dev eth0`);
      run(`ip -n ${name} link set eth0 up`);
      run(`ip -n ${name} link set lo up`);
    }
    this.#writeHosts();
    run(`mount --bind ${HOSTS} /etc/hosts`);
    this.set([]);
    this.places = numbers.map((number) => {
      const host = `${nameOf(number)}:${PORT}`;
      return {
        env: {
          HOST: "0.0.0.0",
          PORT: String(PORT),
          ADDRESS: `http://${host}`,
          BUN_CONFIG_DNS_TIME_TO_LIVE_SECONDS: "0",
        },
        host,
        through: ["ip", "netns", "exec", nameOf(number)],
      };
    });
  }

  /** Replaces the current faults with these. */
  set(faults: readonly Fault[]): void {
    this.#faults = faults;
    const rules = faults.map(({ from, to, loses }) => {
      const which =
        typeof loses === "number"
          ? `numgen random mod 100 < ${loses}`
          : { all: "", large: `meta length > ${LARGE_BYTES}` }[loses];
      return `iifname ${nameOf(from)} oifname ${nameOf(to)} ${which} drop`;
    });
    const chain = "type filter hook forward priority 0; policy accept;";
    // Replacing the whole table swaps the rules atomically.
    run("nft -f -", [
      "table bridge faults",
      "delete table bridge faults",
      `table bridge faults { chain forward { ${chain}`,
      ...rules,
      "}",
      "}",
    ]);
  }

  /** Whether all packets between the two nodes arrive, in both directions. */
  areConnected(one: number, other: number): boolean {
    return !this.#faults.some(({ from, to }) => {
      return (from === one && to === other) || (from === other && to === one);
    });
  }

  /** Makes this node respond to other nodes' packets with a TCP reset, until `acceptAll`. */
  reject(number: number): void {
    run(`ip netns exec ${nameOf(number)} nft -f -`, [
      "table ip resets {",
      "chain input {",
      "type filter hook input priority 0; policy accept;",
      `ip saddr != ${NETWORK}.${CLIENTS_AT} ip protocol tcp reject with tcp reset`,
      "}",
      "}",
    ]);
    this.#rejecting.add(number);
  }

  acceptAll(): void {
    for (const number of this.#rejecting) {
      run(`ip netns exec ${nameOf(number)} nft delete table ip resets`);
    }
    this.#rejecting.clear();
  }

  /** Gives the node's host name a new address. The old address becomes unreachable. */
  move(number: number): void {
    const before = this.#addressOf(number);
    this.#addresses[number] = this.#nextAddress;
    this.#nextAddress += 1;
    const name = nameOf(number);
    run(`ip -n ${name} address delete ${before}/24 dev eth0`);
    run(`ip -n ${name} address add ${this.#addressOf(number)}/24 dev eth0`);
    this.#writeHosts();
  }

  #addressOf(number: number): string {
    return `${NETWORK}.${this.#addresses[number]}`;
  }

  #writeHosts(): void {
    const lines = this.#addresses.map(
      (_, number) => `${this.#addressOf(number)} ${nameOf(number)}`,
    );
    writeFileSync(HOSTS, `${["127.0.0.1 localhost", ...lines].join("\n")}\n`);
  }
}

/** The name of a node, and of its namespace, interface and host. */
export function nameOf(number: number): string {
  return `node${number}`;
}

function run(line: string, input: readonly string[] = []): void {
  const stdin = Buffer.from(`${input.join("\n")}\n`);
  const { success, stderr } = Bun.spawnSync(line.split(" "), { stdin });
  if (!success) throw new Error(`${line}: ${stderr.toString().trim()}`);
}
