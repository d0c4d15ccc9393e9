/** Encodes HTTP/1.1 requests. */

export interface RequestParts {
  readonly method: "GET" | "PUT" | "POST" | "PATCH" | "DELETE";
  /** Path and query, already escaped. */
  readonly path: string;
  readonly host: string;
  /** The JSON body, if any. */
  readonly json?: string;
  /** The version that the key must have. */
  readonly ifMatch?: string;
  readonly token?: string | undefined;
}

export function toRequest(parts: RequestParts): Uint8Array {
  const condition = parts.ifMatch === undefined ? "" : `If-Match: "${parts.ifMatch}"\r\n`;
  const bearer = parts.token === undefined ? "" : `Authorization: Bearer ${parts.token}\r\n`;
  const headers = `Host: ${parts.host}\r\n${condition}${bearer}`;
  const head = `${parts.method} ${parts.path} HTTP/1.1\r\n${headers}`;
  if (parts.json === undefined) return Buffer.from(`${head}\r\n`);
  const bytes = Buffer.byteLength(parts.json);
  const body = `Content-Type: application/json\r\nContent-Length: ${bytes}\r\n\r\n${parts.json}`;
  return Buffer.from(head + body);
}
