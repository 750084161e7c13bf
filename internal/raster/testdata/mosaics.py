"""Makes random mosaics with gdalbuildvrt, and what GDAL reads from them.

mosaics.py FOLDER SEED COUNT writes FOLDER/N/m.vrt, its samples as want.raw and its mask as mask.raw.
"""

import random
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
from osgeo import gdal, gdal_array

gdal.UseExceptions()
gdal.PushErrorHandler("CPLQuietErrorHandler")

TYPES = ["uint8"] * 4 + ["uint16", "uint16", "int16", "float32", "float32", "int32", "float64"]


def source(r: random.Random, path: Path, kind: str, bands: int, holes: str, grid: str, shrink: int) -> str:
    """Writes a random picture, and returns its name."""
    fine, least = grid == "fine", 60 if grid == "coarse" else 1
    width, height = r.randint(least, 300) // shrink or 1, r.randint(least, 150) // shrink or 1
    noise = np.random.default_rng(r.getrandbits(32))
    alpha = holes == "alpha"
    data = noise.integers(0, 5, (bands + alpha, height, width)) * (60 if kind == "uint8" else 7001)
    data = data.astype(kind)
    if holes == "nan":
        data[data == 0] = np.nan
    made: Any = gdal_array.OpenArray(data)
    made = gdal.GetDriverByName("MEM").CreateCopy("", made)
    size = r.choice([1, 1, 2, 0.7, 1.5]) if fine else 1
    x, y = (round(r.uniform(0, 300) / shrink, r.choice([0, 1, 5]) if fine else 0) for _ in range(2))
    made.SetGeoTransform([x, size, 0, y, 0, -size])
    if alpha:
        made.GetRasterBand(bands + 1).SetColorInterpretation(gdal.GCI_AlphaBand)
    for band in range(bands if holes in ("nodata", "nan") else 0):
        made.GetRasterBand(band + 1).SetNoDataValue(0 if holes == "nodata" else float("nan"))
    if holes == "mask":
        made.CreateMaskBand(gdal.GMF_PER_DATASET)
        made.GetRasterBand(1).GetMaskBand().WriteArray(noise.integers(0, 2, (height, width)) * 255)
    gdal.SetConfigOption("GDAL_TIFF_INTERNAL_MASK", r.choice(["YES", "NO"]))
    drivers = ["GTiff"] * 4
    if kind in ("uint8", "uint16") and holes != "mask" and bands in (1, 3):
        drivers += ["PNG"] + ["JPEG"] * (kind == "uint8" and not holes)
    driver, options = r.choice(drivers), []
    if driver == "GTiff":
        options = [
            "COMPRESS=" + r.choice(["NONE", "DEFLATE", "LZW"]),
            "INTERLEAVE=" + r.choice(["PIXEL", "PIXEL", "BAND"]),
            *r.choice([[], ["TILED=YES", "BLOCKXSIZE=64", "BLOCKYSIZE=48"]]),
            *["ALPHA=YES"] * alpha,
            *["PHOTOMETRIC=RGB"] * (bands == 3),
        ]
    name = str(path.with_suffix({"GTiff": ".tif", "PNG": ".png", "JPEG": ".jpg"}[driver]))
    gdal.GetDriverByName(driver).CreateCopy(name, made, options=options)
    if holes != "mask" and grid == "coarse" and r.random() < 0.7:
        inside = driver == "GTiff" and r.random() < 0.7
        gdal.Open(name, gdal.GA_Update if inside else gdal.GA_ReadOnly).BuildOverviews("AVERAGE", [2, 4])
    return name


def mosaic(r: random.Random, folder: Path, shrink: int = 1) -> None:
    """Writes a mosaic and its sources. All lengths are divided by shrink."""
    kind, bands = r.choice(TYPES), r.choice([1, 1, 3, 3, 5])
    # Only coarse grids use overviews, at steps for which all versions of GDAL choose the same ones.
    grid = r.choice(["same", "same", "fine", "fine", "fine", "coarse"])
    fine = grid == "fine"
    holes = r.choice(["", "", "nodata", "mask", "nan" if "float" in kind else "nodata", "alpha"])
    if holes == "alpha" and (kind != "uint8" or bands == 5):
        holes = ""
    options, separate = [], holes != "alpha" and r.random() < 0.2
    if separate:
        options, bands = ["-separate"], 1
    elif holes in ("", "mask") and kind == "uint8" and r.random() < 0.4:
        options = ["-addalpha"]
    elif holes != "alpha" and bands > 1 and r.random() < 0.2:
        options = ["-b", "3", "-b", "1"]
    kinds = [r.choice(TYPES) if separate and holes != "nan" else kind for _ in range(r.randint(1, 6))]
    names = [source(r, folder / str(i), k, bands, holes, grid, shrink) for i, k in enumerate(kinds)]
    if holes in ("", "nodata") and "-addalpha" not in options:
        options += r.choice([[], [], ["-srcnodata", "0"], ["-vrtnodata", "7"], ["-vrtnodata", "9", "-hidenodata"]])
    if fine:
        options += r.choice([[], ["-resolution", "highest"], ["-resolution", "lowest"], ["-tr", "2.5", "3"], ["-tr", "1", "1"]])
    if grid == "coarse":
        options += ["-tr", *r.choice([["2.5", "3"], ["5", "4.5"]])]
    elif not separate and r.random() < 0.4:
        options += ["-te", *(str(round(r.uniform(*span) / shrink, fine * 2)) for span in [(0, 150), (-50, 99), (160, 400), (110, 300)])]
    if len(names) > 2 and not separate and not fine and not options and holes != "mask":
        gdal.BuildVRT(str(folder / "inner.vrt"), names[:2]).FlushCache()
        names[:2] = [str(folder / "inner.vrt")]
    gdal.BuildVRT(str(folder / "m.vrt"), names, options=options).FlushCache()
    if "<VRTRasterBand" not in (folder / "m.vrt").read_text():  # no source lies within -te
        gdal.BuildVRT(str(folder / "m.vrt"), names).FlushCache()
    record(folder)


def record(folder: Path) -> None:
    """Writes what GDAL reads from a folder's VRT."""
    read = gdal.Open(str(folder / "m.vrt"))
    planes = [read.GetRasterBand(b + 1).ReadAsArray() for b in range(read.RasterCount)]
    np.stack(planes, axis=-1).tofile(folder / "want.raw")
    if read.GetRasterBand(1).GetMaskFlags() == gdal.GMF_PER_DATASET:
        read.GetRasterBand(1).GetMaskBand().ReadAsArray().tofile(folder / "mask.raw")


def main(make: Callable[[random.Random, Path], None]) -> None:
    """Writes all mosaics."""
    for i in range(int(sys.argv[3])):
        folder = Path(sys.argv[1], str(i))
        folder.mkdir()
        make(random.Random(f"{sys.argv[2]} {i}"), folder)


if __name__ == "__main__":
    main(mosaic)
