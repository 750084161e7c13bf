"""Usage: scipy_dask.py TASK ARGUMENT...

The peers of bench/scripts/functions. Halorun also takes the function smooth from this file, so the tasks import dask and
zarr themselves.
"""
import sys
import time

import numpy as np
import scipy.ndimage

BLOCK, HALO = 1024, 16
NEIGHBOURS = np.ones((3, 3))

def smooth(block: np.ndarray) -> np.ndarray:
    return scipy.ndimage.gaussian_filter(block, (4, 4, 0)[:block.ndim])

def overlap(source: str, output: str, threads: str) -> None:
    """Filters an OME-Zarr with map_overlap, and writes only the full size."""
    import dask.array as da
    import zarr
    stored = da.from_zarr(f"{source}/0")
    pixels = da.moveaxis(stored, 0, 2).rechunk({2: -1}) if stored.ndim == 3 else stored
    result = pixels.map_overlap(smooth, depth={0: HALO, 1: HALO}, boundary="reflect", dtype=pixels.dtype)
    result = (da.moveaxis(result, 2, 0) if stored.ndim == 3 else result).rechunk(stored.chunks)
    out = zarr.create_array(output, shape=stored.shape, chunks=stored.chunksize, dtype=stored.dtype, compressors=zarr.codecs.ZstdCodec(level=3))
    da.store(result, out, lock=False, scheduler="threads", num_workers=int(threads))

def bare(source: str, of_halorun: str, of_dask: str) -> None:
    """Prints the CPU time of smooth on the blocks of a .npy, and compares its pixels with both results."""
    import zarr
    pixels, seconds = np.load(source, mmap_mode="r"), 0.0
    height, width = pixels.shape[:2]
    rows, columns = (np.pad(np.arange(n), HALO, "reflect") for n in (height, width))
    # dask's reflection repeats the outermost pixel, so its result differs within HALO of the picture's edge.
    results = [(of_halorun, zarr.open_array(f"{of_halorun}/0", mode="r"), 0), (of_dask, zarr.open_array(of_dask, mode="r"), HALO)]
    for y in range(0, height, BLOCK):
        band, parts = pixels[rows[y:y + BLOCK + 2 * HALO]], []
        for x in range(0, width, BLOCK):
            block = band.take(columns[x:x + BLOCK + 2 * HALO], axis=1)
            start = time.thread_time()
            parts.append(smooth(block)[HALO:-HALO, HALO:-HALO])
            seconds += time.thread_time() - start
        want = np.hstack(parts)
        for name, stored, edge in results:
            got = stored[..., y:y + BLOCK, :]
            inside = slice(max(0, edge - y), max(0, height - edge - y)), slice(edge, width - edge)
            if not np.array_equal((np.moveaxis(got, 0, 2) if got.ndim == 3 else got)[inside], want[inside]):
                sys.exit(f"{name}: the row of blocks at y={y} differs from the function's result")
    print(seconds)

def hold(bands: str) -> None:
    """Filters one block, and then stays long enough for its memory to be sampled."""
    smooth(np.ones((BLOCK + 2 * HALO, BLOCK + 2 * HALO, int(bands)), np.uint8))
    time.sleep(3)

def label(source: str, output: str) -> None:
    np.save(output, scipy.ndimage.label(np.load(source), NEIGHBOURS)[0])

def label_blocks(source: str, output: str, threads: str) -> None:
    import dask.array as da
    import dask_image.ndmeasure
    labels, _ = dask_image.ndmeasure.label(da.from_array(np.load(source), BLOCK, name=False), NEIGHBOURS)
    np.save(output, labels.compute(scheduler="threads", num_workers=int(threads)))

if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
