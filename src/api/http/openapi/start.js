// Adapts `spec`, the OpenAPI document, to the page, and starts Swagger UI.

// Send requests below the path that the page was loaded from.
const base = location.pathname.slice(0, -"/docs".length);
if (base) spec.servers = [{ url: location.origin + base }];

// A page cannot set the session cookie, so Authorize offers only the token.
delete spec.components.securitySchemes.session;
for (const holder of [spec, ...Object.values(spec.paths).flatMap(Object.values)]) {
    holder.security &&= holder.security.filter((choice) => !choice.session);
}
const login = `[log in to the web UI](${location.origin}${base}/login)`;
spec.info.description += `To try requests here, ${login} or choose Authorize. `;
spec.info.description += `To generate a client, download [openapi.json](${location.origin}${base}/openapi.json).`;
spec.components.securitySchemes.token.description += ` You need none if you ${login}.`;

// The page offers the first media type, and shows bytes only as a file. Generated clients need bytes first, and a read
// that offers nothing else.
const key = spec.paths["/v1/kv/{key}"];
const value = key.put.requestBody;
value.content = { "text/plain": value.content["text/plain"], ...value.content };
const envelope = { schema: { $ref: "#/components/schemas/Entry" } };
for (const { responses: { 200: found } } of [key.get, key.head]) {
    found.content = { "application/json": envelope, "application/msgpack": envelope, ...found.content };
}

// Most operations have these errors, so they fold into one row. For a login and a probe, one of them is the point.
const common = ["401", "403", "406", "408", "415", "421", "500", "501", "503"];
const own = { login: "401", getReadiness: "503" };
for (const { operationId, responses } of Object.values(spec.paths).flatMap(Object.values)) {
    const errors = Object.keys(responses).filter((status) => responses[status].$ref);
    const folded = errors.filter((status) => common.includes(status) && status !== own[operationId]);
    for (const status of errors) {
        const error = spec.components.responses[responses[status].$ref.split("/").pop()];
        // All errors have one form, so only the first shows it.
        responses[status] = status === errors[0] ? error : { description: error.description };
    }
    const list = folded.map((status) => `* **${status}** ${responses[status].description}`).join("\n");
    for (const status of folded) delete responses[status];
    responses.default = { description: `<details><summary>Common errors: ${folded.join(", ")}</summary>\n\n${list}\n\n</details>` };
}

// The examples of these writes touch only example keys. Every other write asks first.
const harmless = /^\/(|pipeline|multi-exec|p?subscribe\/.+|v1\/(kv\/.+|batch|command|auth\/login))$/;
const deletions = { "/v1/kv": "deletes all keys of the database", "/v1/prefix/delete": "deletes all keys with the prefix" };
const confirmChange = (request) => {
    const path = new URL(request.url, location.href).pathname.slice(base.length);
    if (["GET", "HEAD"].includes(request.method) || harmless.test(path)) return request;
    const effect = deletions[path] ?? "changes the running cluster or its accounts";
    if (confirm(`${request.method} ${path} ${effect}. Send it?`)) return request;
    // Swagger UI cannot show an error of this function, but it shows one of `fetch`.
    const cancelled = Object.assign(new Error("The request was not sent."), { name: "Cancelled" });
    return { ...request, userFetch: () => Promise.reject(cancelled) };
};

// Swagger UI's own filter matches only the names of groups.
const opsFilter = (groups, phrase) => {
  const texts = (entry) => [entry.get("method"), entry.get("path"), entry.getIn(["operation", "summary"])];
  const matches = (name, entry) => [name, ...texts(entry)].join(" ").toLowerCase().includes(phrase.trim().toLowerCase());
  return groups
    .map((group, name) => group.update("operations", (entries) => entries.filter((entry) => matches(name, entry))))
    .filter((group) => group.get("operations").size);
};

SwaggerUIBundle({
  dom_id: "#ui",
  spec,
  deepLinking: true,
  requestInterceptor: confirmChange,
  defaultModelsExpandDepth: 0,
  filter: true,
  plugins: [() => ({ fn: { opsFilter } })],
});
