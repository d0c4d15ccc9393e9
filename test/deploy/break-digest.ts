/** Preloaded into a node: builds a bug into `GET /digest`, since no request should reach one. */
import { NodeService } from "../../src/replication/service.ts";

NodeService.prototype.digest = () => {
  throw new TypeError("a bug");
};
