"""Tables of measurements, of one side or of several that take turns."""

import statistics
import sys

# Title of a column, figure of a run, how it is printed.
SPEED = [("operations/s", "throughput", "{:,.0f}"), ("p50 ms", "p50_ms", "{:.2f}"), ("p99 ms", "p99_ms", "{:.2f}")]
COLUMNS = [*SPEED, ("CPU s / 1,000", "cpu", "{:.4f}"), ("bytes written / op", "written", "{:,.0f}"),
           ("resident MiB", "resident", "{:.0f}")]


def note(text):
    print(text, file=sys.stderr, flush=True)


class Table:
    """Rows of runs of the sides; a cell is the medians, and the ratio of each to the last."""

    def __init__(self, sides, title, first_column, columns):
        self.sides, self.title, self.first_column, self.columns = list(sides), title, first_column, columns
        self.rows = {}

    def add(self, row, side, figures):
        self.rows.setdefault(row, {name: [] for name in self.sides})[side].append(figures)

    def cell(self, runs, figure, form):
        found = [[run[figure] for run in runs[side] if figure in run] for side in self.sides]
        if not all(found):
            return ""
        if len(found) == 1:
            return form.format(statistics.median(found[0]))
        *ours, theirs = map(statistics.median, found)
        ratios = "; ".join(f"**{each / theirs:.{3 if each < theirs / 8 else 2}f}**" for each in ours) if theirs > 0 else "-"
        return f"{'; '.join(map(form.format, ours))} / {form.format(theirs)} = {ratios}"

    def __str__(self):
        what = f" ({'; '.join(self.sides[:-1])} / {self.sides[-1]} = ratio)" if len(self.sides) > 1 else ""
        lines = [f"## {self.title}", "", f"| {self.first_column}{what} | " +
                 " | ".join(c[0] for c in self.columns) + " |", "|---" * (len(self.columns) + 1) + "|"]
        for row, runs in self.rows.items():
            if all(runs.values()):
                cells = [self.cell(runs, figure, form) for _, figure, form in self.columns]
                lines.append(f"| {row} | " + " | ".join(cells) + " |")
        return "\n".join(lines)


def in_turn(sides, rounds):
    """(round, side): whoever goes first goes second next time."""
    for number in range(1, rounds + 1):
        for side in list(sides)[:: 1 if number % 2 else -1]:
            yield number, side
