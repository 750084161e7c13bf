"""Usage: volumes_dask.py TASK ARGUMENT...

The inputs and the peers of bench/scripts/volumes. Each task imports what it needs, since the peer's time includes its start.
"""
import itertools
import os
import sys
from pathlib import Path
from typing import Any

import numpy as np
import zarr

CUBE = 64
BACKGROUND, THRESHOLD = 130, 300

def create(path: str, shape: tuple[int, ...], dtype: Any = np.uint16) -> zarr.Array:
    return zarr.create_array(path, shape=shape, chunks=(CUBE,) * 3, dtype=dtype, dimension_names="zyx",
                             compressors=zarr.codecs.ZstdCodec(level=3), overwrite=True)

def nuclei(side: int, noisy: bool) -> np.ndarray:
    """Returns a cube of bright blobs that continues across its faces."""
    from scipy.ndimage import gaussian_filter
    rng = np.random.default_rng(1)
    field = gaussian_filter(rng.standard_normal((side,) * 3, np.float32), 3, mode="wrap")
    light = BACKGROUND + 400 * (field > 1.8 * field.std())
    return (rng.poisson(light - 100) + 100 if noisy else light).astype(np.uint16)

def array(path: str, shape: str, kind: str) -> None:
    """Writes a Zarr of nuclei, "noisy" or "clean", whose chunks repeat as hard links. The shape is like 64x128x128."""
    period = 4
    whole = create(path, tuple(map(int, shape.split("x"))))
    create(f"{path}/cube", (period * CUBE,) * 3)[:] = nuclei(period * CUBE, kind == "noisy")
    for at in itertools.product(*map(range, whole.cdata_shape)):
        name = Path(path, "c", *map(str, at))
        name.parent.mkdir(parents=True, exist_ok=True)
        os.link(Path(path, "cube", "c", *(str(i % period) for i in at)), name)

def slices(folder: str, source: str) -> None:
    """Writes each plane of a Zarr as an uncompressed TIFF."""
    import tifffile
    os.mkdir(folder)
    stored = zarr.open_array(source, mode="r")
    for first in range(0, stored.shape[0], CUBE):
        for z, plane in enumerate(stored[first:first + CUBE], first):
            tifffile.imwrite(f"{folder}/z{z:05}.tif", plane)

def compute(operation: str, source: str, output: str, threads: str) -> None:
    import dask.array as da
    from dask_image import ndfilters, ndmeasure
    stored = da.from_zarr(source)
    if operation == "gaussian":
        result = ndfilters.gaussian_filter(stored, 2, mode="mirror")
    elif operation == "median":
        result = ndfilters.median_filter(stored, 3, mode="nearest")
    else:
        result = ndmeasure.label(stored > THRESHOLD, np.ones((3, 3, 3)))[0].astype(np.uint32)
    da.store(result, create(output, result.shape, result.dtype), lock=False, scheduler="threads", num_workers=int(threads))

def convert(folder: str, output: str, threads: str) -> None:
    """Writes slices as OME-Zarr with ome-zarr-py. Levels are means of 2 x 2 x 2 voxels, and all are computed in one pass."""
    import dask
    import dask.array as da
    import tifffile
    from ome_zarr.writer import write_multiscale
    dask.config.set(scheduler="threads", num_workers=int(threads))
    names = sorted(Path(folder).iterdir())
    first = tifffile.imread(names[0])
    levels = [da.stack([da.from_delayed(dask.delayed(tifffile.imread)(name), first.shape, first.dtype) for name in names]).rechunk(CUBE)]
    while max(levels[-1].shape) > CUBE:
        mean = da.coarsen(np.mean, levels[-1], {0: 2, 1: 2, 2: 2}, trim_excess=True)
        levels.append(mean.round().astype(first.dtype).rechunk(CUBE))
    dask.compute(*write_multiscale(levels, zarr.open_group(output, mode="w"), axes="zyx", compute=False))

def compare(operation: str, of_halorun: str, of_dask: str) -> None:
    """Checks the middle plane. SciPy rounds down after each of its three passes, and dask-image numbers objects by chunks."""
    own, theirs = (a[a.shape[0] // 2].astype(int) for a in (zarr.open_array(path, mode="r") for path in (f"{of_halorun}/0", of_dask)))
    if operation == "components":
        pairs = np.unique(np.stack([own.ravel(), theirs.ravel()]), axis=1)
        same = all(len(set(numbers)) == len(numbers) for numbers in pairs)
    else:
        same = np.abs(own - theirs).max() <= (3 if operation == "gaussian" else 0)
    if not same:
        sys.exit(f"{of_halorun} differs from dask-image's result")

if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
