"""Records what GDAL reads from small VRTs, for tests that run without it.

    /usr/bin/python3 -B make_mosaics.py mosaics.tar.gz

Each NAME.vrt that has a NAME.raw is a case. If it has a mask, that is NAME.mask.
"""

import gzip
import io
import itertools
import random
import re
import shutil
import sys
import tarfile
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
from mosaics import mosaic
from osgeo import gdal, gdal_array
from resampled import resampled

WIDTH, HEIGHT = 16, 8
MASKED = "<UseMaskBand>true</UseMaskBand>"
# What a source takes from its file.
PICKS = {
    "plain": "<SourceBand>1</SourceBand>",
    "masked": "<SourceBand>1</SourceBand>" + MASKED,
    "keyed": "<SourceBand>1</SourceBand><NODATA>3</NODATA>" + MASKED,
    "mask": "<SourceBand>mask,1</SourceBand>",
    "maskedmask": "<SourceBand>mask,1</SourceBand>" + MASKED,
    "last": "<SourceBand>{bands}</SourceBand>" + MASKED,
    "lastmask": "<SourceBand>mask,{bands}</SourceBand>",
}
RARE_PICKS = ("keyed", "maskedmask", "lastmask")
# The element of a source, its resampling, and the size at which it shows its file.
SCALINGS = {
    "same": ("ComplexSource", "nearest", WIDTH, HEIGHT),
    "nearest": ("ComplexSource", "nearest", 6, 3),
    "bilinear": ("ComplexSource", "bilinear", 6, 3),
    "cubic": ("ComplexSource", "cubic", 19, 9),
    "average": ("ComplexSource", "average", 4, 2),
    "averaged": ("AveragedSource", "average", 4, 2),
    "slightly": ("ComplexSource", "nearest", 14, 7),
}
# Parts of a file that begin between its pixels, or beside it.
OFFSETS = {"right": (0.5, 0), "down": (0, 0.5), "beside": (WIDTH, 0), "below": (0, HEIGHT)}

# The cases in which Halorun differs from GDAL 3.6.
DIFFERENT = re.compile(
    r".*(nodata|vrt)/keyed-.*"  # GDAL prefers NODATA to the file's own value
    r"|.*(nodata|vrt)/.*mask-averaged"  # it averages the mask of a nodata value
    r"|png.*/.*mask-(bilinear|cubic|average)"  # but it does not weigh that of a PNG
    r"|.*mask.*/.*mask-cubic"  # it gives 1 for 255
    r"|(png-nodata|float32-alpha)/(last|masked)-cubic"  # it hides other pixels
    r"|resampled(3|23)"  # it weighs the pixels of a tiny overview otherwise
)
# Halorun ignores levels that lack a mask which it needs, so these get the samples of the file without levels.
AT_FULL_SIZE = re.compile(r"mask-levels-bare/(.*-(bilinear|average)|(last|masked)-nearest)")


def noise(kind: str, bands: int, values: list[int], size: tuple[int, int] = (HEIGHT, WIDTH)) -> Any:
    """Returns a picture in memory."""
    data = np.random.default_rng(1).choice(values, (bands, *size)).astype(kind)
    return gdal.GetDriverByName("MEM").CreateCopy("", gdal_array.OpenArray(data))


def write_file(folder: Path, traits: str) -> Path:
    """Writes a picture with the traits that a name lists."""
    has = set(traits.split("-"))
    kind = next((k for k in ("uint16", "float32") if k in has), "uint8")
    bands = 4 if has & {"rgba", "cmyk"} else 3 if "rgb" in has else 2 if "alpha" in has else 1
    values = [0, 1] if "1bit" in has else [0, 3, 15] if "4bit" in has else [0, 3, 100, 255, 255]
    made = noise(kind, bands, [v * 257 for v in values] if kind == "uint16" else values)
    options = [f"NBITS={n}" for n in (1, 4) if f"{n}bit" in has] + ["PHOTOMETRIC=CMYK"] * ("cmyk" in has)
    if has & {"alpha", "rgba"}:
        made.GetRasterBand(bands).SetColorInterpretation(gdal.GCI_AlphaBand)
        options += ["ALPHA=YES"] + ["PHOTOMETRIC=RGB"] * ("rgba" in has)
    if "palette" in has:
        colours = gdal.ColorTable()
        colours.CreateColorRamp(0, (255, 0, 0), 255, (0, 0, 255))
        made.GetRasterBand(1).SetColorTable(colours)
    for band in range(bands if "nodata" in has else 0):
        made.GetRasterBand(band + 1).SetNoDataValue(100)
    if has & {"mask", "msk"}:
        made.CreateMaskBand(gdal.GMF_PER_DATASET)
        made.GetRasterBand(1).GetMaskBand().WriteArray(np.random.default_rng(2).choice([0, 255, 255], (HEIGHT, WIDTH)))
    gdal.SetConfigOption("GDAL_TIFF_INTERNAL_MASK", "YES" if "mask" in has else "NO")
    path = folder / ("a.png" if "png" in has else "a.tif")
    gdal.GetDriverByName("PNG" if "png" in has else "GTiff").CreateCopy(str(path), made, options=[] if "png" in has else options)

    if "bare" in has:  # the levels get no mask
        gdal.SetConfigOption("GDAL_TIFF_INTERNAL_MASK", "NO")
    if has & {"levels", "ovr", "ovrs"}:
        opened = gdal.Open(str(path), gdal.GA_Update if "levels" in has else gdal.GA_ReadOnly)
        opened.BuildOverviews("AVERAGE", [2] if "ovr" in has else [2, 4])
    if "vrt" in has:  # each band has its own nodata value
        inner = gdal.Translate(str(folder / "inner.vrt"), str(path))
        for band in range(bands):
            inner.GetRasterBand(band + 1).SetNoDataValue([100, 0, 255][band])
        return folder / "inner.vrt"
    return path


def write_case(path: Path, file: Path, pick: str, scaling: tuple[str, str, int, int], offset: tuple[float, float] = (0, 0)) -> None:
    """Writes a VRT of one source, which is painted onto nines."""
    element, how, width, height = scaling
    stored, inset = gdal.Open(str(file)), int(any(offset))
    path.write_text(f"""<VRTDataset rasterXSize="{width}" rasterYSize="{height}">
<VRTRasterBand dataType="UInt16"><NoDataValue>9</NoDataValue><{element} resampling="{how}">
<SourceFilename relativeToVRT="1">{file.name}</SourceFilename>{pick.format(bands=stored.RasterCount)}
<SrcRect xOff="{offset[0]}" yOff="{offset[1]}" xSize="{stored.RasterXSize - inset}" ySize="{stored.RasterYSize - inset}"/>
<DstRect xOff="0" yOff="0" xSize="{width}" ySize="{height}"/></{element}></VRTRasterBand></VRTDataset>""")
    gdal.Open(str(path)).ReadAsArray().tofile(path.with_suffix(".raw"))


def write_traits(root: Path) -> None:
    """Shows each kind of file in each way."""
    for traits in [
        "grey", "nodata", "mask", "msk", "nodata-mask", "alpha", "rgba", "uint16-alpha", "float32-alpha", "alpha-nodata", "png-nodata",
        "png-rgb-nodata", "rgb-vrt", "palette", "1bit", "4bit", "cmyk", "levels", "ovr", "ovrs", "mask-levels", "mask-levels-bare",
    ]:  # fmt: skip
        (root / traits).mkdir()
        file = write_file(root / traits, traits)
        for pick, scaling in itertools.product(PICKS, SCALINGS):
            name = f"{traits}/{pick}-{scaling}"
            is_rare = pick in RARE_PICKS and scaling not in ("same", "nearest") or scaling == "slightly" and pick != "plain"
            if is_rare or DIFFERENT.fullmatch(name):
                continue
            write_case(root / f"{name}.vrt", file, PICKS[pick], SCALINGS[scaling])
            if AT_FULL_SIZE.fullmatch(name):
                shutil.copy(root / f"mask/{pick}-{scaling}.raw", root / traits)
    for place, scaling in itertools.product(OFFSETS, ("nearest", "bilinear", "averaged")):
        write_case(root / f"grey/{place}-{scaling}.vrt", root / "grey/a.tif", PICKS["plain"], SCALINGS[scaling], OFFSETS[place])


def write_jpeg(folder: Path) -> None:
    """Shows a JPEG at sizes for which its decoder shrinks it."""
    folder.mkdir()
    made = gdal.Translate("", noise("uint8", 1, [0, 255], (2, 128)), format="MEM", width=512, height=8)
    gdal.GetDriverByName("JPEG").CreateCopy(str(folder / "a.jpg"), made)
    for width in (200, 100, 50):
        write_case(folder / f"{width}.vrt", folder / "a.jpg", PICKS["plain"], ("SimpleSource", "nearest", width, 1))


def write_random(root: Path, make: Callable[[random.Random, Path, int], None], count: int) -> None:
    """Writes the random VRTs of another script, as far as they are small."""
    for seed in range(count):
        folder = root / f"{make.__name__}{seed}"
        folder.mkdir()
        make(random.Random(seed), folder, 12)
        if (folder / "want.raw").stat().st_size > 2000 or DIFFERENT.fullmatch(folder.name):
            shutil.rmtree(folder)
            continue
        (folder / "want.raw").rename(folder / "m.raw")
        if (folder / "mask.raw").exists():
            (folder / "mask.raw").rename(folder / "m.mask")


def main(out: str) -> None:
    with tempfile.TemporaryDirectory() as name, gzip.GzipFile(out, "wb", mtime=0) as packed:
        root = Path(name)
        write_traits(root)
        write_jpeg(root / "jpeg")
        write_random(root, mosaic, 50)
        write_random(root, resampled, 70)
        with tarfile.open(fileobj=packed, mode="w") as tar:
            for path in sorted(p for p in root.rglob("*") if p.is_file()):
                entry = tarfile.TarInfo(str(path.relative_to(root)))
                entry.size = path.stat().st_size
                tar.addfile(entry, io.BytesIO(path.read_bytes()))


if __name__ == "__main__":
    main(sys.argv[1])
