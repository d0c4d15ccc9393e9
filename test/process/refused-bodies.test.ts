/** Python's urllib sends `Connection: close`, and reads only after it has sent its whole body. */
import { expect, test } from "bun:test";
import { Credentials } from "../support/processes/credentials.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { Nodes } from "../support/processes/nodes.ts";
import { has } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const makeDirectory = temporaryDirectories();

/** Sends 40 MiB to each URL, with a length and in chunks, and prints the errors. */
const UPLOAD = `
import json, ssl, sys, urllib.request as http
authority, token, *urls = sys.argv[1:]
context = ssl.create_default_context(cadata=authority)
for url in urls:
    for body in (bytes(40 << 20), [bytes(1 << 20)] * 40):
        request = http.Request(url, body, {"authorization": token}, method="PUT")
        try:
            http.urlopen(request, context=context)
        except http.HTTPError as error:
            print(error.code, json.load(error)["message"])
`;

test.if(has("python3")).each(["HTTP", "HTTPS"])(
  "a client that is still sending a large body gets its refusal over %s",
  async (protocol) => {
    const credentials = new Credentials(makeDirectory());
    await using nodes = new Nodes(credentials);
    const [leader, follower] = await nodes.group(protocol === "HTTP" ? {} : credentials.env);
    const upload = async (token: string, ...urls: string[]) => {
      const command = ["python3", "-c", UPLOAD, credentials.authority.cert, token];
      const { stdout, stderr } = await runKvnode(urls, { command });
      expect(stderr).toBe("");
      return stdout.trim().split("\n");
    };
    const urls = [`${leader.url}/kv/a`, `${follower.url}/kv/a`, `${follower.url}/via/leader/kv/a`];
    expect(await upload(credentials.as("write").authorization, ...urls)).toEqual(
      Array(6).fill(expect.stringMatching(/^413 .* exceeds the limit of \d+ bytes/)),
    );
    if (protocol === "HTTP") return;
    expect(await upload("Bearer wrong", `${leader.url}/kv/a`)).toEqual(
      Array(2).fill(expect.stringMatching(/^401 /)),
    );
  },
);
