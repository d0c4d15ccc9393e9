/** The store that several controllers share in etcd: who leads, and how to take the lead. */

import type {
  ControllerLeadership,
  LeaderRecord,
  Observation,
  SharedStore,
  Standby,
} from "../../contracts/interfaces/shared-store.ts";
import { StorageError } from "../../contracts/interfaces/storage.ts";
import { EtcdClient, type EtcdOptions, hostOf } from "./client.ts";
import { Layout } from "./layout.ts";
import { EtcdLeadership } from "./leadership.ts";
import {
  bytesOf,
  encode,
  hasValue,
  type LeaseResponse,
  put,
  type RangeResponse,
  type TxnResponse,
} from "./requests.ts";

export class EtcdStore implements SharedStore {
  readonly endpoints: readonly string[];
  readonly #urls: readonly string[];
  readonly #client: EtcdClient;
  readonly #layout: Layout;
  #endpointsCompared = false;
  #standbyLease: string | undefined;

  /** `cluster` is the value of CLUSTER. No connection is made until the store is used. */
  constructor(options: EtcdOptions, cluster: string) {
    this.endpoints = options.endpoints.map(hostOf);
    this.#urls = options.endpoints;
    this.#client = new EtcdClient(options);
    this.#layout = new Layout(cluster);
  }

  async observe(): Promise<Observation> {
    if (!this.#endpointsCompared) await this.#compareEndpoints();
    const layout = this.#layout;
    const { from, to } = layout.standbys;
    const ranges = [
      { key: encode(layout.leader) },
      { key: encode(layout.head) },
      { key: encode(from), range_end: encode(to) },
    ];
    const { responses = [] } = await this.#client.call<TxnResponse>("/v3/kv/txn", {
      success: ranges.map((range) => ({ request_range: range })),
    });
    const [[leaderText] = [], [headText] = [], standbys = []] = responses.map((response) =>
      (response.response_range?.kvs ?? []).map((found) => bytesOf(found).toString()),
    );
    const { cluster, last } = layout.parseHead(headText);
    return {
      leader: leaderText === undefined ? undefined : layout.parse<LeaderRecord>(leaderText),
      standbys: standbys.map((text) => layout.parse<Standby>(text)),
      cluster,
      version: last,
      acquire: (leader, leaseMs) => this.#acquire({ leaderText, headText }, leader, leaseMs),
    };
  }

  async standBy(standby: Standby, leaseMs: number): Promise<void> {
    const client = this.#client;
    const ID = this.#standbyLease;
    const renewed = ID && (await client.call<LeaseResponse>("/v3/lease/keepalive", { ID }));
    if (renewed && Number(renewed.TTL) > 0) return;
    const lease = await this.#grant(leaseMs);
    const key = `${this.#layout.standbys.from}${standby.id} ${standby.address}`;
    const success = [put(key, JSON.stringify(standby), lease.ID)];
    await client.call("/v3/kv/txn", { success });
    this.#standbyLease = lease.ID;
  }

  close(): void {
    this.#client.close();
  }

  /**
   * Throws if the endpoints belong to different etcd clusters, each of which would elect a leader.
   */
  async #compareEndpoints(): Promise<void> {
    const request = { key: encode(this.#layout.leader), serializable: true };
    const results = await Promise.allSettled(
      this.#urls.map((url) => this.#client.callAt<RangeResponse>(url, "/v3/kv/range", request)),
    );
    const answers = results.flatMap((result, index) => {
      if (result.status === "rejected") return [];
      return { endpoint: this.endpoints[index], id: result.value.header.cluster_id };
    });
    const [first] = answers;
    if (first === undefined) throw (results[0] as PromiseRejectedResult).reason;
    const other = answers.find(({ id }) => id !== first.id);
    if (other !== undefined) {
      throw new StorageError(
        `${first.endpoint} and ${other.endpoint} belong to different etcd clusters; list only ` +
          "the members of one in CONTROLLER_STORE.",
      );
    }
    this.#endpointsCompared = true;
  }

  #grant(leaseMs: number): Promise<LeaseResponse> {
    return this.#client.call("/v3/lease/grant", { TTL: Math.ceil(leaseMs / 1_000) });
  }

  async #acquire(
    { leaderText: before, headText }: Record<"leaderText" | "headText", string | undefined>,
    leader: LeaderRecord,
    leaseMs: number,
  ): Promise<ControllerLeadership | undefined> {
    const client = this.#client;
    const layout = this.#layout;
    const lease = await this.#grant(leaseMs);
    const leaderText = JSON.stringify(leader);
    const { succeeded, header } = await client.callOnce<TxnResponse>("/v3/kv/txn", {
      compare: [hasValue(layout.leader, before), hasValue(layout.head, headText)],
      success: [put(layout.leader, leaderText, lease.ID)],
    });
    if (!succeeded) return undefined;
    const { revision } = header;
    return new EtcdLeadership({ client, layout, lease, leaderText, headText, revision });
  }
}
