"""Usage: stacks_dask.py TASK ARGUMENT...

The inputs and the peer of bench/scripts/stacks. Each task imports what it needs, since the peer's time includes its start.
"""
import sys

import numpy as np
import zarr

RADIUS = 2

def create(path: str, shape: tuple[int, ...], chunks: tuple[int, ...]) -> zarr.Array:
    return zarr.create_array(path, shape=shape, chunks=chunks, dtype=np.uint16, dimension_names="zyx"[-len(shape):],
                             compressors=zarr.codecs.ZstdCodec(level=3), overwrite=True)

def noise(*shape: int) -> np.ndarray:
    return (np.random.default_rng(1).poisson(30, shape) + 100).astype(np.uint16)

def array(path: str, shape: str, chunks: str) -> None:
    """Writes a Zarr of a camera's noise, which repeats only beyond the size of any chunk. Sizes are like 64x128x128."""
    size, chunk = (tuple(map(int, text.split("x"))) for text in (shape, chunks))
    part = noise(*map(min, size, (64, 1024, 1024)[-len(size):]))
    create(path, size, chunk)[:] = np.pad(part, [(0, n - has) for n, has in zip(size, part.shape)], "wrap")

def ome_tiff(path: str, positions: str, planes: str) -> None:
    """Writes planes of 32 x 32 pixels with a Plane element for each, as microscopes do."""
    import tifffile
    pixels = noise(int(planes), 32, 32)
    with tifffile.TiffWriter(path, ome=True) as file:
        for _ in range(int(positions)):
            file.write(pixels, photometric="minisblack", metadata={"axes": "ZYX", "Plane": {"PositionZ": list(range(len(pixels)))}})

def blur(source: str, output: str, threads: str) -> None:
    """Blurs each plane with map_overlap, and writes the chunks of the input."""
    import dask.array as da
    from scipy.ndimage import gaussian_filter
    stored = da.from_zarr(source)
    # Only chunks that have neighbours in their plane get a halo.
    depth = {axis: RADIUS for axis in (1, 2) if stored.numblocks[axis] > 1}
    result = stored.map_overlap(gaussian_filter, depth=depth, boundary="none", dtype=stored.dtype, sigma=1, radius=RADIUS, axes=(1, 2), mode="mirror")
    da.store(result, create(output, stored.shape, stored.chunksize), lock=False, scheduler="threads", num_workers=int(threads))

def compare(of_halorun: str, of_dask: str) -> None:
    """Checks the last plane. SciPy rounds down after each of its two passes."""
    own, theirs = (zarr.open_array(path, mode="r")[-1].astype(int) for path in (f"{of_halorun}/0", of_dask))
    if np.abs(own - theirs).max() > 2:
        sys.exit(f"{of_halorun} differs from dask's result")

if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
