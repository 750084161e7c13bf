"""The part of facts.py that needs xarray. It prints JSON.

Without arguments it writes Zarrs, and prints the fields of their Sources. Otherwise it prints the
facts of the given OME-Zarrs.
"""

import json
import sys
from collections.abc import Iterator
from typing import Any

import numpy as np
import xarray as xr

GRID = [400000, 10, 0, 5000000, 0, -10]
MAP = {"place": GRID, "crs": "EPSG:32633"}
STEPS = np.arange(32)


def plane(**attributes: Any) -> Any:
    return xr.DataArray(np.tile(STEPS.astype("u1"), (32, 1)), dims=("y", "x"), attrs=attributes)


def placed(array: Any, x: Any, y: Any, unit: str) -> Any:
    return array.assign_coords(x=("x", x, {"units": unit}), y=("y", y, {"units": unit}))


def cases() -> Iterator[tuple[str, Any, dict[str, Any], str]]:
    """Yields a name, an array, its facts, and those that need only be named."""
    on_map = placed(plane(crs=MAP["crs"]), 400.005 + STEPS / 100, 4999.995 - STEPS / 100, "km")
    packed = on_map.assign_attrs(scale_factor=0.5, add_offset=-3, units="K", long_name="heat", _FillValue=7)
    yield "packed", packed, MAP | {"scale": [[0.5, -3]], "unit": ["K"], "names": ["heat"], "nodata": 7}, ""
    for axis in ("band", "variable"):
        bands = xr.Dataset({"red": on_map, "nir": on_map}, attrs=on_map.attrs).to_dataarray(axis)
        yield axis, bands, MAP | {"names": ["red", "nir"]}, "names" if axis == "variable" else ""
    flags = plane(valid_range=[0, 1], flag_values=[0, 1], flag_meanings="water wood")
    yield "flags", flags, {"range": [0, 1], "classes": ["water", "wood"]}, ""
    nodes = {"spatial:transform": [10, 0, 400005, 0, -10, 4999995], "spatial:registration": "node"}
    yield "nodes", plane(**nodes, **{"proj:code": MAP["crs"]}), MAP, ""
    yield "box", plane(**{"spatial:bbox": [400000, 4999680, 400320, 5000000]}), {"place": GRID}, "place"
    yield "swath", plane().assign_coords(lon=plane() / 2, lat=plane().T / 2), {"place": GRID}, "place"
    cells = placed(plane(), 30 + STEPS / 2, 40 + STEPS / 4, "µm")
    yield "cells", cells, {"pixel": [0.5, 0.25], "origin": [30, 40]}, ""
    yield "film", cells.expand_dims(time=[0, 90], z=[0, 2, 4]), {"z": 2, "t": 90}, "z t"


def write() -> Iterator[Any]:
    for name, array, facts, unused in cases():
        for version, inner in [(2, ""), (3, "/v")]:
            array.to_dataset(name="v").to_zarr(f"{name}{version}.zarr", zarr_format=version)
            yield f"{name}{version}.zarr{inner}", facts, unused


def read(path: str) -> dict[str, Any]:
    array = xr.open_zarr(path, consolidated=False, mask_and_scale=False, chunks=None)["0"]
    get, bands = array.attrs.get, array.sizes.get("c", 1)

    def each(value: Any) -> list[Any]:
        return value if isinstance(value, list) else [value] * bands

    place = [get("transform", [0] * 6)[i] for i in (2, 0, 1, 5, 3, 4)]  # rioxarray's, for a turned map
    if "x" in array.coords:
        x, y = array.x.values, array.y.values
        place = [1.5 * x[0] - x[1] / 2, x[1] - x[0], 0, 1.5 * y[0] - y[1] / 2, 0, y[1] - y[0]]
    scales, offsets = get("scales", get("scale_factor", 1)), get("offsets", get("add_offset", 0))
    return {
        "place": place, "crs": get("crs"), "nodata": get("nodata"), "unit": each(get("units")),
        "scale": list(zip(each(scales), each(offsets))),
        "mask": int((array.isel(c=-1) == 0).sum()) if bands > 1 else 0,
        "t": float(array.t[1]) if "t" in array.coords and array.t.attrs.get("units") == "s" else None,
    }


json.dump({path: read(path) for path in sys.argv[1:]} or list(write()), sys.stdout)
