// The application on openapi-generator's typescript-fetch client.

import { AccountsApi, CommandCommandInner, Configuration, KeysApi, Problem, ProblemFromJSON, ResponseError } from "./index";

declare const process: { argv: string[] };

const PREFIX = "New York+/ä?#%2F&:";
const key = PREFIX + "1";
const VALUE = Uint8Array.from({ length: 256 }, (_, byte) => byte);
const YEAR_MS = 365 * 86_400_000;

function equal(actual: unknown, expected: unknown): void {
  if (JSON.stringify(actual) !== JSON.stringify(expected)) throw new Error(`${JSON.stringify(actual)} is not ${expected}`);
}

async function problem(request: Promise<unknown>): Promise<Problem> {
  const error = await request.then(() => null, (error: unknown) => error);
  if (!(error instanceof ResponseError)) throw new Error(`no error response: ${error}`);
  return ProblemFromJSON(await error.response.json());
}

async function main(basePath: string): Promise<void> {
  let token = "";
  const config = new Configuration({ basePath, accessToken: () => token });
  const accounts = new AccountsApi(config);
  const keys = new KeysApi(config);

  const login = await accounts.loginRaw({ login: { name: "ada", password: "correct horse" } });
  equal((await login.value()).user!.createdAt > 2 ** 40, true);
  token = login.raw.headers.get("Set-Cookie")!.split(/[=;]/)[1];
  token = (await accounts.createToken({ newToken: { label: "typescript", ttlMs: YEAR_MS } })).token;

  const start = (await keys.getChanges({ waitMs: 0 })).position;
  const { version } = await keys.putKey({ key, body: new Blob([VALUE]), ttlMs: YEAR_MS, ifNoneMatch: "*" });
  equal([...new Uint8Array(await (await keys.getKey({ key })).arrayBuffer())], [...VALUE]);
  equal((await keys.getKeyTtl({ key })).ttlMs! > 2 ** 32, true);
  equal((await problem(keys.putKey({ key, body: new Blob(["other"]), ifNoneMatch: "*" }))).version, version);
  equal((await keys.putKey({ key, body: new Blob(["next"]), keepTtl: true, ifMatch: `"${version}"` })).created, false);
  equal((await keys.incrKey({ key: PREFIX + "2" })).value, 1);

  const encoded = btoa(String.fromCharCode(...VALUE));
  const { results } = await keys.batch({
    batch: {
      steps: [
        { op: "set", key: PREFIX + "3", valueBase64: encoded, ttlMs: YEAR_MS },
        { op: "incr", key: PREFIX + "2", by: 2 ** 40 },
        { op: "get", key: PREFIX + "3" },
      ],
    },
  });
  equal([results[1].number, results[2].valueBase64], [2 ** 40 + 1, encoded]);

  const run = async (...command: CommandCommandInner[]) => (await keys.runCommand({ command: { command } })).result;
  equal(await run("ZADD", PREFIX + "4", 1_795_475_336.5, { valueBase64: "/w==" }), 1);
  equal(await run("ZSCORE", PREFIX + "4", { valueBase64: "/w==" }), 1_795_475_336.5);
  equal(await run("GET", "absent"), null);

  const found: string[] = [];
  let cursor: string | undefined;
  do {
    const page = await keys.scanKeys({ prefix: PREFIX, limit: 1, cursor });
    found.push(...page.items.map((item) => item.key!));
    cursor = page.cursor ?? undefined;
  } while (cursor);
  equal(found.sort(), [1, 2, 3, 4].map((number) => PREFIX + number));

  equal((await keys.prefixDelete({ prefixDeletion: { prefix: PREFIX } })).keys, 4);
  equal((await problem(keys.getKey({ key }))).gone!.reason, "deleted");

  const first = await keys.getChanges({ key, after: start, values: true, limit: 1 });
  equal(first.items[0].valueBase64, encoded);
  equal((await keys.getChanges({ key, after: first.position })).items.map((change) => change.cause), ["put", "delete"]);
  equal((await keys.watch({ key, after: start, durationMs: 1000 })).match(/"cause"/g)!.length, 3);
}

main(process.argv[2]);
