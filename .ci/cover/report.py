"""Prints the coverage by room, from go.txt and python.txt in a folder, for 'make cover'."""

import collections
import pathlib
import re
import sys
from collections.abc import Iterator

from sitecustomize import ROOT, sources

Piece = tuple[str, int, bool]  # its row, its statements or lines, and whether it ran


def go_pieces(profile: str) -> Iterator[Piece]:
    declaration = (ROOT / "imports_test.go").read_text().split("var rooms =")[1].split("}")[0]
    rooms = [*re.findall(r'"(.+?)"', declaration), "internal"]
    for path, statements, count in re.findall(r"^halorun/(.+):\S+ (\d+) (\d+)$", profile, re.MULTILINE):
        if not re.search(r"/test\w+/|test/", path):  # helpers of tests
            room = max((room for room in rooms if path.startswith(room + "/")), key=len)
            yield room, int(statements), count != "0"


def python_pieces(ran: set[str]) -> Iterator[Piece]:
    lines = {(path, line) for code, path in sources().items() for _, _, line in code.co_lines() if line}
    for path, line in lines:
        yield path, 1, f"{path}:{line}" in ran


def print_table(title: str, unit: str, pieces: Iterator[Piece]) -> None:
    total: collections.Counter[str] = collections.Counter()
    covered: collections.Counter[str] = collections.Counter()
    for row, size, ran in pieces:
        total[row] += size
        covered[row] += size * ran

    print(f"\n{title:44}{unit:>10}{'covered':>10}")
    for row in sorted(total):
        print(f"{row:44}{total[row]:10}{covered[row] / total[row]:10.1%}")
    print(f"{'all':44}{total.total():10}{covered.total() / max(1, total.total()):10.1%}")


folder = pathlib.Path(sys.argv[1])
print_table("room", "statements", go_pieces((folder / "go.txt").read_text()))
print_table("Python", "lines", python_pieces(set((folder / "python.txt").read_text().split())))
print(f"\nTo see the lines of Go: go tool cover -html {folder}/go.txt")
