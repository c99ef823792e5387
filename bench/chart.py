#!/usr/bin/env python3
"""Draws docs/images/peers.svg from the table of peers in docs/PERFORMANCE.md."""

import math
import re
from html import escape
from pathlib import Path

DOCS = Path(__file__).resolve().parent.parent / "docs"
WIDTH = 860
ROW = 26
TOP = 56
PARITY_X = 460
PIXELS_PER_DOUBLING = 150


def ratios() -> list[tuple[str, float, float]]:
    """The name, ratio and goal of each row."""
    table = re.split(r"Goal \|\n\|-.*\n", (DOCS / "PERFORMANCE.md").read_text())[1].split("\n\n")[0]
    rows = [line.strip("| ").split("|") for line in table.splitlines()]
    return [(row[0].strip(), float(row[-2]), float(row[-1])) for row in rows]


def x_of(ratio: float) -> int:
    return round(PARITY_X + PIXELS_PER_DOUBLING * math.log2(ratio))


def draw(rows: list[tuple[str, float, float]]) -> list[str]:
    height = TOP + ROW * len(rows) + 10
    svg = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" '
        'font-family="sans-serif" font-size="13">',
        '<rect width="100%" height="100%" fill="#fff"/>',
        '<text x="10" y="22" font-weight="bold">Ashlar relative to its peer '
        "(right is better; log scale; black marks are goals)</text>",
    ]
    for tick in (0.5, 1, 2, 4):
        svg.append(f'<path d="M{x_of(tick)} {TOP - 4}V{height - 10}" stroke="{"#555" if tick == 1 else "#ddd"}"/>')
        svg.append(f'<text x="{x_of(tick)}" y="{TOP - 10}" text-anchor="middle">{tick}x</text>')
    for index, (name, ratio, goal) in enumerate(rows):
        y = TOP + ROW * index
        left, right = sorted((PARITY_X, x_of(ratio)))
        color = "#2f6fc4" if ratio >= 1 else "#d9822b"
        svg.append(f'<text x="10" y="{y + 16}">{escape(name)}</text>')
        svg.append(f'<rect x="{left}" y="{y + 4}" width="{right - left}" height="16" fill="{color}"/>')
        svg.append(f'<text x="{left - 6}" y="{y + 16}" text-anchor="end">{ratio:g}</text>')
        svg.append(f'<path d="M{x_of(goal)} {y + 1}v22" stroke="#000" stroke-width="2"/>')
    return [*svg, "</svg>", ""]


if __name__ == "__main__":
    (DOCS / "images" / "peers.svg").write_text("\n".join(draw(ratios())))
