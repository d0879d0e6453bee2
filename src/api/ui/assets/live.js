// Events from the server, while the page is visible. Browsers allow few connections to one server, and each open page
// takes one.
import { isEdited } from "./editor.js";
import { BASE, isSending, reload, renew } from "./swap.js";

let source = null;
let address = null;
let page = null;

// Screen readers read out only a change.
function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

function show({ tone, headline, detail }) {
  const health = document.querySelector(".health");
  if (!health) return;
  health.className = `health ${tone}`;
  setText(health.children[0], headline);
  setText(health.children[1], detail);
}

function showWarning(box, element, text) {
  if (!box) return;
  box.hidden = !text;
  setText(element, text);
}

// Behind a proxy, the events and the page may come from different nodes. The header shows the view of the page's node.
async function renewWith(health) {
  const line = (await renew())?.querySelector(".health");
  show(line ? { tone: line.classList[1], headline: line.children[0].textContent, detail: line.children[1].textContent } : health);
}

// The session has ended elsewhere. Edits stay, so that they can be saved after another login.
function leave() {
  source.close();
  address = null;
  // The answer to a form may begin a session, and brings its own page.
  if (isSending()) return;
  if (isEdited()) show({ tone: "bad", headline: "You are logged out", detail: "log in again in another window to save" });
  else reload();
}

function open() {
  source = new EventSource(address);
  source.onmessage = ({ data }) => {
    const { health, figures, unresponsive, changes, isStranger } = JSON.parse(data);
    if (isStranger) return leave();
    if (document.querySelector("[data-renew]")) renewWith(health);
    else show(health);
    const alarm = document.querySelector(".alarm");
    showWarning(alarm, alarm?.querySelector("span"), health.backups ?? "");
    const memory = document.querySelector(".alarm.memory");
    showWarning(memory, memory?.querySelector("span"), health.memory ?? "");
    const warning = document.querySelector("#unresponsive");
    showWarning(warning, warning, unresponsive ?? "");
    document.dispatchEvent(new CustomEvent("changes", { detail: changes ?? [] }));
    if (figures) document.dispatchEvent(new CustomEvent("figures", { detail: figures }));
  };
  source.onerror = ({ target }) => {
    show({ tone: "bad", headline: "This node does not respond", detail: "retrying" });
    // The browser reconnects by itself, unless the response was no stream of events.
    if (target.readyState === EventSource.CLOSED) setTimeout(() => target === source && open(), 5000);
  };
}

export function refresh() {
  const stats = document.querySelector("[data-series]")?.dataset;
  const figures = stats ? `?figures=1&${stats.view}` : "";
  const main = document.querySelector("main");
  const path = main.dataset.live ?? `/live${figures}`;
  const wanted = document.hidden || !document.querySelector(".health") ? null : `${BASE}${path}`;
  // A new Keys page needs all changes since its position, also those that the open stream has already reported.
  if (wanted === address && (main === page || !main.dataset.live)) return;
  page = main;
  source?.close();
  source = null;
  address = wanted;
  if (address) open();
}

export function start() {
  document.addEventListener("visibilitychange", refresh);
}
