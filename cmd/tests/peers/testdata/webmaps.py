"""Checks each level of web maps against plain halving. Usage: webmaps.py HALORUN SEED"""

import math
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import numpy
from osgeo import gdal
from PIL import Image

PROGRAM, RANDOM = os.path.abspath(sys.argv[1]), numpy.random.default_rng(int(sys.argv[2]))
HALF_WORLD, LAST = math.pi * 6378137, 12
gdal.UseExceptions()


def halorun(line: str) -> subprocess.CompletedProcess[str]:
    words = [PROGRAM, "convert", "--overwrite", "--oversubscribe", "--python", sys.executable, "--format", "xyz", *line.split()]
    return subprocess.run(words, capture_output=True, text=True, check=False)


def tiles(line: str) -> dict[str, bytes]:
    done = halorun(line)
    assert done.returncode == 0 and not done.stderr, f"{line}: {done.stderr}"
    return {str(path.relative_to("out")): path.read_bytes() for path in Path("out").glob("*/*/*")}


def save(samples: Any, left: int, top: int, nodata: int | None, sparse: bool) -> None:
    pixel = 2 * HALF_WORLD / 256 / 2**LAST
    file = gdal.GetDriverByName("GTiff").Create("map.tif", *samples.shape[::-1], 1, options=["TILED=YES", f"SPARSE_OK={sparse}"])
    file.SetGeoTransform([left * pixel - HALF_WORLD, pixel, 0, HALF_WORLD - top * pixel, 0, -pixel])
    file.SetProjection("EPSG:3857")
    if nodata is not None:
        file.GetRasterBand(1).SetNoDataValue(nodata)
    file.GetRasterBand(1).WriteArray(samples)


def check_levels(level: Any, left: int, top: int, first: int, names: set[str]) -> None:
    """level has NaN where it is missing. Each level picks the first pixel of four."""
    for zoom in range(LAST, first - 1, -1):
        before = top % 256, left % 256
        level = numpy.pad(level, [(at, -(at + n) % 256) for at, n in zip(before, level.shape)], constant_values=numpy.nan)
        for row, column in numpy.ndindex(level.shape[0] // 256, level.shape[1] // 256):
            want, name = level[256 * row :, 256 * column :][:256, :256], f"{zoom}/{left // 256 + column}/{top // 256 + row}.png"
            if not numpy.isnan(want).all():
                names.remove(name)
                got = numpy.array(Image.open("out/" + name).convert("LA"))
                assert numpy.array_equal(numpy.where(got[..., 1] > 0, got[..., 0], numpy.nan), want, equal_nan=True), name
        level, left, top = level[::2, ::2], left // 256 * 128, top // 256 * 128
    assert not names, f"empty tiles: {names}"


def levels() -> None:
    for nodata, sparse in (None, False), (0, False), (0, True), (7, True):
        samples = RANDOM.integers(8, 256, RANDOM.integers(600, 2200, 2)).astype("u1")
        left, top = (int(n) for n in RANDOM.integers(1, 900000, 2))
        if nodata is not None:
            samples[: samples.shape[0] // 2] = samples[:, 300:-200] = nodata
        save(samples, left, top, nodata, sparse)
        first = int(RANDOM.integers(LAST - 2))
        line = f"--zoom {first}-{LAST} map.tif out/"
        assert tiles(f"-n 1 {line}") == tiles(f"-n 3 --tile-rows 64 {line}"), line
        names = set(tiles(f"-n 2 --pyramid-filter nearest {line}"))
        check_levels(numpy.where(samples == nodata, numpy.nan, samples), left, top, first, names)


def edges_and_refusals() -> None:
    save(numpy.full((100, 100), 50, "u1"), 1024, 1024, None, False)
    assert len(tiles("--zoom 12 map.tif out/")["12/4/4.png"]) < 10000, "the tile is not compressed"
    assert list(tiles("--zoom 12 --compression jpeg --background white map.tif out/")) == ["12/4/4.jpg"]
    assert numpy.array(Image.open("out/12/4/4.jpg"))[[10, 200], 10].tolist() == [50, 255]
    Image.new("L", (9, 9)).save("plain.png")
    for line, remedy in {
        "map.tif out/ resize:50%": "--zoom",
        "map.tif out/ flip": "--zoom",
        "map.tif out/ calc:expr=b1/2": "--scale",
        "--zoom 28 map.tif out/": "tiles",
        "--zoom 9-3 map.tif out/": "10-18",
        "plain.png out/": "--format dzi",
    }.items():
        done = halorun(line)
        assert done.returncode != 0 and remedy in done.stderr and done.stderr.count("\n") == 1, f"{line}: {done.stderr}"


def reprojected() -> None:
    def flat_map(crs: str, transform: list[float], width: int, height: int) -> None:
        file = gdal.GetDriverByName("GTiff").Create("map.tif", width, height, 1)
        file.SetGeoTransform(transform)
        file.SetProjection(crs)
        file.GetRasterBand(1).Fill(50)

    flat_map("EPSG:32760", [700000, 2400, 0, 8200000, 0, -2400], 100, 60)  # Fiji, across 180°
    usual = tiles("map.tif out/")
    assert {name.rsplit("/", 1)[0] for name in usual if name >= "6"} == {"6/0", "6/63"}, list(usual)
    assert tiles("--nodata none map.tif out/") == usual
    flat_map("EPSG:4326", [0, 0.5, 0, 90, 0, -0.5], 720, 360)
    for name in tiles("map.tif out/"):
        assert numpy.array(Image.open("out/" + name).convert("LA"))[..., 1].all(), f"{name} has a seam"


def cover_beside_pages() -> None:
    Path("scans/a").mkdir(parents=True)
    for name in "scans/a.png", "scans/a/page.png":
        Image.new("L", (9, 9)).save(name)
    subprocess.run([PROGRAM, "convert", "--quiet", "--format", "iiif", "scans/", "site/"], check=True)
    assert sorted(map(str, Path("site").rglob("info.json"))) == ["site/a.png/info.json", "site/a/page/info.json"]


with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    levels()
    edges_and_refusals()
    reprojected()
    cover_beside_pages()
