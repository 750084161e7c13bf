"""Makes random VRTs with resampling, and what GDAL reads from them. It is used like mosaics.py."""

import math
import random
import re
from pathlib import Path

from mosaics import TYPES, main, record, source
from osgeo import gdal

STEPS = [0.25, 1 / 3, 0.5, 0.77, 1, 1.3, 2, 3, 4.7]


def overhangs(xml: str) -> bool:
    """Reports whether a last column or row reaches far beyond its source. GDAL then averages undefined memory."""
    for rects in re.findall(r"<SrcRect.*\n.*", xml):
        n = [float(v) for v in re.findall(r'"(.*?)"', rects)]
        for axis in (0, 1):
            end = n[4 + axis] + n[6 + axis]
            if (math.ceil(end - 1e-3) - end) * n[2 + axis] / n[6 + axis] > 0.8:
                return True
    return False


def resampled(r: random.Random, folder: Path, shrink: int = 1) -> None:
    """Writes a VRT and its sources. All lengths are divided by shrink."""
    kind, bands, how = r.choice(TYPES), r.choice([1, 1, 3]), r.choice(["bilinear", "cubic", "average"])
    holes = r.choice(["", "", "nodata", "nodata", "mask", "alpha" if kind == "uint8" else "nodata"])
    if holes == "nodata" and "float" in kind and how == "average":  # with other weights, GDAL 3.6 spreads NaN
        holes = r.choice(["nan", "nodata"])
    tool, grid = r.choice(["mosaic", "mosaic", "separate", "translate", "averaged"]), r.choice(["fine", "fine", "same", "coarse"])
    if tool == "separate":
        bands, holes = 1, holes.replace("alpha", "")
    count = 1 if tool in ("translate", "averaged") else r.randint(1, 4)
    kinds = [r.choice(TYPES) if tool == "separate" and holes != "nan" else kind for _ in range(count)]
    names = [source(r, folder / str(i), k, bands, holes, grid, shrink) for i, k in enumerate(kinds)]
    for path in names if grid == "coarse" else []:
        if holes == "mask" and not Path(path + ".msk").exists():
            gdal.SetConfigOption("GDAL_TIFF_INTERNAL_MASK", "YES")
            gdal.Open(path, gdal.GA_Update).BuildOverviews("AVERAGE", [2, 4])
        elif holes == "nodata" and path.endswith(".png"):  # Halorun reads it at full size
            Path(path + ".ovr").unlink(missing_ok=True)
    # Only coarse grids use overviews, at steps for which all versions of GDAL choose the same ones.
    across, down = r.choice([(2.5, 3), (5, 4.5)]) if grid == "coarse" else (r.choice(STEPS), r.choice(STEPS))
    name, options = folder / "m.vrt", ["-r", how]
    if tool in ("translate", "averaged"):
        first = gdal.Open(names[0])
        x, y = (r.choice([0, r.randrange(n // 3 + 1)]) for n in (first.RasterXSize, first.RasterYSize))
        width, height = first.RasterXSize - x, first.RasterYSize - y
        options += ["-srcwin", x, y, width, height, "-outsize", max(1, int(width / across)), max(1, int(height / down))]
        if grid != "coarse" and not holes and r.random() < 0.3:
            names[0] = str(folder / "inner.vrt")
            gdal.Translate(names[0], first).FlushCache()
        gdal.Translate(str(name), names[0], options=[str(o) for o in options]).FlushCache()
        if tool == "averaged":
            name.write_text(name.read_text().replace("SimpleSource", "AveragedSource").replace(f' resampling="{how}"', ""))
    else:
        if tool == "separate":
            options += ["-separate"]
        elif holes in ("", "mask") and kind == "uint8" and r.random() < 0.4:
            options += ["-addalpha"]
        if holes in ("", "nodata") and "-addalpha" not in options:
            options += r.choice([[], [], [], ["-srcnodata", "0"], ["-vrtnodata", "7"]])
        options += r.choice([["-tr", across, down]] * 2 + [["-resolution", "highest"], ["-resolution", "average"]] * (grid == "fine"))
        if tool == "mosaic" and r.random() < 0.3:
            options += ["-te", *(round(r.uniform(*span) / shrink, 2) for span in [(0, 150), (-50, 99), (160, 400), (110, 300)])]
        gdal.BuildVRT(str(name), names, options=[str(o) for o in options]).FlushCache()
        if "<VRTRasterBand" not in name.read_text():  # no source lies within -te
            gdal.BuildVRT(str(name), names).FlushCache()
        if how == "average" and overhangs(name.read_text()):
            name.write_text(name.read_text().replace("SimpleSource", "ComplexSource"))
    record(folder)


if __name__ == "__main__":
    main(resampled)
