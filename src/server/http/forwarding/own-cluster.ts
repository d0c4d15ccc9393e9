/** Refuses the requests that a worker of another cluster forwards to an address that has moved. */
import { refusal } from "#base/errors.ts";
import { CLUSTER_HEADER } from "#core/contracts/interfaces/forward-port.ts";
import type { KvService } from "#core/contracts/interfaces/service.ts";
import { outsideCluster } from "#core/contracts/protocol/assignment.ts";
import type { Fetch } from "../request/path.ts";
import { errorAnswer } from "../response/answers.ts";

export function onlyOwnCluster({ nodeId, partitioned }: KvService, handle: Fetch): Fetch {
  return (request) => {
    const clusterId = request.headers.get(CLUSTER_HEADER);
    if (clusterId === null || clusterId === partitioned?.clusterId()) return handle(request);
    return errorAnswer(refusal("recovering", `${outsideCluster(nodeId)}.`));
  };
}
