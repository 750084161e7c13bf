"""Sums up the tables of docs/benchmarks.md: as its first table, and as the README's plot of whole jobs."""
import re
from statistics import geometric_mean

from tables import ratio

# The rows of the first table: a heading of the page, a peer, and the tables that compare with it.
AREAS = [("Simulated hosts", "dask", ["dask"]),
         ("Large kernels", "OpenCV", ["large-kernels"]),
         ("Photographs", "libvips", ["photos", "folders", "products"]),
         ("Whole jobs", "libvips", ["jobs", "deep-jobs"]),
         ("Whole jobs", "OpenCV", ["jobs"]),
         ("Pyramids", "libvips", ["pyramids"]),
         ("Pyramids", "GDAL", ["pyramids"]),
         ("Patches", "OpenSlide", ["patches"]),
         ("Maps", "GDAL", ["inputs", "grids"]),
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
    return re.split(rf"<!-- table {name}(?::.*)? -->", page)[1].split("<!-- end -->")[0].strip()


def time_ratios(table: str, peer: str) -> list[float]:
    """Returns the first ratio of each row that has a time of the peer."""
    parts = [part.strip().splitlines() for part in table.split("\n\n")]
    rows = [row for part in parts for row in part if peer in part[0] + row and re.search(r"\d [mµ]?s\b", row)]
    found = [re.search(r"[ (]\**(\d+\.\d\d)\**\)? \|", row) for row in rows if not row.startswith("| CPU time")]
    return [float(match[1]) for match in found if match]


def link(heading: str) -> str:
    return f"[{heading}](#{re.sub('[^a-z0-9-]', '', heading.lower().replace(' ', '-'))})"


def is_tie(value: float) -> bool:
    return round(abs(value - 1), 2) <= TIE


def results(page: str) -> str:
    lines = ["| section | beside | time ratio, geometric mean | won | tied | lost |", "| --- " * 6 + "|"]
    for heading, peer, tables in AREAS:
        if found := [max(value, 0.01) for name in tables for value in time_ratios(table_of(page, name), peer)]:
            won, tied = sum(value < 1 and not is_tie(value) for value in found), sum(map(is_tie, found))
            lines.append(f"| {link(heading)} | {peer} | {ratio(geometric_mean(found), 1)} | {won} | {tied} | {len(found) - won - tied} |")
    return "\n".join([*lines, "", *losses(page)])


def losses(page: str) -> list[str]:
    """Returns a table of all sections with bold figures that are not ties."""
    lines = ["| losses in time, memory or size, also to a floor | rows | the worst | its factor |", "| --- " * 4 + "|"]
    for heading, text in re.findall(r"^##+ (.*)\n((?:(?!##).*\n)*)", page, re.MULTILINE):
        lost, job = [], ""
        for label, row in re.findall(r"^\| (.*?) \|(.*)", text, re.MULTILINE):
            job = job if label[:1] in "…" else label
            if bold := [max(float(v), 0.01) for v in re.findall(r"\*\*(\d+\.\d+)\*\*", row) if not is_tie(float(v))]:
                lost.append((max(*bold, 1 / min(bold)), job if job == label else f"{job} {label}".strip()))
        if lost:
            lines.append(f"| {link(heading)} | {len(lost)} | {max(lost)[1]} | {max(lost)[0]:.1f} |")
    return lines


def times(page: str, table: str, start: str) -> list[tuple[str, str]]:
    """Returns number and unit of Halorun's time and of the peer's, or nothing if the section failed."""
    row = re.search(rf"^\| {start}.*", table_of(page, table), re.MULTILINE)
    return re.findall(r"([\d.]+) (m?s)\b", row[0])[:2] if row else []


def bars(label: str, pair: list[tuple[str, str]], x: int, y: int) -> list[str]:
    shapes = [f'<text x="{x}" y="{y}">{label}</text>']
    seconds = [float(number) * SECONDS[unit] for number, unit in pair]
    for (number, unit), value, colour in zip(pair, seconds, (OWN, PEER)):
        width = round(BAR * value / max(seconds))
        y += 15
        shapes.append(f'<rect x="{x}" y="{y - 9}" width="{width}" height="12" fill="{colour}"/>')
        shapes.append(f'<text x="{x + width + 6}" y="{y + 1}" font-size="12">{number} {unit}</text>')
    return shapes


def plot(page: str) -> str:
    """Returns an SVG with a panel for each peer."""
    shapes = [f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {PANEL * len(JOBS)} 215" font-family="sans-serif" font-size="14">',
              '<rect width="100%" height="100%" fill="white"/>']
    for column, (peer, jobs) in enumerate(JOBS.items()):
        x = 16 + column * PANEL
        shapes.append(f'<text x="{x}" y="24" font-size="16" font-weight="bold" fill="#59636e">'
                      f'<tspan fill="{OWN}">Halorun</tspan> and {peer}</text>')
        for line, (label, table, start) in enumerate(jobs):
            shapes += bars(label, times(page, table, start), x, 52 + line * JOB)
    return "\n".join([*shapes, "</svg>\n"])
