// The live view: adds the rows that the server sends, and connects again when the stream is lost.
import { BASE, reload } from "./swap.js";

// Most rows in the table, and most rows that wait during a pause.
const MAX_ROWS = 1000;
const RETRY_MS = 1000;
// The server sends something every five seconds, unless it waits for a leader.
const SILENCE_MS = 20000;

const clock = new Intl.DateTimeFormat(undefined, { hour: "2-digit", minute: "2-digit", second: "2-digit", fractionalSecondDigits: 3, hourCycle: "h23" });
const counted = (count) => `${count.toLocaleString("en")} ${count === 1 ? "event" : "events"}`;
const eventsIn = (parent) => parent.querySelectorAll("tr:not(.gap)").length;

// Removes the oldest rows beyond the limit, and returns whether there were any.
function trim(parent) {
  const excess = [...parent.children].slice(MAX_ROWS);
  excess.forEach((row) => row.remove());
  return excess.length > 0;
}

class View {
  source = null;
  timer = null;
  // Where a new stream of key events resumes.
  position = null;
  // Whether events arrive, and the reason if they do not.
  isOpen = false;
  error = null;
  hasListened = false;
  isPaused = false;
  // The rows that have arrived during the pause, and whether older ones were dropped.
  held = document.createElement("tbody");
  hasDropped = false;

  constructor(card) {
    this.card = card;
    this.body = card.querySelector("tbody");
    const listen = card.querySelector("#listen");
    listen.removeAttribute("name");
    listen.textContent = "Listen";
    card.querySelector(".head").hidden = false;
    card.querySelector("#database")?.addEventListener("change", ({ target }) => target.form.requestSubmit());
    card.querySelector("#pause").addEventListener("click", ({ target }) => this.toggle(target));
    card.querySelector("#wipe").addEventListener("click", () => this.wipe());
    this.open();
    this.show();
  }

  open() {
    const after = this.position ? `&after=${encodeURIComponent(this.position)}` : "";
    // Without a position, nothing can bring back the events since the last stream.
    let hasGap = this.hasListened && !this.position;
    this.source = new EventSource(`${BASE}${this.card.dataset.stream}${after}`);
    this.source.onerror = () => this.lose();
    this.source.onmessage = ({ data }) => {
      if (hasGap) this.add(this.gap("Events may be missing here: the stream was interrupted."));
      hasGap = false;
      this.receive(JSON.parse(data));
    };
    this.wait(() => this.lose(), SILENCE_MS);
  }

  wait(then, ms) {
    clearTimeout(this.timer);
    this.timer = setTimeout(then, ms);
  }

  close() {
    this.source.close();
    clearTimeout(this.timer);
  }

  lose() {
    this.close();
    this.error = "This node does not respond, or has too many live pages.";
    this.wait(() => this.open(), RETRY_MS);
    this.show();
  }

  receive({ rows, position, error, isOpen, isStranger }) {
    if (isStranger) {
      this.close();
      return reload();
    }
    this.wait(() => this.lose(), SILENCE_MS);
    Object.assign(this, { position, error, isOpen, hasListened: this.hasListened || isOpen });
    const template = document.createElement("template");
    template.innerHTML = rows.trim();
    for (const time of template.content.querySelectorAll("time")) time.textContent = clock.format(new Date(time.dateTime));
    this.add(...template.content.children);
    this.show();
  }

  gap(text) {
    const row = document.createElement("tr");
    row.className = "gap";
    Object.assign(row.insertCell(), { colSpan: this.card.querySelectorAll("th").length, textContent: text });
    return row;
  }

  add(...rows) {
    const parent = this.isPaused ? this.held : this.body;
    parent.prepend(...rows);
    const isTrimmed = trim(parent);
    this.hasDropped ||= this.isPaused && isTrimmed;
  }

  toggle(button) {
    this.isPaused = !this.isPaused;
    button.textContent = this.isPaused ? "Resume" : "Pause";
    if (this.hasDropped) this.held.lastElementChild.replaceWith(this.gap("Older events of the pause were skipped."));
    this.hasDropped = false;
    this.add(...this.held.children);
    this.show();
  }

  wipe() {
    [this.body, this.held].forEach((parent) => parent.replaceChildren());
    this.hasDropped = false;
    this.show();
  }

  show() {
    let [tone, text] = this.isOpen ? ["good", "Listening"] : ["warning", "Connecting"];
    if (this.isPaused) [tone, text] = ["warning", "Paused"];
    if (this.error) [tone, text] = ["bad", `Not listening. ${this.error} Retrying.`];
    const flow = this.card.querySelector("#flow");
    flow.className = `flow ${tone}`;
    // Screen readers read out only a change.
    if (flow.textContent !== text) flow.textContent = text;
    const shown = `${this.body.children.length === MAX_ROWS ? "the newest " : ""}${counted(eventsIn(this.body))}`;
    const waiting = `${this.hasDropped ? "more than " : ""}${eventsIn(this.held).toLocaleString("en")} new`;
    this.card.querySelector("#tally").textContent = this.isPaused ? `${shown}, ${waiting}` : shown;
  }
}

let view = null;

export function refresh() {
  const card = document.querySelector("[data-stream]");
  if (card === (view?.card ?? null)) return;
  view?.close();
  view = card && new View(card);
}
