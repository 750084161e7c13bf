"""Usage: inputs_dask.py TASK ARGUMENT...

The peer of bench/scripts/inputs.
"""
import sys
import warnings
from pathlib import Path

import dask.array as da
import numpy as np
import tifffile
import zarr


def median(folder: str, output: str, threads: str) -> None:
    """Writes the median of the valid samples of all TIFFs, in the chunks of the first."""
    warnings.simplefilter("ignore", RuntimeWarning)  # about pixels without a valid date
    dates = da.stack([da.from_zarr(zarr.open(tifffile.imread(path, aszarr=True, level=0), mode="r")) for path in sorted(Path(folder).glob("*.tif"))])
    valid = da.where(dates == 0, np.float32("nan"), dates.astype(np.float32)).rechunk({0: -1})
    result = da.nan_to_num(da.nanmedian(valid, axis=0)).round().astype(dates.dtype)
    stored = zarr.create_array(output, shape=result.shape, chunks=result.chunksize, dtype=result.dtype, overwrite=True)
    da.store(result, stored, lock=False, scheduler="threads", num_workers=int(threads))

def compare(of_halorun: str, of_dask: str) -> None:
    if np.abs(np.load(of_halorun).astype(float) - zarr.open_array(of_dask, mode="r")[:]).max() > 1:
        sys.exit("the median differs from dask's")

if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
