/** Creates the protocol for a specification. */
import type { ProtocolSpec } from "../load-spec.ts";
import type { Protocol } from "../protocol.ts";
import { etcdConditional, kvnodeConditional } from "./conditional.ts";
import { etcdGrpc } from "./etcd-grpc.ts";
import { kvnode } from "./kvnode.ts";
import { redis } from "./redis.ts";

/** Shorter than the driver's own timeout, so that the reply to WAIT arrives. */
const WAIT_MS_DEFAULT = 4_000;

export function protocolFor(spec: ProtocolSpec, pipeline = 1): Protocol {
  switch (spec.name) {
    case "kvnode":
      return spec.conditional ? kvnodeConditional() : kvnode(spec);
    case "redis":
      return redis({ replicas: spec.replicas, waitMs: spec.waitMs ?? WAIT_MS_DEFAULT, pipeline });
    case "etcd-grpc":
      if (spec.conditional) return etcdConditional();
      return etcdGrpc({ serializable: spec.serializable ?? false });
  }
}
