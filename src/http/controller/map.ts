/** `GET /map`: which workers store a key, or the placement of all partitions. */
import { Elysia } from "elysia";
import { checkKey } from "../../api/keys.ts";
import type { PartitionView } from "../../api/status.ts";
import { ANY_OBJECT, describeRoute, schemaOf } from "../openapi/openapi.ts";
import type { ControllerParts } from "../parts.ts";
import { strictQuery } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";

/** Returns the key's partition with `?key=`, and all partitions without it. */
export function map({ service, atLeader }: ControllerParts) {
  return new Elysia({ name: "controller-map" }).get(
    "/map",
    ({ request }) => {
      const key = strictQuery(request.url, ["key"]).get("key");
      return atLeader(request, () => {
        if (key !== undefined) {
          return jsonOf({ key: checkKey(key), ...placeOf(service.partitionOf(key)) });
        }
        const mapVersion = service.mapVersion();
        return jsonOf({ mapVersion, partitions: service.partitions().map(placeOf) });
      });
    },
    { detail: DOC },
  );
}

/** The URLs of a partition's replicas. `replicas` excludes the primary. */
function placeOf({ partition, generation, primary, members, state }: PartitionView) {
  const counted = members.filter(({ role }) => role === "primary" || role === "replica");
  return {
    partition,
    epoch: generation,
    primary: counted.find(({ id }) => id === primary)?.address ?? null,
    replicas: counted.filter(({ id }) => id !== primary).map(({ address }) => address),
    members: members.map(({ id, address, role, state: memberState }) => {
      return { id, address, role, state: memberState };
    }),
    state,
  };
}

const MEMBER = (number: number, role: string) => ({
  id: `w${number}`,
  address: `http://worker${number}:800${number}`,
  role,
  state: "synced",
});

const EXAMPLE = {
  key: "demo-key",
  partition: 17,
  epoch: 3,
  primary: "http://worker1:8001",
  replicas: ["http://worker2:8002", "http://worker3:8003"],
  members: [MEMBER(1, "primary"), MEMBER(2, "replica"), MEMBER(3, "replica")],
  state: "ok",
};

const DOC = describeRoute({
  tag: "cluster",
  summary: "Find the workers that store a key",
  description:
    "Returns the primary and replicas of the key's partition. Without `key`, returns " +
    "`mapVersion` and all `partitions`, each with the same fields. `primary` is null until " +
    "the partition is first placed.",
  parameters: [
    { name: "key", in: "query", description: "1 to 1,024 bytes of UTF-8.", example: "demo-key" },
  ],
  answers: {
    200: {
      description: "The location of the replicas.",
      schema: schemaOf(EXAMPLE, [], {
        epoch: { description: "Increases whenever the primary or the members change." },
        primary: { nullable: true },
        mapVersion: { type: "integer" },
        partitions: { type: "array", items: ANY_OBJECT },
      }),
      example: EXAMPLE,
    },
  },
  errors: ["controller_unavailable", "invalid_request", "recovering"],
});
