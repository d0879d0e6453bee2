// Updates the list and the open key when the server reports a change. A part that is in use waits. So a form keeps the
// version that it was filled from, and saving it shows the conflict.
import { isEdited } from "./editor.js";
import { say } from "./say.js";
import { BASE, isSending } from "./swap.js";

// The IDs of parts to fetch, and of parts that wait until they are no longer in use.
const outdated = new Set();
const deferred = new Set();
let isFetching = false;
let changed = () => {};

function isInUse(part) {
  const selection = getSelection();
  if (part.matches(":active") || (!selection.isCollapsed && selection.containsNode(part, true))) return true;
  if (part.id !== "detail") return false;
  // A form that was rejected holds the user's value too. An open element must not turn into its neighbour.
  return isEdited() || Boolean(part.querySelector(":is(input, textarea, select):focus, .element, .notice:not(.good, #outdated)"));
}

function warn(part, next) {
  const warning = part.querySelector("#outdated");
  const gone = next.querySelector(".gone .what b")?.textContent ?? "is gone";
  const text = `This key ${next.querySelector(".gone") ? gone : "has changed"} since you opened it.`;
  if (warning.textContent !== text) say(text);
  warning.textContent = text;
  warning.hidden = false;
}

function replace(part, next) {
  const focus = part.contains(document.activeElement) ? document.activeElement : null;
  const scroll = part.querySelector("textarea")?.scrollTop;
  if (part.querySelector("details[open]")) next.querySelector("details")?.setAttribute("open", "");
  part.replaceChildren(...next.childNodes);
  Object.assign(part.dataset, next.dataset);
  part.querySelector("textarea")?.scrollTo(0, scroll);
  changed();
  if (!focus) return;
  const name = (element) => element.dataset.folder ?? element.getAttribute("aria-label") ?? element.textContent;
  const twins = [...part.querySelectorAll(`${focus.tagName}:not(.hide)`)];
  twins.find((twin) => name(twin) === name(focus))?.focus({ preventScroll: true });
}

function apply(part, next) {
  deferred.delete(part.id);
  // The page may show this state already, with a message about the user's own write.
  if (part.id === "detail" && part.dataset.state === next.dataset.state) return;
  if (!isInUse(part)) return replace(part, next);
  deferred.add(part.id);
  if (part.id === "detail") warn(part, next);
}

async function fetchParts(main, ids) {
  const fields = new URLSearchParams();
  const view = main.querySelector(".facts ~ .editor [name=view]");
  // Reading the open key counts as a hit and delays its eviction.
  if (!ids.includes("detail")) fields.set("only", "list");
  else if (view) fields.set("view", view.value);
  const address = `${BASE}${main.dataset.source}${main.dataset.source.includes("?") ? "&" : "?"}${fields}`;
  const text = await fetch(address, { headers: { Accept: "text/html" } }).then((response) => response.text()).catch(() => "");
  return new DOMParser().parseFromString(text, "text/html");
}

// Runs once a second, with each event of the server.
async function update({ detail: reported }) {
  const main = document.querySelector("main[data-source]");
  if (!main) return;
  reported.forEach((id) => outdated.add(id));
  deferred.forEach((id) => isInUse(document.getElementById(id)) || outdated.add(id));
  // Its search is too costly to repeat.
  if (main.querySelector("[data-static]")) outdated.delete("list");
  if (isFetching || isSending() || !outdated.size) return;
  const ids = [...outdated];
  outdated.clear();
  isFetching = true;
  const page = await fetchParts(main, ids).finally(() => (isFetching = false));
  // Another page has a stream of its own.
  if (!main.isConnected) return;
  const options = page.getElementById("db")?.options ?? [];
  for (const option of document.getElementById("db")?.options ?? []) {
    const text = options[option.index]?.text ?? option.text;
    if (option.text !== text) option.text = text;
  }
  for (const id of ids) {
    const next = page.getElementById(id);
    if (next && !isSending()) apply(document.getElementById(id), next);
    else outdated.add(id);
  }
}

let shown = null;

export function refresh() {
  const main = document.querySelector("main");
  if (main !== shown) [outdated, deferred].forEach((ids) => ids.clear());
  shown = main;
}

export function start(whenChanged) {
  changed = whenChanged;
  document.addEventListener("changes", update);
  document.addEventListener("change", ({ target }) => ["db", "kind"].includes(target.id) && target.form.requestSubmit());
}
