/** Preloaded into a node to inject a bug into `GET /digest`, since no request can trigger one. */
import { NodeService } from "../../src/replication/service.ts";

NodeService.prototype.digest = () => {
  throw new TypeError("a bug");
};
