/** Lets long work stop when its client disconnects. */
import { refusal } from "../../base/errors.ts";

/** Like `request.signal`, but its reason is a KvError, so that it is not logged as a bug. */
export function clientGone({ signal }: Request): AbortSignal {
  const gone = new AbortController();
  const abort = () => gone.abort(refusal("stopping", "The client has disconnected."));
  if (signal.aborted) abort();
  else signal.addEventListener("abort", abort);
  return gone.signal;
}
