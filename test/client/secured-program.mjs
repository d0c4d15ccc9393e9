/** Run by security.test.ts on each runtime: makes every call with each case's options. */
import { inspect } from "node:util";

const { connect } = await import(process.env.CLIENT);

async function use(kv) {
  const key = `app/${crypto.randomUUID()}`;
  await kv.put(key, 1);
  const lock = await kv.lock(`app/lock/${key}`);
  await lock.release();
  const seen = [(await kv.get(key)).value];
  for await (const { value } of kv.list({ prefix: key })) seen.push(value);
  for await (const { type, changes } of kv.watch({ prefix: key })) {
    if (type === "caught-up") await kv.add(key);
    if (changes[0]?.value === 2) break;
  }
  return [...seen, (await kv.delete(key)).existed].join();
}

const results = {};
const printed = [];
for (const [name, [nodes, options]] of Object.entries(JSON.parse(process.env.CASES))) {
  try {
    // With this timeout, a wrongly retried call makes the test time out.
    const kv = connect(nodes, { timeout: "1h", ...options });
    printed.push(kv);
    results[name] = await use(kv);
  } catch (error) {
    printed.push(error);
    results[name] = `${error.code} ${error.outcome}: ${error.message}`;
  }
}
const shown = inspect(printed, { depth: null, showHidden: true });
process.stdout.write(JSON.stringify({ results, shown }));
