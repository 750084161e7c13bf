"""Makes random maps, and what gdalwarp makes of them on random grids.

warps.py FOLDER SEED COUNT writes FOLDER/N.tif, the grid and the filter as N.json, and the
result as N.raw: interleaved float64, which is NaN where samples are missing.
"""

import json
import random
import sys
from pathlib import Path
from typing import Any

import numpy as np
from osgeo import gdal, gdal_array

gdal.UseExceptions()
gdal.PushErrorHandler("CPLQuietErrorHandler")
gdal.SetConfigOption("GDAL_TIFF_INTERNAL_MASK", "YES")

FILTERS = {"nearest": "near", "linear": "bilinear", "area": "average"}
# The corner and the pixel of a map.
PLACES = [(0, 0, 1), (399960, 5300040, 10), (699960, 9900000, 10), (512345.1, 4123456.7, 0.3)]
PLACES += [(-71 - 0.5 / 3600, 43 + 0.5 / 3600, 1 / 3600)]


def transform(r: random.Random, box: list[float], size: list[int], turn: float) -> list[float]:
    """Returns the geotransform for left, top and the sides of a pixel, perhaps mirrored."""
    x, y, dx, dy = box[0], box[1], box[2], -box[3]
    if r.random() < 0.1:
        x, dx = x + size[0] * dx, -dx
    if r.random() < 0.2:
        y, dy = y + size[1] * dy, -dy
    cos, sin = float(np.cos(turn)), float(np.sin(turn))
    return [x, dx * cos, -dy * sin, y, dx * sin, dy * cos]


def source(r: random.Random, path: str, size: list[int], place: list[float], picks: bool) -> Any:
    """Writes a random map, and returns it."""
    kind = r.choice(["uint8", "uint8", "uint16", "int16", "float32", "int32", "float64"])
    holes = r.choice(["", "", "nodata"] + ["mask"] * picks)
    bands = 1 if holes == "nodata" else r.choice([1, 1, 2, 3])
    noise = np.random.default_rng(r.getrandbits(32))
    data = noise.integers(1, 250, (bands, size[1], size[0])).astype(kind)
    gaps = noise.random(data.shape[1:]) < 0.1
    if holes == "nodata":
        data[:, gaps] = 0
    made: Any = gdal.GetDriverByName("MEM").CreateCopy("", gdal_array.OpenArray(data))
    made.SetGeoTransform(place)
    if holes == "nodata":
        made.GetRasterBand(1).SetNoDataValue(0)
    if holes == "mask":
        made.CreateMaskBand(gdal.GMF_PER_DATASET)
        made.GetRasterBand(1).GetMaskBand().WriteArray(~gaps * 255)
    options = ["COMPRESS=" + r.choice(["NONE", "DEFLATE", "DEFLATE"])]
    options += r.choice([[], ["TILED=YES", "BLOCKXSIZE=64", "BLOCKYSIZE=32"], ["TILED=YES"]])
    made = gdal.GetDriverByName("GTiff").CreateCopy(path, made, options=options)
    return made


def beside(place: list[float], size: int, onto: list[float], count: int) -> Any:
    """Returns which pixels lie beside the map, for a start and a step of each along one axis."""
    edges = (onto[0] + np.arange(count + 1) * onto[1] - place[0]) / place[1]
    return (np.maximum(edges[1:], edges[:-1]) < 1e-8) | (np.minimum(edges[1:], edges[:-1]) > size)


def case(r: random.Random, stem: Path) -> None:
    """Writes the three files of a case."""
    name = r.choice(["nearest"] * 4 + ["linear", "area"])
    x, y, pixel = r.choice(PLACES)
    turn = r.choice([0] * 9 + [r.uniform(0, 6)]) if name == "nearest" else 0
    step = r.choice([1, 1, 0.5, 2, 1 / 3, 3, 1.5, 4, 6, r.uniform(0.1, 5)])
    steps = [step, r.choice([step] * 5 + [r.uniform(0.3, 3)])]
    if name == "linear":  # GDAL does not widen the filter for a scale of 0.95 or more
        steps = [1.06 if 1 < s < 1.06 else s for s in steps]
    size = [r.randint(17, 600), r.randint(17, 300)]
    least = 1 if name == "nearest" else 16  # GDAL takes wider pixels for those at the date line
    grid = [max(least, min(300, int(n / s * r.uniform(0.3, 1.3)))) for n, s in zip(size, steps)]
    uneven = [r.randint(-20, 20) + r.uniform(0.1, 0.9) for _ in range(2)]
    shifts = [r.choice([0, r.randint(-40, 40) / 2, other]) for other in uneven]
    if turn or name != "nearest" and pixel < 1:  # only rounding decides such ties
        shifts = uneven
    place = transform(r, [x, y, pixel, pixel], size, turn)
    made = source(r, f"{stem}.tif", size, place, name == "nearest")
    # GDAL 3.6 ignores the second step, and a level that is only slightly too coarse.
    agreed = steps[0] == steps[1] and not 1.6 < step < 2 and not 3.2 < step < 4
    if r.random() < 0.5 and agreed and not (pixel < 1 and step in (2, 4)) and name != "linear":
        made.BuildOverviews("AVERAGE", [2, 4, 8])
    made.FlushCache()
    box = [x + shifts[0] * pixel, y - shifts[1] * pixel, pixel * steps[0], pixel * steps[1]]
    onto = transform(r, box, grid, turn)
    result = gdal.GetDriverByName("MEM").Create("", *grid, made.RasterCount, gdal.GDT_Float64)
    result.SetGeoTransform(onto)
    for band in range(made.RasterCount):
        result.GetRasterBand(band + 1).Fill(float("nan"))
    options = ["SRC_FILL_RATIO_HEURISTICS=NO"]  # GDAL would cut the grid, and round ties by part
    if name != "nearest":  # GDAL would estimate these, and errs where the grid exceeds the map
        # With a small scale, GDAL 3.6 averages a narrow map as if it wrapped at the date line.
        # Twice the scale prevents that, and still covers the pixels at the edge.
        across = (2 if name == "area" else 1) / steps[0]
        options += [f"XSCALE={across}", f"YSCALE={1 / steps[1]}"]
    gdal.Warp(result, made, resampleAlg=FILTERS[name], dstNodata="nan", warpOptions=options)
    samples = np.moveaxis(result.ReadAsArray().reshape(-1, *grid[::-1]), 0, 2)
    if name == "area":  # GDAL adds up to a pixel before the first row and column
        samples[:, beside(place[:2], size[0], onto[:2], grid[0])] = np.nan
        samples[beside(place[3::2], size[1], onto[3::2], grid[1])] = np.nan
    samples.tofile(f"{stem}.raw")
    described = {"Width": grid[0], "Height": grid[1], "Transform": onto, "Filter": name}
    Path(f"{stem}.json").write_text(json.dumps(described))


for n in range(int(sys.argv[3])):
    case(random.Random(f"{sys.argv[2]} {n}"), Path(sys.argv[1], str(n)))
