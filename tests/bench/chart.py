#!/usr/bin/env python3
"""Draws the table "Without pipelining" of the benchmarks page. With --check it fails if the picture is out of date."""

import html
import pathlib
import sys

DOCS = pathlib.Path(__file__).resolve().parents[2] / "src/docs"
PICTURE = DOCS / "pictures/rates.svg"
TITLE = "The rate of three Kvorum nodes, as a multiple of Valkey's"
WIDTH, BARS_X, BARS_WIDTH, TOP, ROW = 820, 410, 380, 88, 22
STYLE = """
svg { --text: #1f2328; --page: #fff; font: 13px system-ui, sans-serif; fill: var(--text) }
@media (prefers-color-scheme: dark) { svg { --text: #e6edf3; --page: #0d1117 } }
path { stroke: var(--text) } .page { fill: var(--page) } .GET { fill: #5b9bd5 } .SET { fill: #e69f3c }
"""


def read_rows():
    section = (DOCS / "benchmarks.md").read_text().split("## Without pipelining")[1].split("\n## ")[0]
    lines = [line for line in section.splitlines() if line.startswith("|")][2:]
    return [[html.escape(cell.strip(" *").replace("`", "")) for cell in line.split("|")[1:-1]] for line in lines]


def draw(rows):
    scale = BARS_WIDTH / max(1, *(float(row[-1].split()[-1]) for row in rows if row[-1]))
    height = TOP + ROW * len(rows)
    yield f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" width="{WIDTH}" height="{height}" role="img">'
    yield f'<title>{TITLE}</title><style>{STYLE}</style><rect class="page" width="100%" height="100%"/>'
    yield f'<text x="16" y="28" font-size="16" font-weight="600">{TITLE}</text>'
    yield '<text x="16" y="48">Longer is faster. A bar is the median of five rounds, and a line their range.</text>'
    for n, (work, *_, ratio, spread) in enumerate(rows):
        y = TOP + ROW * n
        if not ratio:
            yield f'<text x="16" y="{y + 4}" font-weight="600">{work}</text>'
            continue
        low, high = (BARS_X + float(end) * scale for end in spread.split(" to "))
        yield f'<text x="28" y="{y + 4}">{work}</text><text x="{BARS_X - 8}" y="{y + 4}" text-anchor="end">{ratio}</text>'
        yield f'<rect class="{work[:3]}" x="{BARS_X}" y="{y - 7}" width="{float(ratio) * scale:.0f}" height="14"/>'
        yield f'<path d="M{low:.0f} {y}H{high:.0f}"/>'
    yield f'<text x="{BARS_X + scale:.0f}" y="{TOP - 4}" text-anchor="middle">Valkey = 1</text>'
    yield f'<path d="M{BARS_X + scale:.0f} {TOP + 4}V{height - 10}" stroke-dasharray="3"/></svg>'


if __name__ == "__main__":
    picture = "\n".join(draw(read_rows())) + "\n"
    if sys.argv[1:] != ["--check"]:
        PICTURE.write_text(picture)
    elif PICTURE.read_text() != picture:
        sys.exit(f"{PICTURE.name} is out of date: run tests/bench/chart.py")
