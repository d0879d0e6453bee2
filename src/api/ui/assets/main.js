// Scripts that make a page more pleasant; it works without them. Each part looks after its own elements, once a page is
// loaded and whenever its content has changed.
import * as analysis from "./analysis.js";
import * as terminal from "./console.js";
import * as copy from "./copy.js";
import * as editor from "./editor.js";
import * as events from "./events.js";
import * as highlight from "./highlight.js";
import * as keys from "./keys.js";
import * as live from "./live.js";
import * as swap from "./swap.js";
import * as theme from "./theme.js";
import * as times from "./times.js";

function refresh() {
  [analysis, copy, events, highlight, keys, live, terminal, times].forEach((part) => part.refresh());
  if (document.querySelector("[data-series]")) import("./charts.js").then((charts) => charts.start());
}

[theme, editor, live, terminal, times].forEach((part) => part.start());
[keys, swap].forEach((part) => part.start(refresh));
// On a phone, the bar is narrower than its tabs.
const tab = document.querySelector(".bar nav [aria-current]");
tab?.parentElement.scrollTo({ left: tab.offsetLeft - tab.parentElement.clientWidth / 2 });
refresh();
