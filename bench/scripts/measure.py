"""Functions shared by the comparisons of whole jobs."""
import os, resource, select, subprocess, sys, time
from pathlib import Path
from typing import NamedTuple

here = os.path.dirname(os.path.abspath(__file__))
root = os.path.dirname(os.path.dirname(here))
halorun = os.path.join(root, "bin", "halorun")
SAMPLING = 0.05  # seconds between two looks at the memory; a look takes processor time from the job

def picture(path, width, height, seed=1):
    """Writes a photograph, enlarged to the given size, with added noise."""
    import cv2, numpy as np
    photo = cv2.imread(os.path.join(root, "testdata", "coffee.png"))
    img = cv2.resize(photo, (width, height), interpolation=cv2.INTER_CUBIC)
    rng = np.random.default_rng(seed)
    noise = rng.integers(-8, 9, (1024, width, 3)).astype(np.int16)
    for y in range(0, height, 1024):
        band = img[y:y + 1024]
        img[y:y + 1024] = np.clip(band + noise[:len(band)], 0, 255)
    cv2.imwrite(path, img)

def timed(cmd):
    """Returns the seconds that a command takes. Exits if the command fails."""
    t = time.perf_counter()
    r = subprocess.run(cmd, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    t = time.perf_counter() - t
    if r.returncode:
        sys.exit(f"{' '.join(cmd)}: exit status {r.returncode}\n{r.stderr}")
    return t

def with_projections(program: str) -> list[str]:
    """Returns the command for a program of GDAL. Outside an active conda environment, PROJ does not find its data."""
    data = Path(program).parent.parent / "share" / "proj"
    return ["env", f"PROJ_DATA={data}", program] if data.is_dir() else [program]

def sides(megapixels: float) -> tuple[int, int]:
    """Returns an odd width and height in the proportion of 4 to 3."""
    width = int((megapixels * 1e6 * 4 / 3) ** 0.5) | 1
    return width, int(megapixels * 1e6 / width) | 1

def memory(pid: int) -> list[int]:
    """Returns the PSS of a process and of each descendant, in bytes."""
    try:
        own = sum(int(line.split()[1]) << 10 for line in Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines() if line.startswith("Pss:"))
        return [own, *(n for f in Path(f"/proc/{pid}/task").glob("*/children") for child in f.read_text().split() for n in memory(int(child)))]
    except OSError:  # it has ended
        return [0]

def processor_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime

class Usage(NamedTuple):
    wall: float
    cpu: float
    memory: float  # the peak of all processes together
    largest: float  # the peak of one process

def watched(command: list[str]) -> Usage:
    """Returns what a command and its descendants use. Exits if the command fails."""
    os.sync()  # so that it does not wait for the data of the run before
    before, start, most, largest = processor_seconds(), time.perf_counter(), 0, 0
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process, os.fdopen(os.pidfd_open(process.pid)) as ended:
        while process.poll() is None:
            sizes = memory(process.pid)
            most, largest = max(most, sum(sizes)), max(largest, *sizes)
            select.select([ended], [], [], SAMPLING)
    if process.returncode:
        sys.exit(f"{' '.join(command)}: exit status {process.returncode}")
    return Usage(time.perf_counter() - start, processor_seconds() - before, most, largest)
