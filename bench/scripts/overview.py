"""Sums up the tables of docs/benchmarks: for docs/benchmarks.md, and as the README's plots."""
import re
from statistics import geometric_mean

from tables import ratio

# The rows of the first table: a heading in the pages, a peer, and the tables that compare with it.
AREAS = [("Beside dask.distributed", "dask", ["dask"]),
         ("Large kernels", "OpenCV", ["large-kernels"]),
         ("Photographs", "libvips", ["photos", "folders", "products"]),
         ("Whole jobs", "libvips", ["jobs", "deep-jobs"]),
         ("Whole jobs", "OpenCV", ["jobs"]),
         ("Pyramids", "libvips", ["pyramids"]),
         ("Pyramids", "GDAL", ["pyramids"]),
         ("Patches", "OpenSlide", ["patches"]),
         ("Maps", "GDAL", ["inputs", "grids"]),
         ("Distances and polygons", "SciPy", ["objects"]),
         ("Distances and polygons", "OpenCV", ["objects"]),
         ("Distances and polygons", "GDAL", ["objects"]),
         ("Volumes", "dask", ["stacks", "volumes"]),
         ("Functions and models", "dask", ["functions"]),
         ("Inference", "DataLoader", ["inference"]),
         ("CT", "SimpleITK", ["scans"]),
         ("Video", "a loop with av", ["video"]),
         ("Starting a job", "MPICH", ["ssh"]),
         ("Collectives", "Open MPI", ["comm"])]
TIE = 0.1  # the largest distance of a ratio from 1

# For each peer: the label of a job, the name of its table, and how its row begins.
JOBS = {
    "libvips": [("slide to Deep Zoom", "pyramids", "slide to Deep Zoom"),
                ("folder of JPEGs to smaller JPEGs", "folders", r"\d+ JPEGs to JPEGs"),
                ("folder of JPEGs to WebP", "folders", r"\d+ JPEGs to WebPs")],
    "GDAL": [("GeoTIFF to COG", "pyramids", "GeoTIFF to COG"),
             ("mosaic of scenes", "grids", "mosaic of"),
             ("masked NDVI to COG", "inputs", "NDVI of")],
    "dask": [("median of 24 dates (CPU time)", "inputs", "median of"),
             ("3-D Gaussian (CPU time)", "volumes", "Gaussian of"),
             ("Python function on every block", "functions", "`gaussian_filter`")],
}
SECONDS = {"s": 1.0, "ms": 1e-3}
PANEL, BAR, JOB = 300, 200, 58  # pixels: the width of a panel and of the longer bar, and the height of a job
OWN, PEER = "#1f6feb", "#9aa4af"


def table_of(page: str, name: str) -> str:
    return page.split(f"<!-- table {name} -->")[1].split("*Measured: ")[0].strip()


def time_ratios(table: str, peer: str) -> list[float]:
    """Returns the first ratio of each row that has a time of the peer."""
    parts = [part.strip().splitlines() for part in table.split("\n\n")]
    rows = [row for part in parts for row in part if peer in part[0] + row and re.search(r"\d [mµ]?s\b", row)]
    found = [re.search(r"[ (]\**(\d+\.\d\d)\**\)? \|", row) for row in rows if not row.startswith("| CPU time")]
    return [float(match[1]) for match in found if match]


def link(heading: str, pages: dict[str, str]) -> str:
    path = {found: path for path, page in pages.items() for found in re.findall(r"## (.*)", page)}[heading]
    return f"[{heading}]({path}#{re.sub('[^a-z0-9-]', '', heading.lower().replace(' ', '-'))})"


def is_tie(value: float) -> bool:
    return round(abs(value - 1), 2) <= TIE


def results(pages: dict[str, str]) -> str:
    page = "".join(pages.values())
    lines = ["| kind of job | the peer | Halorun's time ÷ the peer's | jobs won | tied | lost |", "| --- " * 6 + "|"]
    for heading, peer, tables in AREAS:
        if found := [max(value, 0.01) for name in tables for value in time_ratios(table_of(page, name), peer)]:
            won, tied = sum(value < 1 and not is_tie(value) for value in found), sum(map(is_tie, found))
            lines.append(f"| {link(heading, pages)} | {peer} | {ratio(geometric_mean(found), 1)} | {won} | {tied} | {len(found) - won - tied} |")
    return "\n".join([*lines, "", "These sections have rows in which Halorun needs over a tenth more time, memory or disk:", "", *losses(pages)])


def measured(heading: str, row: str) -> str:
    """Returns what a ratio compares, from the heading of its column, or else from its row."""
    for words, what in ("CPU", "CPU time"), ("size|disk", "bytes on disk"), ("memory|MiB", "memory"):
        if re.search(words, row if heading == "ratio" else heading):
            return what
    return "time"


def losses(pages: dict[str, str]) -> list[str]:
    """Returns a table of all sections with bold figures that are not ties."""
    lines = ["| section | rows lost | the worst row | lost by a factor of | in |", "| --- " * 5 + "|"]
    for heading, text in re.findall(r"^##+ (.*)\n((?:(?!##).*\n)*)", "".join(pages.values()), re.MULTILINE):
        lost, job = [], ""
        for head, rows in re.findall(r"^(\|.*)\n\| ---.*\n((?:\|.*\n)*)", text, re.MULTILINE):
            for row in rows.splitlines():
                label, *cells = (cell.strip() for cell in row.split("|")[1:])
                job = job.removesuffix(", CPU time") if label[:1] in "…" else label
                bold = [(max(float(v), 0.01), column.strip()) for column, cell in zip(head.split("|")[2:], cells)
                        for v in re.findall(r"\*\*(\d+\.\d+)\*\*", cell) if not is_tie(float(v))]
                if bold:
                    factor, column = max((max(value, 1 / value), column) for value, column in bold)
                    lost.append((factor, job if job == label else f"{job} {label}".strip(), measured(column, row)))
        if lost:
            factor, job, what = max(lost)
            lines.append(f"| {link(heading, pages)} | {len(lost)} | {job} | {factor:.1f} | {what} |")
    return lines


def times(page: str, table: str, start: str) -> list[tuple[str, str]]:
    """Returns number and unit of each time in a row, or nothing if the section failed."""
    row = re.search(rf"^\| {start}.*", table_of(page, table), re.MULTILINE)
    return re.findall(r"([\d.]+) (m?s)\b", row[0]) if row else []


def bars(label: str, pair: list[tuple[str, str]], x: int, y: int, longest: float = 0) -> list[str]:
    shapes = [f'<text x="{x}" y="{y}">{label}</text>']
    seconds = [float(number) * SECONDS[unit] for number, unit in pair]
    for (number, unit), value, colour in zip(pair, seconds, (OWN, PEER)):
        width = round(BAR * value / max(longest, *seconds))
        y += 15
        shapes.append(f'<rect x="{x}" y="{y - 9}" width="{width}" height="12" fill="{colour}"/>')
        shapes.append(f'<text x="{x + width + 6}" y="{y + 1}" font-size="12">{number} {unit}</text>')
    return shapes


def title(peer: str, x: int) -> str:
    return (f'<text x="{x}" y="24" font-size="16" font-weight="bold" fill="#59636e">'
            f'<tspan fill="{OWN}">Halorun</tspan> and {peer}</text>')


def svg(shapes: list[str], lines: int) -> str:
    size = f"0 0 {PANEL * len(JOBS)} {41 + lines * JOB}"
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="{size}" font-family="sans-serif" font-size="14">',
                      '<rect width="100%" height="100%" fill="white"/>', *shapes, "</svg>\n"])


def plot(page: str) -> str:
    """Returns an SVG with a panel for each peer."""
    shapes = []
    for column, (peer, jobs) in enumerate(JOBS.items()):
        x = 16 + column * PANEL
        shapes.append(title(peer, x))
        for line, (label, table, start) in enumerate(jobs):
            shapes += bars(label, times(page, table, start)[:2], x, 52 + line * JOB)
    return svg(shapes, 3)


def hosts_plot(page: str) -> str:
    """Returns an SVG with the times of two jobs on more and more hosts. The bars of a job have one scale."""
    shapes = []
    for x, job, name in (16, "Gaussian", "Gaussian blur"), (466, "function", "a Python function"):
        own, dask = (times(page, "dask", f"{job}, {program}") for program in ("Halorun", "dask"))
        longest = max((float(number) * SECONDS[unit] for number, unit in own + dask), default=0)
        shapes.append(title(f"dask: {name}", x))
        for line, pair in enumerate(zip(own, dask)):
            shapes += bars(f"{2**line} hosts" if line else "1 host", list(pair), x, 52 + line * JOB, longest)
    return svg(shapes, 4)
