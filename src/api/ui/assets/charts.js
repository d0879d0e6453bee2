// Draws the charts of the statistics page. They share one time axis: the time under the pointer is marked in all.
const SVG = "http://www.w3.org/2000/svg";
const [LEFT, RIGHT, TOP, BOTTOM, HEIGHT] = [56, 8, 18, 22, 180];
const MINUTE = 60e3;
const STEPS = [1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720, 1440, 2880].map((minutes) => minutes * MINUTE);
// Most points of a line. Newer ones share a place once there are more.
const PLACES = 450;
// The shortest time axis.
const SHORTEST = 2 * MINUTE;
// Most rows of a table.
const ROWS = 60;

const plain = (value) => value.toLocaleString("en", { maximumFractionDigits: value < 10 ? 1 : 0 });

function bytes(value) {
  const power = Math.min(Math.floor(Math.log2(Math.max(value, 1)) / 10), 4);
  return `${plain(value / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

const WRITTEN = {
  count: (value) => Math.round(value).toLocaleString("en"),
  "per-second": (value) => `${plain(value)} /s`,
  percent: (value) => `${value.toFixed(1)} %`,
  millis: (value) => `${plain(value)} ms`,
  bytes,
};

const short = (value) => value.toLocaleString("en", { notation: "compact" });

const AXIS = { count: short, "per-second": short, percent: (value) => `${value} %`, millis: (value) => (value < 1000 ? `${plain(value)} ms` : `${plain(value / 1000)} s`), bytes };

// The points of all charts, oldest first, each `[time, values]`.
let known = null;
// The time under the pointer.
let cursor = null;
let charts = [];

const written = (unit, value) => (value == null ? "–" : WRITTEN[unit](value));

const clock = (time, span) =>
  new Date(time).toLocaleString(undefined, span > 1440 * MINUTE ? { weekday: "short", hour: "2-digit", minute: "2-digit" } : { timeStyle: span ? "short" : "medium" });

function element(name, attributes, text) {
  const made = document.createElementNS(SVG, name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  if (text) made.textContent = text;
  return made;
}

// The end of an axis and the distance of its lines: round numbers, or round powers of two for bytes.
function scale(top, unit) {
  if (unit === "percent") return [100, 25];
  if (unit === "bytes") {
    const step = 2 ** Math.ceil(Math.log2(Math.max(top, 1024) / 4));
    return [Math.ceil(top / step) * step || step, step];
  }
  const rough = Math.max(top, unit === "count" ? 4 : 1) / 4;
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = [1, 2, 5, 10].find((factor) => factor * power >= rough) * power;
  return [Math.max(Math.ceil(top / step), 2) * step, step];
}

// The end of the time axis. It moves on between two points.
const end = () => known.now + (performance.now() - known.read);

// The length of the time axis. It begins with the first point, so that the charts of a young node are not empty.
const length = () => Math.min(known.span, Math.max(end() - (known.points[0]?.[0] ?? 0), SHORTEST));

function nearest(time) {
  const distance = (point) => Math.abs(point[0] - time);
  return known.points.reduce((best, point) => (!best || distance(point) <= distance(best) ? point : best), null);
}

function path(points, line, x, y) {
  let text = "";
  let before = null;
  for (const [at, values] of points) {
    const value = values[line];
    if (value == null) {
      before = null;
      continue;
    }
    // The node was away, so there are no values.
    const isGap = before === null || at - before > 3.5 * known.step;
    // The line of no length makes a dot of a point between two gaps.
    text += `${isGap ? "M" : "L"}${x(at).toFixed(1)},${y(value).toFixed(1)}${isGap ? "h0" : ""}`;
    before = at;
  }
  return text;
}

function draw({ section, plot, unit, first, count, names }) {
  const width = plot.clientWidth;
  if (!width) return;
  const [to, span] = [end(), length()];
  const points = known.points.filter(([at]) => at >= to - span);
  const lines = Array.from({ length: count }, (_, line) => first + line);
  const highest = (line) => Math.max(0, ...points.map(([, values]) => values[line] ?? 0));
  // A distant limit would flatten the other line, so only the legend has it.
  const drawn = lines.filter((line, at) => names[at] !== "limit" || highest(line) <= 2 * highest(first));
  const top = Math.max(...drawn.map(highest));
  const [ceiling, step] = scale(top, unit);
  const x = (at) => LEFT + ((at - to + span) / span) * (width - LEFT - RIGHT);
  const y = (value) => HEIGHT - BOTTOM - (value / ceiling) * (HEIGHT - TOP - BOTTOM);
  const picture = element("svg", { viewBox: `0 0 ${width} ${HEIGHT}`, role: "img" });
  for (let value = 0; value <= ceiling * 1.001; value += step) {
    picture.append(element("line", { class: "grid", x1: LEFT, x2: width - RIGHT, y1: y(value), y2: y(value) }));
    picture.append(element("text", { class: "tick", x: LEFT - 8, y: y(value) + 4, "text-anchor": "end" }, AXIS[unit](value)));
  }
  const tick = STEPS.find((step) => span / step <= width / 90) ?? STEPS.at(-1);
  const offset = new Date(to).getTimezoneOffset() * MINUTE;
  for (let at = Math.ceil((to - span - offset) / tick) * tick + offset; at <= to; at += tick) {
    if (x(at) < LEFT + 16 || x(at) > width - RIGHT - 16) continue;
    picture.append(element("text", { class: "tick", x: x(at), y: HEIGHT - 5, "text-anchor": "middle" }, clock(at, span)));
  }
  let free = LEFT;
  for (const [at, text] of known.marks.filter(([at]) => at >= to - span)) {
    picture.append(element("line", { class: "mark", x1: x(at), x2: x(at), y1: TOP - 6, y2: HEIGHT - BOTTOM }));
    // The first chart has the labels.
    const isLate = x(at) > width - 140;
    if (first > 0 || x(at) - (isLate ? 140 : 0) < free) continue;
    picture.append(element("text", { class: "tick", x: x(at) + (isLate ? -4 : 4), y: 11, "text-anchor": isLate ? "end" : "start" }, text));
    free = x(at) + 140;
  }
  drawn.forEach((line, at) => picture.append(element("path", { class: `line l${at}`, d: path(points, line, x, y) })));
  const point = cursor && nearest(cursor);
  if (point && point[0] >= to - span) {
    picture.append(element("line", { class: "cross", x1: x(point[0]), x2: x(point[0]), y1: TOP, y2: HEIGHT - BOTTOM }));
    const isLate = x(point[0]) > width - 80;
    picture.append(element("text", { class: "when", x: x(point[0]) + (isLate ? -5 : 5), y: TOP + 10, "text-anchor": isLate ? "end" : "start" }, clock(point[0], 0)));
  }
  const [, values] = point ?? points.at(-1) ?? [0, []];
  const shown = lines.map((line) => written(unit, values[line]));
  section.querySelectorAll(".legend b").forEach((value, at) => (value.textContent = shown[at]));
  const latest = names.map((name, at) => `${name} ${shown[at]}`).join(", ");
  picture.setAttribute("aria-label", `${section.querySelector("h2").textContent}: ${latest}. The table below holds the values.`);
  plot.replaceChildren(picture);
}

const drawAll = () => known && charts.forEach(draw);

// The values as a table, the newest first. It is filled when it is opened.
function table({ unit, first, count, names }) {
  const made = document.createElement("table");
  const row = (kind, cells) => {
    const row = document.createElement("tr");
    cells.forEach((text, at) => {
      const cell = document.createElement(at && kind === "td" ? "td" : "th");
      cell.scope = kind === "td" ? "row" : "col";
      if (cell.tagName === "TD") cell.removeAttribute("scope");
      cell.textContent = text;
      row.append(cell);
    });
    return row;
  };
  made.createTHead().append(row("th", ["Time", ...names]));
  const every = Math.ceil(known.points.length / ROWS);
  const chosen = known.points.toReversed().filter((_, at) => at % every === 0);
  made.createTBody().append(
    ...chosen.map(([at, values]) => row("td", [clock(at, 0), ...Array.from({ length: count }, (_, line) => written(unit, values[first + line]))])),
  );
  return made;
}

function chart(section) {
  const names = [...section.querySelectorAll(".legend span")].map((name) => name.textContent);
  const plot = section.querySelector(".plot");
  const made = { section, plot, unit: section.dataset.unit, first: Number(section.dataset.line), count: names.length, names };
  const values = document.createElement("details");
  values.append(document.createElement("summary"));
  values.firstChild.textContent = "Values as a table";
  values.addEventListener("toggle", () => {
    values.querySelector("div")?.remove();
    if (!values.open || !known) return;
    const frame = document.createElement("div");
    frame.className = "values";
    frame.tabIndex = 0;
    frame.setAttribute("role", "region");
    frame.setAttribute("aria-label", `Values of: ${section.querySelector("h2").textContent}`);
    frame.append(table(made));
    values.append(frame);
  });
  section.append(values);
  plot.addEventListener("pointermove", ({ offsetX }) => {
    if (!known) return;
    cursor = end() - length() + ((offsetX - LEFT) / (plot.clientWidth - LEFT - RIGHT)) * length();
    drawAll();
  });
  plot.addEventListener("pointerleave", () => {
    cursor = null;
    drawAll();
  });
  return made;
}

async function load(address) {
  const response = await fetch(address).catch(() => null);
  if (!response?.ok || document.querySelector("[data-series]")?.dataset.series !== address) return;
  const { now, span_ms: span, step_ms: step, points, leaders } = await response.json();
  known = { now, span, step, points, marks: [], leader: null, read: performance.now() };
  for (const [at, leader] of leaders) markLeader(at, leader);
  drawAll();
}

// Marks the time if the leader has changed.
function markLeader(at, [id, label]) {
  if (known.leader !== null && known.leader !== id) known.marks.push([at, label]);
  known.leader = id;
}

// Adds the figures of a second. Where the lines would get too dense, a point is the mean of several seconds.
function add({ at, values, leader, latest }) {
  latest.tiles.forEach(({ value, note, bad, share }, place) => {
    const tile = document.querySelectorAll(".tile")[place];
    tile.querySelector(".figure").textContent = value;
    tile.querySelector(".note").textContent = note;
    tile.querySelector(".note").classList.toggle("bad", bad);
    tile.querySelector("rect")?.setAttribute("width", `${share}%`);
  });
  if (!known || !values) return;
  if (leader) markLeader(at, leader);
  const place = Math.floor(at / (known.span / PLACES));
  const last = known.points.at(-1);
  if (last?.place === place) {
    last.count += 1;
    last[1] = values.map((value, line) => (value == null || last[1][line] == null ? value : last[1][line] + (value - last[1][line]) / last.count));
  } else {
    known.points.push(Object.assign([at, values], { place, count: 1 }));
  }
  known.points = known.points.filter(([time]) => time >= at - known.span - known.step);
  [known.now, known.read] = [at, performance.now()];
  drawAll();
}

export function start() {
  const page = document.querySelector("[data-series]");
  // Another page may have replaced it while this was loaded.
  if (!page) return;
  known = null;
  charts = [...page.querySelectorAll(".chart")].map(chart);
  new ResizeObserver(drawAll).observe(page);
  load(page.dataset.series);
}

document.addEventListener("figures", ({ detail }) => document.querySelector("[data-series]") && add(detail));
// A hidden page gets no events.
document.addEventListener("visibilitychange", () => {
  const page = document.querySelector("[data-series]");
  if (page && !document.hidden) load(page.dataset.series);
});
