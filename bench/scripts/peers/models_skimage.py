"""Usage: models_skimage.py TASK ARGUMENT...

The peers of bench/scripts/models. Halorun also takes its functions from this file, so these import their own libraries.
"""
import itertools
import os
import sys
import time
from typing import Any

import numpy as np

BLOCK, HALO = 1024, 32

def sleep(block: np.ndarray, info: Any) -> None:
    """Sleeps for info.args seconds, and notes when in the folder calls."""
    start = time.time()
    time.sleep(float(info.args))
    with open(f"calls/{os.getpid()}", "a") as calls:
        print(start, time.time(), file=calls)

def sleep_and_return(block: np.ndarray, info: Any) -> np.ndarray:
    sleep(block, info)
    return block

def embed(block: np.ndarray) -> np.ndarray:
    """Is about the cheapest feature model, so that reading counts most."""
    return block[:, ::8, ::8].mean((1, 2))

def segment(block: np.ndarray) -> np.ndarray:
    import skimage.measure
    import skimage.segmentation
    return skimage.segmentation.watershed(~block, skimage.measure.label(block > 200), mask=block > 0)

def segment_share(source: str, share: int, shares: int) -> float:
    """Returns the CPU time of segment on a share of the blocks of a .npy."""
    padded = np.pad(np.load(source), HALO, "reflect")
    corners = list(itertools.product(*(range(0, side - 2 * HALO, BLOCK) for side in padded.shape)))
    start = time.process_time()
    for y, x in corners[share::shares]:
        segment(padded[y:y + BLOCK + 2 * HALO, x:x + BLOCK + 2 * HALO].copy())
    return time.process_time() - start

def bare(source: str, labels: str, processes: str) -> None:
    """Prints the CPU time of segment on the blocks of a .npy, in one process and in several at once. Both count the
    imports once. Then compares the whole picture's objects with labels."""
    import multiprocessing
    start, n = time.process_time(), int(processes)
    pixels = np.load(source)
    segment(pixels[:HALO, :HALO])
    loading = time.process_time() - start
    print(loading + segment_share(source, 0, 1))
    with multiprocessing.get_context("fork").Pool(n) as pool:
        print(loading + sum(pool.starmap(segment_share, [(source, i, n) for i in range(n)], 1)))
    want, got = segment(pixels).astype(np.int64), np.load(labels)
    if not len(np.unique(want << 32 | got)) == len(np.unique(want)) == got.max() + 1:
        sys.exit("the labels differ from those of the whole picture")

def regionprops(image: str, labels: str, table: str) -> None:
    """Prints the time of regionprops_table, and compares a column with Halorun's table."""
    import skimage.measure
    import tifffile
    pixels, objects = np.moveaxis(tifffile.imread(image), 0, 2), tifffile.imread(labels)
    names = "label", "area", "bbox", "centroid", "intensity_mean", "intensity_min", "intensity_max", "intensity_std"
    start = time.perf_counter()
    columns = skimage.measure.regionprops_table(objects, pixels, properties=names)
    print(time.perf_counter() - start)
    with open(table) as rows:
        column = next(rows).split(",").index("mean_CD7")
        if not np.allclose(np.loadtxt(rows, delimiter=",", usecols=column), columns["intensity_mean-7"], rtol=1e-12):
            sys.exit("the means differ from those of regionprops_table")

def means(image: str, labels: str) -> None:
    """Saves the means of the objects, with one plane in memory at a time."""
    import tifffile
    objects = tifffile.imread(labels).ravel()
    areas = np.maximum(1, np.bincount(objects))
    with tifffile.TiffFile(image) as file:
        np.save("means.npy", [np.bincount(objects, page.asarray().ravel()) / areas for page in file.pages])

if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
