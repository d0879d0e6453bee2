// Follows links and sends forms without leaving the page, and replaces only the parts that differ. So a list keeps its
// scroll position, and edits survive a node that does not answer.
import { isEdited, markEdited, mayLeave } from "./editor.js";
import { say } from "./say.js";

// The prefix of all paths behind a reverse proxy, or empty. This file is at BASE/assets/VERSION/.
export const BASE = new URL("../..", import.meta.url).pathname.slice(0, -1);

// Other front-ends on the same port.
const ELSEWHERE = /^\/(docs|v1|openapi\.json|metrics|healthz|readyz)(\/|$)/;

let changed = () => {};
// Only the answer to the latest request counts.
let latest = 0;
// The place of the open page in the browser's history. Back changes the address before the page can object.
let place = 0;
// Forms on their way.
let sending = 0;

export const isSending = () => sending > 0;

// Shows an error at the top of the page.
function complain(...parts) {
  const notice = document.createElement("div");
  notice.className = "notice bad";
  notice.setAttribute("role", "alert");
  for (const part of parts) {
    const line = document.createElement(part.tagName === "H1" ? "b" : "p");
    line.append(...(part.childNodes ?? [part]));
    notice.append(line);
  }
  document.querySelectorAll("main > .notice.bad").forEach((old) => old.remove());
  document.querySelector("main").prepend(notice);
}

// A selector of the focused element, to focus it again.
function focused() {
  const element = document.activeElement;
  if (element?.id) return `#${CSS.escape(element.id)}`;
  if (element?.dataset.folder) return `[data-folder="${CSS.escape(element.dataset.folder)}"]`;
  const href = element?.getAttribute("href");
  return href ? `a[href="${CSS.escape(href)}"]` : null;
}

function show(page, wasEdited) {
  const focus = focused();
  document.title = page.title;
  for (const part of ["header", "main", ".foot"]) document.querySelector(part).replaceWith(page.querySelector(part));
  if (wasEdited) markEdited();
  const target = focus && document.querySelector(focus);
  (target?.checkVisibility() ? target : document.querySelector("main")).focus({ preventScroll: true });
  changed();
  // Screen readers read out alerts by themselves.
  const news = document.querySelector(".notice.good, .gone .what") ?? document.querySelector(".split.open #detail-title");
  if (news) say(news.textContent);
}

// Loads an address into the page, or sends a form to it.
async function go(address, { form, keeps = false, scroll = 0 } = {}) {
  const turn = ++latest;
  const wasEdited = form && isEdited();
  let response, page;
  if (form) sending += 1;
  try {
    response = await fetch(address, { method: form ? "POST" : "GET", body: form, headers: { Accept: "text/html" } });
    page = new DOMParser().parseFromString(await response.text(), "text/html");
  } catch {
    if (turn === latest) complain("This node does not respond. Try again in a moment: your input is not lost.");
    return;
  } finally {
    if (form) sending -= 1;
  }
  if (turn !== latest) return;
  const main = page.querySelector("main");
  // A page without the form must not replace the one that holds what was typed.
  if (form && (!main || "trouble" in main.dataset)) {
    const reasons = main?.querySelectorAll("h1, p:not(.muted)") ?? [`The request failed (${response.status}).`];
    return complain(...reasons, "Your input is still here.");
  }
  if (!main) return location.assign(address);
  const isMoved = !form || response.redirected;
  if (isMoved && !keeps && response.url !== location.href) {
    history.replaceState({ place, scroll: scrollY }, "");
    place += 1;
    history.pushState({ place }, "", response.url);
  }
  const wasOpen = document.querySelector(".split.open");
  const isSamePath = document.querySelector("main").dataset.path === location.pathname;
  // Edits stay unsaved if the form was refused, or only changed its view.
  show(page, wasEdited && !isMoved && !page.querySelector(".notice.good"));
  document.querySelector("main").dataset.path = location.pathname;
  // On a narrow screen a key replaces the list.
  const isNarrow = matchMedia("(max-width: 800px)").matches;
  if (keeps) scrollTo(0, scroll);
  else if (!isSamePath || (isNarrow && Boolean(wasOpen) !== Boolean(document.querySelector(".split.open")))) scrollTo(0, 0);
  // The browser ignores the new page's own wish to be reloaded, because only parts of it were taken over.
  if (page.querySelector("meta[http-equiv=refresh]")) setTimeout(() => turn === latest && reload(), 2000);
}

export const reload = () => go(location.href, { keeps: true, scroll: scrollY });

// Updates the parts that change by themselves, and nothing else. Returns the page that they are from.
export async function renew() {
  const turn = latest;
  const address = new URL(location.href);
  address.searchParams.set("only", "live");
  const page = await fetch(address, { headers: { Accept: "text/html" } }).then((response) => response.text(), () => "");
  if (turn !== latest || !page) return;
  const fresh = new DOMParser().parseFromString(page, "text/html");
  for (const part of document.querySelectorAll("[data-renew]")) {
    const next = fresh.getElementById(part.id);
    if (!next || next.innerHTML === part.innerHTML) continue;
    const focus = part.contains(document.activeElement) ? focused() : null;
    part.replaceWith(next);
    if (focus) document.querySelector(focus)?.focus({ preventScroll: true });
  }
  return fresh;
}

function follow(event) {
  const link = event.target.closest("a[href]");
  const isPlain = event.button === 0 && !event.ctrlKey && !event.metaKey && !event.shiftKey && !event.altKey;
  if (!link || !isPlain || event.defaultPrevented || link.hasAttribute("download") || link.target) return;
  const path = link.pathname.slice(BASE.length);
  if (link.origin !== location.origin || ELSEWHERE.test(path) || link.getAttribute("href").startsWith("#")) return;
  event.preventDefault();
  if ("discard" in link.dataset || mayLeave()) go(link.href);
}

function send(event) {
  const form = event.target;
  if (event.defaultPrevented) return;
  event.preventDefault();
  const { submitter } = event;
  const fields = new URLSearchParams(new FormData(form, submitter));
  const address = submitter?.getAttribute("formaction") ?? form.getAttribute("action");
  if (form.method === "get") {
    if (mayLeave()) go(`${address}?${fields}`);
    return;
  }
  // Another form would discard the edits in the guarded one.
  if (form.matches("[data-guard]") || mayLeave()) go(address, { form: fields });
}

// Follows Back and Forward, unless the open page holds edits that the person wants to keep.
function turnPage({ state }) {
  // A link to a part of this page, or the return after an objection.
  if (!state || state.place === place) return;
  if (!mayLeave()) return history.go(place - state.place);
  place = state.place;
  go(location.href, { keeps: true, scroll: state.scroll ?? 0 });
}

export function start(whenChanged) {
  changed = whenChanged;
  document.querySelector("main").dataset.path = location.pathname;
  document.addEventListener("click", follow);
  document.addEventListener("submit", send);
  place = history.state?.place ?? 0;
  history.replaceState({ ...history.state, place }, "");
  addEventListener("popstate", turnPage);
}
