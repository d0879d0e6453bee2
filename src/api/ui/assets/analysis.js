// Completes the analysis of the Memory page. The server sends the report after each step, until the stream is closed.
import { say } from "./say.js";

let source = null;
// The progress bar of the page that the stream belongs to.
let bar = null;

function tell(title, text) {
  bar.querySelector("b").textContent = title;
  bar.querySelector("span").textContent = text;
}

// Ends the analysis early, and keeps the report so far.
function stop(tone, title, reason = "") {
  source.close();
  source = null;
  bar.className = `notice ${tone}`;
  tell(title, `${reason} The result covers about ${bar.querySelector("progress").value} % of the database.`.trim());
  bar.querySelector("button").textContent = "Start again";
  say(bar.querySelector("p").textContent);
}

function show({ percent, report, error }) {
  if (error) return stop("bad", "The analysis failed.", error);
  const part = document.getElementById("report");
  // A link must not vanish while it is pressed.
  if (percent < 100 && part.matches(":active")) return;
  const focus = part.contains(document.activeElement) ? document.activeElement.getAttribute("href") : null;
  part.innerHTML = report;
  if (focus) part.querySelector(`a[href="${CSS.escape(focus)}"]`)?.focus({ preventScroll: true });
  bar.querySelector("progress").value = percent;
  tell("Analyzing…", `${percent} %`);
  if (percent < 100) return;
  source.close();
  source = null;
  bar.remove();
  say("The analysis is complete.");
}

function run() {
  bar.className = "notice";
  tell("Analyzing…", "");
  bar.querySelector("button").textContent = "Cancel";
  source = new EventSource(bar.dataset.steps);
  source.onmessage = ({ data }) => show(JSON.parse(data));
  // The browser would reconnect, and start the analysis again and again.
  source.onerror = () => stop("bad", "The analysis failed.", "This node does not respond.");
}

export function refresh() {
  const next = document.querySelector("[data-steps]");
  if (next === bar) return;
  source?.close();
  source = null;
  bar = next;
  if (!bar) return;
  const button = bar.querySelector("button");
  button.hidden = false;
  button.addEventListener("click", () => (source ? stop("warning", "Cancelled.") : run()));
  bar.querySelector("a").remove();
  run();
}
