/** Parses the JSON bodies of requests from the Lab view, and rejects invalid ones. */

export type LabRequest = Readonly<Record<string, unknown>>;

/** An invalid request. The message is shown to the user. */
export class LabRequestError extends Error {}

export async function bodyOf(request: Request): Promise<LabRequest> {
  const body: unknown = await request.json().catch(() => undefined);
  if (typeof body === "object" && body !== null) return body as LabRequest;
  throw new LabRequestError("The body must be a JSON object.");
}

export function refused(message: string): Response {
  return Response.json({ error: "invalid_request", message, outcome: "refused" }, { status: 400 });
}
