/** Requests that can't be canceled. They must not keep a finished command's process alive. */

let pending = 0;

export function abandon(request: Promise<unknown>): void {
  const settle = () => pending--;
  pending++;
  request.then(settle, settle);
}

export function hasAbandoned(): boolean {
  return pending > 0;
}
