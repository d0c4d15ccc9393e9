/** Real etcd servers on free ports. Tests that use them need `skipIf(!HAS_ETCD)`. */
import { cpSync, existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { call } from "../http/call.ts";
import { has } from "../runner/needs.ts";
import { waitUntil } from "../runner/wait-until.ts";
import type { Credentials } from "./credentials.ts";
import { freePorts } from "./free-port.ts";
import { type KvnodeProcess, startKvnode } from "./kvnode-process.ts";

export const HAS_ETCD = has("etcd");

/** One member of an etcd cluster. Its limits are etcd's defaults. */
export class EtcdServer implements AsyncDisposable {
  readonly url: string;
  readonly #data: string;
  readonly #flags: readonly string[];
  #process: KvnodeProcess | undefined;

  constructor(url: string, data: string, flags: readonly string[]) {
    this.url = url;
    this.#data = data;
    this.#flags = flags;
  }

  /** Resolves when it serves clients, for which a majority of the members must be started. */
  async start(): Promise<void> {
    const flags = [...this.#flags, `--data-dir=${this.#data}`];
    const process = startKvnode(flags, { command: ["etcd"] });
    this.#process = process;
    await waitUntil(() => /serving (insecure )?client (requests|traffic)/.test(process.stderr()), {
      what: "etcd to serve clients",
    });
  }

  signal(signal: NodeJS.Signals): void {
    this.#process?.kill(signal);
  }

  /** On a busy machine, some threads keep answering for a while after the signal was sent. */
  async freeze(): Promise<void> {
    this.signal("SIGSTOP");
    const path = `/proc/${this.#process?.pid}/stat`;
    if (existsSync(path)) await waitUntil(() => /\) T /.test(readFileSync(path, "utf8")));
  }

  async kill(): Promise<void> {
    this.signal("SIGKILL");
    await this.#process?.finished;
  }

  /** Kills it, and copies its data to `directory`. */
  async saveTo(directory: string): Promise<void> {
    await this.kill();
    cpSync(this.#data, directory, { recursive: true });
  }

  /** Kills it, and replaces its data with a saved copy, or with nothing. */
  async replaceData(directory?: string): Promise<void> {
    await this.kill();
    rmSync(this.#data, { recursive: true });
    if (directory !== undefined) cpSync(directory, this.#data, { recursive: true });
  }

  /** The keys under a prefix that ends in a slash. */
  async keys(prefix: string): Promise<string[]> {
    const range = { key: btoa(prefix), range_end: btoa(`${prefix.slice(0, -1)}0`) };
    const { body } = await call("POST", `${this.url}/v3/kv/range`, { ...range, keys_only: true });
    return (body.kvs ?? []).map(({ key }: { key: string }) => atob(key));
  }

  async put(key: string, value: string): Promise<void> {
    await call("POST", `${this.url}/v3/kv/put`, { key: btoa(key), value: btoa(value) });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}

interface ClusterOptions {
  readonly size: number;
  /** With this, etcd requires client certificates from that CA. */
  readonly tls?: Credentials["tls"] | undefined;
  readonly flags?: readonly string[];
}

export async function startEtcdCluster(
  directory: string,
  { size, tls, flags = [] }: ClusterOptions,
): Promise<EtcdServer[]> {
  const ports = freePorts(2 * size);
  const peers = ports.slice(size).map((port) => `http://127.0.0.1:${port}`);
  const servers = peers.map((peer, index) => {
    const url = `${tls ? "https" : "http"}://127.0.0.1:${ports[index]}`;
    return new EtcdServer(url, join(directory, `etcd${index}`), [
      ...[`--name=etcd${index}`, `--listen-client-urls=${url}`, `--advertise-client-urls=${url}`],
      ...[`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
      `--initial-cluster=${peers.map((each, at) => `etcd${at}=${each}`).join()}`,
      ...["--heartbeat-interval=30", "--election-timeout=300", ...flags],
      ...(tls ? [`--cert-file=${tls.TLS_CERT}`, `--key-file=${tls.TLS_KEY}`] : []),
      ...(tls ? ["--client-cert-auth", `--trusted-ca-file=${tls.TLS_CA}`] : []),
    ]);
  });
  await Promise.all(servers.map((server) => server.start()));
  return servers;
}

/** Starts a cluster of one member. */
export async function startEtcd(directory: string, tls?: Credentials["tls"]): Promise<EtcdServer> {
  return (await startEtcdCluster(directory, { size: 1, tls }))[0] as EtcdServer;
}
