/** Preloaded into a node to inject a bug into `GET /digest`, since no request can trigger one. */
import { Digest } from "#core/entries/indexes/digest.ts";

Digest.prototype.addAll = () => {
  throw new TypeError("a bug");
};
