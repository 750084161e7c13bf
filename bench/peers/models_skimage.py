"""Usage: models_skimage.py TASK ARGUMENT...

The peers of bench/models. Halorun also takes its functions from this file, so these import their own libraries.
"""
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

def embed(block: np.ndarray) -> np.ndarray:
    """Is about the cheapest feature model, so that reading counts most."""
    return block[:, ::8, ::8].mean((1, 2))

def segment(block: np.ndarray) -> np.ndarray:
    import skimage.measure
    import skimage.segmentation
    return skimage.segmentation.watershed(~block, skimage.measure.label(block > 200), mask=block > 0)

def bare(source: str, labels: str) -> None:
    """Prints the CPU time of segment on the blocks of a .npy, and compares the whole picture's objects with labels."""
    start = time.process_time()
    pixels = np.load(source)
    padded = np.pad(pixels, HALO, "reflect")
    for y in range(0, pixels.shape[0], BLOCK):
        for x in range(0, pixels.shape[1], BLOCK):
            segment(padded[y:y + BLOCK + 2 * HALO, x:x + BLOCK + 2 * HALO].copy())
    print(time.process_time() - start)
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

if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
