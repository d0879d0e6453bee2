// The console: keeps the results of all lines on the page, and adds a history, completions and syntax hints.
import { advise } from "./hints.js";
import { BASE } from "./swap.js";

const MAX_ENTRIES = 200;
const MAX_HISTORY = 200;
// Longer lines stay out of the history, which shares the browser's storage with other pages.
const MAX_KEPT_LETTERS = 4096;

const historyKey = () => `kvorum-history:${BASE}:${document.querySelector(".me")?.textContent ?? ""}`;

// The browser may forbid storage. The history then lasts as long as the page.
function stored(change) {
  try {
    return change(localStorage, historyKey());
  } catch {
    return null;
  }
}

function element(tag, className, ...children) {
  const made = document.createElement(tag);
  if (className) made.className = className;
  made.append(...children);
  return made;
}

let table = [];
// The entries outlive a visit to another page of the dashboard.
let kept = null;

class Console {
  history = stored((storage, key) => JSON.parse(storage.getItem(key))) ?? [];
  // The place in the history, and the line from before the first step back.
  place = null;
  draft = "";
  choices = [];
  chosen = -1;
  // Further lines of a pasted text.
  pasted = [];
  // Lines run one after another.
  queue = Promise.resolve();

  constructor(form) {
    const part = (id) => document.getElementById(id);
    Object.assign(this, { form, input: part("command"), list: part("choices"), hint: part("syntax"), log: part("transcript"), database: part("database") });
    if (kept?.user === historyKey() && !this.log.querySelector(".entry")) {
      this.log.append(...kept.log.querySelectorAll(".entry"));
      if (!location.search) this.database.value = kept.database.value;
    }
    kept = { user: historyKey(), log: this.log, database: this.database };
    ["wipe", "forget", "keys-hint"].forEach((id) => (part(id).hidden = false));
    part("wipe").addEventListener("click", () => this.wipe());
    part("forget").addEventListener("click", () => this.forget());
    Object.assign(this.input, { role: "combobox", ariaAutoComplete: "list", ariaExpanded: "false", required: false });
    this.input.setAttribute("aria-controls", "choices");
    this.input.addEventListener("input", () => this.edited());
    this.input.addEventListener("keydown", (event) => this.press(event));
    this.input.addEventListener("paste", (event) => this.paste(event));
    this.input.addEventListener("blur", () => this.offer([]));
    // A click on a completion must not take the focus, which would close the list first.
    this.list.addEventListener("mousedown", (event) => event.preventDefault());
    form.addEventListener("submit", (event) => this.submit(event));
    this.input.focus();
    // A long hint takes room from the replies, and the last one must stay in view.
    new ResizeObserver(() => this.scroll()).observe(this.log);
    if (!table.length) this.loadTable();
  }

  async loadTable() {
    const response = await fetch(`${BASE}/console/commands`).catch(() => null);
    table = response?.ok ? await response.json() : [];
    if (this.place === null) this.edited();
  }

  edited() {
    this.place = null;
    this.offer(this.advise().choices);
  }

  // Shows the syntax of the line's command.
  advise() {
    const advice = advise(table, this.input.value);
    const { command, parts } = advice;
    const syntax = parts.map(({ text, isCurrent }) => (isCurrent ? element("mark", "", text) : text));
    this.hint.replaceChildren();
    if (command) this.hint.append(element("code", "", element("b", "", command.name), " ", ...syntax), element("span", "", command.runs ? command.summary : "The console cannot run this command"));
    if (this.pasted.length) this.hint.append(element("span", "soon", `${this.pasted.length} more pasted: Enter runs each line, Esc drops them`));
    return advice;
  }

  offer(choices) {
    const isComplete = choices.length === 1 && this.input.value.toUpperCase().endsWith(choices[0].word);
    this.choices = choices;
    const items = this.choices.map((choice, at) => {
      const item = element("li", choice.runs ? "" : "muted", element("b", "mono", choice.name), " ", element("span", "", choice.summary ?? ""));
      item.addEventListener("click", () => this.complete(choice));
      return Object.assign(item, { id: `choice-${at}`, role: "option" });
    });
    this.list.replaceChildren(...items);
    this.list.hidden = !items.length || isComplete;
    this.input.ariaExpanded = String(!this.list.hidden);
    this.choose(-1);
  }

  choose(at) {
    this.chosen = at;
    [...this.list.children].forEach((item, place) => (item.ariaSelected = String(place === at)));
    if (at < 0) this.input.removeAttribute("aria-activedescendant");
    else this.input.setAttribute("aria-activedescendant", `choice-${at}`);
    this.list.children[Math.max(at, 0)]?.scrollIntoView({ block: "nearest" });
  }

  complete({ word }) {
    const { value } = this.input;
    this.input.value = `${value.slice(0, value.length - advise(table, value).partial.length)}${word} `;
    this.edited();
  }

  set(line) {
    this.input.value = line;
    this.offer([]);
    this.advise();
  }

  recall(step) {
    if (this.place === null) this.draft = this.input.value;
    this.place = Math.max(0, Math.min((this.place ?? this.history.length) + step, this.history.length));
    this.set(this.history[this.place] ?? this.draft);
  }

  press(event) {
    if (event.isComposing || event.altKey || event.metaKey || event.shiftKey) return;
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    const count = this.choices.length;
    if (event.ctrlKey) {
      if (event.key !== "l") return;
      this.wipe();
    } else if (step && !this.list.hidden) {
      this.choose((Math.max(this.chosen, step < 0 ? 0 : -1) + step + count) % count);
    } else if (step) {
      this.recall(step);
    } else if ((event.key === "Tab" && count) || (event.key === "Enter" && this.chosen >= 0)) {
      this.complete(this.choices[Math.max(this.chosen, 0)]);
    } else if (event.key === "Escape") {
      this.pasted = [];
      this.set(this.input.value);
    } else {
      return;
    }
    event.preventDefault();
  }

  // The field would join the lines of a pasted text, and make one command of several.
  paste(event) {
    const [first, ...rest] = event.clipboardData.getData("text").split(/[\r\n]+/).filter((line) => line.trim());
    if (!rest.length) return;
    event.preventDefault();
    this.input.setRangeText(first, this.input.selectionStart, this.input.selectionEnd, "end");
    this.pasted = rest;
    this.set(this.input.value);
  }

  submit(event) {
    event.preventDefault();
    const command = this.input.value.trim();
    this.place = null;
    this.set(this.pasted.shift() ?? "");
    this.input.focus();
    if (command.toUpperCase() === "CLEAR") this.wipe();
    else if (command) this.send(() => ({ command, database: this.database.value }));
  }

  // `fields` is called when the line has its turn, because an earlier one may select another database.
  send(fields) {
    const pending = element("div", "entry muted", "Running…");
    this.log.append(pending);
    this.scroll();
    this.queue = this.queue.then(async () => {
      this.log.querySelectorAll(".question").forEach(cancel);
      this.show(pending, await this.run(fields()));
    });
  }

  // Returns the entry of a line.
  async run(fields) {
    const request = { method: "POST", body: new URLSearchParams(fields), headers: { Accept: "text/html" } };
    const text = await fetch(this.form.action, request).then((response) => response.text()).catch(() => "");
    const page = new DOMParser().parseFromString(text, "text/html");
    const entry = page.querySelector(".entry");
    if (!entry) {
      const reasons = [...page.querySelectorAll("main :is(h1, p:not(.muted))")].map((part) => part.textContent.trim().replace(/\.?$/, "."));
      // Only the node knows whether the line has a password, so it goes back into the field, not into the history.
      if (!this.input.value) this.set(fields.command);
      return element("div", "entry", element("pre", "error", reasons.join(" ") || "This node does not respond. The command may or may not have run."));
    }
    if (!("secret" in entry.dataset)) this.remember(fields.command);
    const { value } = page.getElementById("database");
    if (value !== fields.database) this.database.value = value;
    return entry;
  }

  show(pending, entry) {
    pending.replaceWith(entry);
    [...this.log.querySelectorAll(".entry")].slice(0, -MAX_ENTRIES).forEach((old) => old.remove());
    const question = entry.querySelector(".question");
    question?.addEventListener("submit", (event) => {
      event.preventDefault();
      entry.remove();
      current.send(() => Object.fromEntries([...new FormData(question), ["sure", "1"]]));
      current.input.focus();
    });
    question?.querySelector("a").addEventListener("click", (event) => {
      event.preventDefault();
      cancel(question);
      current.input.focus();
    });
    this.scroll();
  }

  remember(line) {
    if (line.length > MAX_KEPT_LETTERS) return;
    // Another window may have added lines.
    const lines = stored((storage, key) => JSON.parse(storage.getItem(key)) ?? []) ?? this.history;
    this.history = [...lines.filter((old) => old !== line), line].slice(-MAX_HISTORY);
    stored((storage, key) => storage.setItem(key, JSON.stringify(this.history)));
  }

  forget() {
    this.history = [];
    stored((storage, key) => storage.removeItem(key));
    this.log.append(element("div", "entry muted", "The history is empty now."));
    this.scroll();
    this.input.focus();
  }

  scroll() {
    this.log.scrollTo(0, this.log.scrollHeight);
  }

  wipe() {
    this.log.querySelectorAll(".entry").forEach((entry) => entry.remove());
    this.input.focus();
  }
}

const cancel = (question) => question.replaceWith(element("p", "note", "Cancelled: nothing was changed."));

let current = null;

export function refresh() {
  const form = document.getElementById("prompt");
  if (form !== (current?.form ?? null)) current = form && new Console(form);
}

export function start() {
  // The next person at this browser gets neither the history nor the replies.
  document.addEventListener("submit", ({ target }) => {
    if (!target.getAttribute("action")?.endsWith("/logout")) return;
    stored((storage, key) => storage.removeItem(key));
    kept = null;
  });
}
