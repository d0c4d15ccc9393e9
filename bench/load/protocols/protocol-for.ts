/** Creates the protocol for a specification. */
import type { ProtocolSpec } from "../load-spec.ts";
import type { Protocol } from "../protocol.ts";
import { etcdConditional, kvnodeConditional } from "./conditional.ts";
import { etcdGrpc } from "./etcd-grpc.ts";
import { kvnode } from "./kvnode.ts";
import { redis } from "./redis.ts";

export function protocolFor(spec: ProtocolSpec, pipeline = 1): Protocol {
  switch (spec.name) {
    case "kvnode":
      return spec.conditional ? kvnodeConditional() : kvnode(spec);
    case "redis":
      return redis({ ...spec, pipeline });
    case "etcd-grpc":
      if (spec.conditional) return etcdConditional();
      return etcdGrpc({ serializable: spec.serializable ?? false });
  }
}
