#!/usr/bin/env python3
"""Draws docs/images/peers.svg from the ratios in docs/reference/PERFORMANCE.md."""

import math
from html import escape
from pathlib import Path

DOCS = Path(__file__).resolve().parent.parent / "docs"
WIDTH = 940
ROW = 22
TOP = 56
PARITY_X = 600
PIXELS_PER_DOUBLING = 75


def ratios() -> list[tuple[str, float | None]]:
    """A heading for each table that has a column of ratios, and the name and ratio of each of its rows."""
    found: list[tuple[str, float | None]] = []
    for paragraph in (DOCS / "reference" / "PERFORMANCE.md").read_text().split("\n\n"):
        head, *rows = (line.strip("| ").split(" | ") for line in paragraph.splitlines())
        if "Ratio" in head:
            found.append((f"{head[0]}, beside {head[2]}", None))
            found += [(row[0], float(row[head.index("Ratio")])) for row in rows[1:]]
    return found


def x_of(ratio: float) -> int:
    return round(PARITY_X + PIXELS_PER_DOUBLING * math.log2(ratio))


def draw(rows: list[tuple[str, float | None]]) -> list[str]:
    height = TOP + ROW * len(rows) + 10
    svg = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" '
        'font-family="sans-serif" font-size="13">',
        '<rect width="100%" height="100%" fill="#fff"/>',
        '<text x="10" y="22" font-weight="bold">Ashlar relative to its peers (right is better; log scale)</text>',
    ]
    for tick in (0.5, 1, 2, 4, 8, 16):
        svg.append(f'<path d="M{x_of(tick)} {TOP - 4}V{height - 10}" stroke="{"#555" if tick == 1 else "#ddd"}"/>')
        svg.append(f'<text x="{x_of(tick)}" y="{TOP - 10}" text-anchor="middle">{tick}x</text>')
    for index, (name, ratio) in enumerate(rows):
        y = TOP + ROW * index
        if ratio is None:
            svg.append(f'<text x="10" y="{y + 16}" font-weight="bold">{escape(name)}</text>')
            continue
        left, right = sorted((PARITY_X, x_of(ratio)))
        color = "#2f6fc4" if ratio >= 1 else "#d9822b"
        svg.append(f'<text x="22" y="{y + 16}">{escape(name)}</text>')
        svg.append(f'<rect x="{left}" y="{y + 4}" width="{right - left}" height="16" fill="{color}"/>')
        svg.append(f'<text x="{left - 6}" y="{y + 16}" text-anchor="end">{ratio:g}</text>')
    return [*svg, "</svg>", ""]


if __name__ == "__main__":
    (DOCS / "images" / "peers.svg").write_text("\n".join(draw(ratios())))
