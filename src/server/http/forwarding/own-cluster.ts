/** Refuses the requests that a node of another cluster or group forwards to a wrong address. */
import { refusal } from "#base/errors.ts";
import { CLUSTER_HEADER } from "#core/contracts/interfaces/forward-port.ts";
import type { KvService } from "#core/contracts/interfaces/service.ts";
import { outsideCluster } from "#core/contracts/protocol/assignment.ts";
import type { Fetch } from "../request/path.ts";
import { errorAnswer } from "../response/answers.ts";

export function onlyOwnCluster(service: KvService, handle: Fetch): Fetch {
  return (request) => {
    const clusterId = request.headers.get(CLUSTER_HEADER);
    if (clusterId === null || clusterId === service.storeId) return handle(request);
    return errorAnswer(refusal("recovering", `${outsideCluster(service.nodeId)}.`));
  };
}
