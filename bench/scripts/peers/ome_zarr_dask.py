"""Usage: ome_zarr_dask.py INPUT OUTPUT THREADS

Writes an uncompressed grey TIFF as OME-Zarr 0.5 with ome-zarr-py and dask, for bench/scripts/pyramids. Chunks have 512
pixels a side and zarr-python's default codec, zstd at level 3. Levels are means of 2 x 2 pixels, which cost less
than the resizing of write_image, and all are computed in one pass.
"""
import sys

import dask
import dask.array as da
import numpy as np
import tifffile
import zarr
from ome_zarr.writer import write_multiscale

CHUNK = 512

def main(source: str, output: str, threads: str) -> None:
    dask.config.set(scheduler="threads", num_workers=int(threads))
    pixels = tifffile.memmap(source, mode="r")
    # Blocks are read on demand. from_array would copy the whole picture first.
    levels = [da.map_blocks(lambda block_info: np.array(pixels[tuple(slice(*s) for s in block_info[None]["array-location"])]),
                            chunks=da.core.normalize_chunks(CHUNK, pixels.shape), dtype=pixels.dtype, name="read")]
    while max(levels[-1].shape) > CHUNK:
        mean = da.coarsen(np.mean, levels[-1], {0: 2, 1: 2}, trim_excess=True)
        levels.append(mean.round().astype(pixels.dtype).rechunk(CHUNK))
    dask.compute(*write_multiscale(levels, zarr.open_group(output, mode="w"), axes="yx", compute=False))

if __name__ == "__main__":
    main(*sys.argv[1:])
