/** The OpenAPI tag of each family of compatibility endpoints. */

export const COMPAT_TAGS = {
  setGet: compatTag("/set, /get", "`POST /set` and `GET /get/{key}`"),
  writeRead: compatTag("/write, /read", "`POST /write` and `GET /read?key=`"),
  putAdmin: compatTag(
    "/put, /admin",
    "`PUT /put/{key}`, `POST /admin/set_quorum` and `GET /admin/store`",
  ),
  pingReplicate: compatTag("/ping, /replicate", "`GET /ping` and `POST /replicate`"),
  keysPull: compatTag("/keys, /pull", "`GET /keys`, `POST /replicate/{key}` and `POST /pull`"),
};

function compatTag(paths: string, endpoints: string) {
  return {
    name: `compatibility: ${paths}`,
    description:
      `For existing clients of ${endpoints}. These endpoints use the same data as \`/kv\`, ` +
      "but have their own request, response and error formats. New clients should use `/kv`.",
  };
}
