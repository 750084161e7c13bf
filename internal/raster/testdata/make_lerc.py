"""Writes the folder lerc. It needs GDAL 3.12, which stores a mask for each band."""

import math
import struct
from pathlib import Path

from osgeo import gdal

WIDTH, HEIGHT = 20, 18


def sample(x: int, y: int, band: int) -> float:
    """Returns the same as lercSample in lerc_test.go."""
    missing = [(x + y) % 5 == 0, y < x < 16, y < x < 16, True, False]
    return math.nan if missing[band] else 1000 * band + 3 * x + y


def write(name: str, bands: int, kind: int, options: str) -> None:
    path = Path(__file__).parent / "lerc" / name
    driver = gdal.GetDriverByName("GTiff")
    with driver.Create(path, WIDTH, HEIGHT, bands, kind, options.split()) as picture:
        values = [
            sample(x, y, band)
            for band in range(bands)
            for y in range(HEIGHT)
            for x in range(WIDTH)
        ]
        raw = struct.pack(f"{len(values)}d", *values)
        picture.WriteRaster(0, 0, WIDTH, HEIGHT, raw, buf_type=gdal.GDT_Float64)


gdal.UseExceptions()
write("two.tif", 2, gdal.GDT_Float32, "COMPRESS=LERC BLOCKYSIZE=7")
TILES = "TILED=YES BLOCKXSIZE=16 BLOCKYSIZE=16"
write("five.tif", 5, gdal.GDT_Float64, f"COMPRESS=LERC_ZSTD {TILES}")
