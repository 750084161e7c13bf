"""Checks Halorun's OME-Zarr with zarr-python, ome-zarr and TensorStore: zarrpeers.py HALORUN

It writes its files to the working folder.
"""
import subprocess
import sys
from typing import Any

import numpy as np
import tensorstore
import tifffile
import zarr
from numpy.testing import assert_allclose, assert_array_equal
from ome_zarr.io import parse_url
from ome_zarr.reader import Reader


def run(*args: str) -> None:
    subprocess.run([sys.argv[1], "run", "--quiet", "--overwrite", "--checkpoint", "off", *args], check=True)


def noise(shape: tuple[int, ...], dtype: str) -> np.ndarray:
    """Returns a picture whose top left is empty, so that chunks are left out."""
    picture = np.random.default_rng(1).uniform(1, 120, shape).astype(dtype)
    picture[..., :40, :70] = 0
    return picture


def check(name: str, want: np.ndarray, axes: str, scale: list[float], origin: list[float]) -> dict[str, Any]:
    """Compares all levels and their places, and returns OME's attributes."""
    group = zarr.open_group(name, mode="r")
    old = group.metadata.zarr_format == 2
    ome: Any = dict(group.attrs) if old else group.attrs["ome"]
    pyramid = ome["multiscales"][0]
    assert (pyramid if old else ome)["version"] == ("0.4" if old else "0.5")
    assert "".join(a["name"] for a in pyramid["axes"]) == axes, pyramid["axes"]
    location = parse_url(name)
    assert location is not None
    by_ome_zarr = next(iter(Reader(location)())).data
    assert len(by_ome_zarr) == len(pyramid["datasets"]) > 1
    for level, dataset in enumerate(pyramid["datasets"]):
        path, where = f"{name}/{dataset['path']}", f"{name}, level {level}"
        got = np.asarray(zarr.open_array(path, mode="r")[...])
        spec = {"driver": "zarr" if old else "zarr3", "kvstore": {"driver": "file", "path": path}}
        assert_array_equal(tensorstore.open(spec).result().read().result(), got, where, strict=True)
        assert_array_equal(np.asarray(by_ome_zarr[level]), got, where, strict=True)
        if level == 0:
            assert_array_equal(got, want, where, strict=True)
        assert got.shape == want.shape[:-2] + tuple(max(1, side >> level) for side in want.shape[-2:])

        run("--input-level", str(level), "--page", "all", name, "level.tif")
        with tifffile.TiffFile("level.tif") as file:
            own, order = file.asarray(), file.series[0].axes.lower().replace("s", "c")
        assert_array_equal(own.transpose([order.index(a) for a in axes]), got, where, strict=True)

        steps, first = (np.array(t[t["type"]]) for t in dataset["coordinateTransformations"])
        assert_allclose(steps * got.shape, np.array(scale) * want.shape, err_msg=where)
        assert_allclose(first - steps / 2, np.array(origin) - np.array(scale) / 2, atol=1e-9, err_msg=where)
    return ome


def pictures(version: list[str], compressions: list[str]) -> None:
    types = ["uint8", "uint16", "int16", "float32", "int8", "uint32", "int32", "uint64", "int64", "float64"]
    for i, dtype in enumerate(types):
        want = noise((1 + i % 4, 67 + i, 131 - i), dtype).squeeze()
        tifffile.imwrite("in.tif", want, photometric="minisblack", planarconfig="separate" if want.ndim > 2 else None)
        run(*version, "--block", "32", "--compression", compressions[i % len(compressions)], "in.tif", "one.zarr")
        check("one.zarr", want, "cyx"[-want.ndim:], [1.0] * want.ndim, [0.0] * want.ndim)


def stacks(version: list[str]) -> None:
    want, names = noise((2, 3, 4, 45, 99), "uint16"), ["DAPI", "GFP", "A & B"]
    tifffile.imwrite("in.ome.tif", want, photometric="minisblack", metadata={
        "axes": "TCZYX", "PhysicalSizeX": 0.25, "PhysicalSizeY": 0.5, "PhysicalSizeZ": 2, "TimeIncrement": 30,
        "Channel": {"Name": names}, "Plane": {"PositionX": [100.0] * 24, "PositionY": [-7.0] * 24},
    })
    tifffile.imwrite("imagej.tif", want.swapaxes(1, 2), imagej=True, resolution=(4, 2), metadata={
        "axes": "TZCYX", "unit": "um", "spacing": 2, "finterval": 30, "Labels": names * 8,
    })
    run("in.ome.tif", "first.zarr")
    for source, y, x in ("in.ome.tif", -7, 100), ("imagej.tif", 0, 0), ("first.zarr", -7, 100):
        run(*version, "--block", "32", source, "stack.zarr")
        ome = check("stack.zarr", want, "tczyx", [30, 1, 2, 0.5, 0.25], [0, 0, 0, y, x])
        assert [a.get("unit") for a in ome["multiscales"][0]["axes"]] == ["second", None] + 3 * ["micrometer"]
        assert [c["label"] for c in ome["omero"]["channels"]] == names, source
        assert all(60 < c["window"]["end"] <= 120 for c in ome["omero"]["channels"]), source


def blosc(version: list[str]) -> None:
    """Chunks have several blocks, of which the last is shorter. They are shuffled, plain or stored."""
    rng, shape = np.random.default_rng(1), (530, 600)
    light, ramp = rng.normal(900, 30, shape), np.indices(shape).sum(0)
    for want in light.astype("u2"), light.astype("f4"), light, ramp.astype("u8"), rng.integers(0, 1 << 16, shape, "u2"):
        tifffile.imwrite("in.tif", want)
        run(*version, "--block", "400", "--compression", "auto", "in.tif", "blosc.zarr")
        assert "Blosc" in str(zarr.open_array("blosc.zarr/0", mode="r").compressors)
        check("blosc.zarr", want, "yx", [1, 1], [0, 0])


if __name__ == "__main__":
    for flags, methods in ([], ["zstd", "gzip", "none"]), (["--format", "ome-zarr-0.4"], ["zlib", "zstd", "gzip", "none"]):
        pictures(flags, methods)
        pictures(flags, ["blosc"])
        blosc(flags)
        stacks(flags)
