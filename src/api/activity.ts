/** The responses of `GET /slowlog`, `GET /clients` and `GET /events`. */

/** Where a request's time went. The parts add up to its total. */
export interface TimeSplit {
  /** Waiting behind other requests for the same keys, or for a leader that accepts the request. */
  readonly queueMs: number;
  /** The leader's commit to its own disk. */
  readonly diskMs: number;
  /** Waiting for followers, beyond the time of that commit. */
  readonly followersMs: number;
  /** Waiting for the leader, if this node is not the leader. Its slow log has the details. */
  readonly leaderMs: number;
  /** The rest, such as computing, garbage collection and receiving an HTTP body. */
  readonly otherMs: number;
}

/** One entry of the slow log. It never contains values or credentials. */
export interface SlowRequest extends TimeSplit {
  /** Counts up from 0 since the node started. */
  readonly id: number;
  /** When it ended, in ISO 8601. */
  readonly at: string;
  /** `forwarded` means that the node named by `clientName` sent it on behalf of a client. */
  readonly protocol: "http" | "redis" | "forwarded";
  /** Such as `PUT /kv` or `INCR`. */
  readonly operation: string;
  /** The first few of its `keyCount` keys. */
  readonly keys: readonly string[];
  readonly keyCount: number;
  /** The database of its first key. Absent for database 0. */
  readonly db?: number;
  /** The client's address and port. */
  readonly client: string;
  /** The name of the Redis connection, or else of the token. Empty if there is neither. */
  readonly clientName: string;
  /** `ok`, or the error code that the client received. */
  readonly outcome: string;
  readonly totalMs: number;
}

export interface SlowLogPage {
  readonly node: string;
  readonly thresholdMs: number;
  /** Newest first. */
  readonly requests: readonly SlowRequest[];
}

export interface RedisClient {
  /** As in CLIENT ID. */
  readonly id: number;
  readonly address: string;
  /** This and the next three are empty if unknown. */
  readonly name: string;
  readonly library: string;
  readonly tokenName: string;
  readonly lastCommand: string;
  /** Its channels and patterns. */
  readonly subscriptions: number;
  readonly ageMs: number;
  readonly idleMs: number;
}

export interface OpenWatch {
  readonly address: string;
  readonly tokenName: string;
  /** A `stream` (`GET /watch`) covers a prefix, and a blocking `read` one key. */
  readonly kind: "stream" | "read";
  readonly prefix: string;
  readonly ageMs: number;
}

/** The first items of a list of `count`. */
export interface Excerpt<Item> {
  readonly count: number;
  readonly items: readonly Item[];
}

export interface ClientList {
  readonly node: string;
  /** Most recently active first. Null without REDIS_PORT. */
  readonly redis: Excerpt<RedisClient> | null;
  /** Oldest first. */
  readonly watches: Excerpt<OpenWatch>;
  /** The HTTP server does not expose single connections. */
  readonly http: {
    /** Approximate, and null if the operating system does not report it. */
    readonly connections: number | null;
    /** Requests in progress, including watches and this request. */
    readonly requests: number;
  };
}

/** An item of `GET /events`, on a node or on a controller. */
export interface RecentEvent {
  /** Counts up from 1: on a node since its start, and on a controller since the cluster's. */
  readonly number: number;
  /** ISO 8601. */
  readonly at: string;
  readonly type: string;
  readonly message: string;
  /** Absent on a controller. */
  readonly level?: "info" | "warn" | "error";
  readonly partition?: number;
}
