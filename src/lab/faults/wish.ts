/** What a person asks of the laboratory, as JSON, and the refusal of what makes no sense. */

export type Wish = Readonly<Record<string, unknown>>;

/** Its message says what is wrong. */
export class WishError extends Error {}

export async function wishOf(request: Request): Promise<Wish> {
  const body: unknown = await request.json().catch(() => undefined);
  if (typeof body === "object" && body !== null) return body as Wish;
  throw new WishError("The body is to be a JSON object.");
}

export function refused(message: string): Response {
  return Response.json({ error: "invalid_request", message, outcome: "refused" }, { status: 400 });
}
