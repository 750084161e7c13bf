"""Reads scenes through bioio's plugins for CZI, ND2 and LIF. A plugin for .npz files stands for all others."""

import itertools
import json
import os
import pathlib
import subprocess
import sys

sys.dont_write_bytecode = True

import microscopes
import numpy

PLUGIN = """
import datetime, bioio_base, dask.array, numpy, xarray
from bioio_base.reader import Reader as Base
from bioio_base.reader_metadata import ReaderMetadata as BaseMetadata

class Reader(Base):
    physical_pixel_sizes = bioio_base.types.PhysicalPixelSizes(2.0, 0.5, 0.25)
    time_interval = datetime.timedelta(seconds=1.5)

    def __init__(self, image, fs_kwargs={}, **more):
        self._fs, self._path = bioio_base.io.pathlike_to_fs(image, enforce_exists=True)
        self.file = numpy.load(self._path)

    @staticmethod
    def _is_supported_image(fs, path, **more):
        return True

    @property
    def scenes(self):
        return tuple(self.file)

    def _read_delayed(self):
        dims = list(self.current_scene)
        names = {"C": ["DAPI", "GFP"]} if "C" in dims else {}
        return xarray.DataArray(dask.array.from_array(self.file[self.current_scene], 4), dims=dims, coords=names)

    _read_immediate = _read_delayed

class ReaderMetadata(BaseMetadata):
    get_supported_extensions = staticmethod(lambda: [".npz"])
    get_reader = staticmethod(lambda: Reader)
"""


def halorun(*args, fails=False):
    done = subprocess.run([sys.argv[1], *args], capture_output=True, text=True, check=False)
    assert bool(done.returncode) == fails, done.stderr
    return done.stderr if fails else done.stdout


os.mkdir("bioio_npz-1.dist-info")
pathlib.Path("bioio_npz-1.dist-info/METADATA").write_text("Metadata-Version: 2.1\nName: bioio-npz\nVersion: 1\nRequires-Dist: bioio-base>=1.0.0\n")
pathlib.Path("bioio_npz-1.dist-info/entry_points.txt").write_text("[bioio.readers]\nbioio-npz = bioio_npz\n")
pathlib.Path("bioio_npz.py").write_text(PLUGIN)
os.environ["PYTHONPATH"] = os.getcwd()
convert = ["convert", "--threads", "1", "--python", sys.executable, "--reader", "bioio"]

# The name of a scene has its dimensions.
rng = numpy.random.default_rng(89)
shapes = {"TCZYX": (3, 2, 5, 9, 7), "YXS": (6, 5, 3), "HTYX": (2, 3, 4, 6)}
scenes = {dims: rng.integers(0, 256, shape, "u1" if "S" in dims else "u2") for dims, shape in shapes.items()}
numpy.savez("scenes.npz", **scenes)

# Tiles overlap, come in no order, and leave a corner empty. The mosaic is wider than a cell.
corners = [(30, 590), (0, 0), (1, 580)]
tiles = rng.integers(1, 999, (3, 2, 40, 600), "u2")
mosaic = numpy.zeros((70, 1190, 2), "u2")
for (top, left), tile in zip(corners, tiles):
    mosaic[top : top + 40, left : left + 600] = tile.transpose(1, 2, 0)
bgr, stacks = rng.integers(0, 256, (6, 8, 3), "u1"), rng.integers(0, 999, (2, 3, 6, 8, 2), "u2")

os.mkdir("in")
scans = [(tiles, "MCYX", microscopes.tile_scan(corners, *flags)) for flags in itertools.product((0, 1), repeat=3)]
microscopes.write_lif("in/leica.lif", [*scans, (bgr, "YXS", ""), (stacks.transpose(0, 2, 4, 1, 3), "LYCZX", "")])
microscopes.write_nd2("in/nikon.nd2", stacks)
microscopes.write_nd2("in/nikonrgb.nd2", numpy.stack([bgr, bgr])[:, None])
microscopes.write_czi("in/zeiss.czi", [tiles[..., None], 2 * tiles[..., None]], corners)
microscopes.write_czi("in/zeissrgb.czi", [bgr[None, None]] * 2, corners)
halorun(*convert, "-n", "2", "--format", "ome-zarr", "in/*", "out/")

for name, series, want, position in [
    *(("leica", n, mosaic, [200, 100]) for n in range(8)),
    ("leica", 8, bgr[..., ::-1], None),
    ("leica", 9, stacks, None),
    *(("nikon", n, stacks[n], [200, 100 + n]) for n in range(2)),
    ("nikonrgb", 1, bgr[..., ::-1], None),
    *(("zeiss", n, (n + 1) * mosaic, [192.5, -47.5]) for n in range(2)),
    ("zeissrgb", 1, bgr[..., ::-1], None),
]:
    [folder] = pathlib.Path("out").glob(f"{name}.*")
    halorun("convert", "-n", "1", "--overwrite", "--series", str(series), folder, "one.npy")
    numpy.testing.assert_array_equal(numpy.load("one.npy"), want, f"{name} {series}")
    if position:
        ome = json.loads((folder / str(series) / "zarr.json").read_text())["attributes"]["ome"]
        assert [channel["color"] for channel in ome["omero"]["channels"]] == ["0000FF", "00FF00"], ome
        numpy.testing.assert_allclose(ome["multiscales"][0]["datasets"][0]["coordinateTransformations"][1]["translation"][-2:], position)

halorun(*convert, "-n", "1", "--series", "1", "in/nikon.nd2", "nikon.ome.tif")
for attribute in (b'Color="65535"', b'Color="16711935"', b'PositionX="101"', b'PositionY="200"'):
    assert attribute in pathlib.Path("nikon.ome.tif").read_bytes(), attribute

halorun(*convert, "-n", "1", "--format", "ome-zarr", "scenes.npz", "all/")
for n, (axes, want) in enumerate([("tczyx", scenes["TCZYX"]), ("yxc", scenes["YXS"]), ("tyx", scenes["HTYX"].reshape(6, 4, 6))]):
    halorun("convert", "--overwrite", "--series", str(n), "all/", "one.npy")
    got = numpy.load("one.npy")
    numpy.testing.assert_array_equal(numpy.moveaxis(got, -1, 1) if axes == "tczyx" else got, want)
[info] = json.loads(halorun("info", "--json", "all/"))
assert "series 0 of 3" in info["kind"], info
assert (info["channels"], info["pixel_size"]["x"], info["z_step"]["size"]) == (["DAPI", "GFP"], 0.25, 2), info

assert "--series" in halorun(*convert, "scenes.npz", "one.png", fails=True)
pathlib.Path("cut.lif").write_bytes(pathlib.Path("in/leica.lif").read_bytes()[:-9])
assert "incomplete" in halorun(*convert, "-n", "1", "--series", "9", "cut.lif", "cut.ome.tif", fails=True).splitlines()[-1]
pathlib.Path("cells.czi").write_bytes(b"ZISRAWFILE" + bytes(99))
assert "bioio-czi" in halorun(*convert, "cells.czi", "cells.ome.tif", fails=True)
