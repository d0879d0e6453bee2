// Times that go on while a page is open. Spans and ages are written as `src/api/ui/words.rs` writes them.
import { isEdited } from "./editor.js";
import { say } from "./say.js";
import { reload } from "./swap.js";

const [SECOND, MINUTE, HOUR, DAY] = [1e3, 60e3, 3600e3, 86400e3];
const pad = (number) => String(number).padStart(2, "0");

export function span(ms) {
  const left = Math.ceil(Math.max(ms, 0) / SECOND) * SECOND;
  const days = Math.floor(left / DAY);
  const hours = Math.floor((left % DAY) / HOUR);
  const minutes = Math.floor((left % HOUR) / MINUTE);
  const seconds = (left % MINUTE) / SECOND;
  if (days >= 10) return `${days.toLocaleString("en")} d`;
  if (days) return `${days} d ${hours} h`;
  if (hours) return `${hours} h ${pad(minutes)} min`;
  return minutes ? `${minutes} min ${pad(seconds)} s` : `${seconds} s`;
}

export function ago(ms) {
  if (ms < 5 * SECOND) return "just now";
  if (ms < MINUTE) return `${Math.floor(ms / SECOND)} s ago`;
  if (ms < HOUR) return `${Math.floor(ms / MINUTE)} min ago`;
  return ms < DAY ? `${Math.floor(ms / HOUR)} h ago` : `${Math.floor(ms / DAY)} d ago`;
}

// The ends of countdowns and the beginnings of ages, by this browser's own steady clock: its wall clock may be wrong.
const marks = new WeakMap();

function tick() {
  const now = performance.now();
  for (const left of document.querySelectorAll("[data-left]")) {
    const ms = marks.get(left) - now;
    if (ms > 0) {
      left.textContent = span(ms);
      left.classList.toggle("soon", ms < MINUTE);
    } else {
      end(left);
    }
  }
  for (const age of document.querySelectorAll("time.ago")) age.textContent = ago(now - marks.get(age));
}

function end(left) {
  left.textContent = "expired";
  left.classList.replace("soon", "over");
  delete left.dataset.left;
  if (!("reload" in left.dataset)) return;
  if (isEdited()) say("This key has expired. Saving creates it again.");
  else setTimeout(reload, 50);
}

const AGES = { "just now": 0, s: SECOND, min: MINUTE, h: HOUR, d: DAY };

export function refresh() {
  const now = performance.now();
  for (const left of document.querySelectorAll("[data-left]")) {
    if (!marks.has(left)) marks.set(left, now + Number(left.dataset.left));
  }
  for (const age of document.querySelectorAll("time.ago")) {
    const [number, unit] = age.textContent.split(" ");
    if (!marks.has(age)) marks.set(age, now - (AGES[unit] ? number * AGES[unit] : 0));
  }
  const local = (time, options) => new Date(time.dateTime).toLocaleString(undefined, options);
  for (const time of document.querySelectorAll("time.clock")) {
    time.title = local(time, { dateStyle: "full", timeStyle: "long" });
    time.textContent = local(time, { timeStyle: "medium" });
  }
  for (const time of document.querySelectorAll("time.exact")) {
    time.textContent = local(time, { dateStyle: "medium", timeStyle: "medium" });
  }
  tick();
}

export function start() {
  setInterval(tick, 250);
}
