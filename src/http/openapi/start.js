    // Send requests below the path that the page was loaded from.
    const base = location.pathname.slice(0, -"/docs".length);
    if (base) spec.servers = [{ url: location.origin + base }];

    // A page cannot set the session cookie, so Authorize offers only the token.
    delete spec.components.securitySchemes.session;
    for (const holder of [spec, ...Object.values(spec.paths).flatMap(Object.values)]) {
        holder.security &&= holder.security.filter((choice) => !choice.session);
    }
    const login = `[log in to the dashboard](${location.origin}${base}/login)`;
    spec.info.description += `To try requests here, ${login} or choose Authorize.`;
    spec.components.securitySchemes.token.description += ` You need none if you ${login}.`;

    // The page offers the first media type, and shows bytes only as a file. The document itself keeps bytes first,
    // because generated clients take the first type.
    const prefer = (holder, start) => {
        const type = Object.keys(holder.content).find((type) => type.startsWith(start));
        holder.content = { [type]: holder.content[type], ...holder.content };
    };
    const key = spec.paths["/v1/kv/{key}"];
    prefer(key.put.requestBody, "text/plain");
    prefer(key.get.responses["200"], "application/json");
    prefer(key.head.responses["200"], "application/json");

    // All errors have one form, so only the first of an operation shows it.
    for (const operation of Object.values(spec.paths).flatMap(Object.values)) {
        const errors = Object.values(operation.responses ?? {}).filter((response) =>
            Object.keys(response.content ?? {}).some((type) => type.startsWith("application/problem+json")));
        for (const response of errors.slice(1)) {
            delete response.content;
            delete response.headers;
        }
    }

    // The examples of these writes touch only example keys. Every other write asks first.
    const harmless = /^\/v1\/(kv\/.+|batch|command|auth\/login)$/;
    const confirmChange = (request) => {
        const path = new URL(request.url, location.href).pathname.slice(base.length);
        if (["GET", "HEAD"].includes(request.method) || harmless.test(path)) return request;
        const effect = path === "/v1/kv" ? "deletes all keys of the database" : "changes the running cluster or its accounts";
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

const options = {
  requestInterceptor: confirmChange,
  defaultModelsExpandDepth: 0,
  filter: true,
  plugins: [() => ({ fn: { opsFilter } })],
};
