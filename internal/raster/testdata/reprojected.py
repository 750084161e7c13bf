"""Writes maps into a folder, with what gdalwarp makes of them. Prints the cases of TestWarpEqualsGDAL as JSON."""

from __future__ import annotations

import json
import os
import sys
from typing import Any

import numpy
from osgeo import gdal, gdal_array

gdal.UseExceptions()
gdal.SetConfigOption("GDAL_TIFF_INTERNAL_MASK", "YES")
os.chdir(sys.argv[1])
random = numpy.random.default_rng(1)
cases = []
FINE = {"CRS": "EPSG:32633", "Transform": [420000, 70, 0, 5095000, 0, -70], "Width": 300, "Height": 280}
COARSE = {**FINE, "Transform": [424000, 170, 0, 5090000, 0, -170], "Width": 270, "Height": 120}
WIDE = {**FINE, "Transform": [400000, 400, 0, 5120000, 0, -400]}
GREENWICH = {"CRS": "EPSG:3857", "Transform": [-2000001, 15000, 0, 6000000, 0, -15000], "Width": 300, "Height": 40}


def case(name: str, dtype: str, bands: int, grid: dict[str, Any], method: str, nodata: float | None = None, given: str = "") -> None:
    samples = random.integers(10, 250, (bands, 350, 720)).astype(dtype)
    samples[:, 50:90, 60:99] = nodata or 0
    d = gdal.GetDriverByName("MEM").CreateCopy("", gdal_array.OpenArray(samples))
    d.SetProjection("EPSG:4326")
    d.SetGeoTransform([0, 0.5, 0, 88, 0, -0.5] if grid is GREENWICH else [14, 0.001, 0, 46, 0, -0.001])
    if name.startswith("zone"):  # the neighbouring one of UTM
        d.SetProjection("EPSG:32632")
        d.SetGeoTransform([889000, 30, 0, 5103000, 0, -30])
    if nodata is not None:
        d.GetRasterBand(1).SetNoDataValue(nodata)
    if name.startswith("alpha"):
        d.GetRasterBand(bands).SetColorInterpretation(gdal.GCI_AlphaBand)
    if name == "mask":
        d.CreateMaskBand(gdal.GMF_PER_DATASET)
        d.GetRasterBand(1).GetMaskBand().WriteArray(255 * (samples[0] > 0))
    if name == "labels":
        d.GetRasterBand(1).SetMetadataItem("LAYER_TYPE", "thematic")
    gdal.GetDriverByName("GTiff").CreateCopy(name + ".tif", d)
    x, across, _, y, _, down = grid["Transform"]
    resampling = "near" if name == "labels" else {"": "near", "linear": "bilinear", "area": "average"}[method]
    options = f"-of MEM -et 0 -r {resampling} -t_srs {grid['CRS']} -tr {across} {-down}"
    options += f" -te {x} {y + down * grid['Height']} {x + across * grid['Width']} {y}"
    masked = not name.startswith("alpha") and (given == "none" or nodata is None and not given)
    warped = gdal.Warp("", name + ".tif", options=options + f" -srcnodata {given}" * bool(given) + " -dstalpha" * masked)
    gdal.Translate(name + ".want.tif", warped, bandList=range(1, bands + 1), maskBand=bands + 1 if masked else None)
    cases.append({"Name": name, **grid, "Filter": method, "Nodata": given})


case("plain", "u2", 2, FINE, "")
case("nodata", "i2", 1, FINE, "linear", -9999)
case("nan", "f4", 1, COARSE, "area", numpy.nan)
case("shrunk", "u1", 3, COARSE, "linear", 255)
case("alpha", "u1", 4, FINE, "linear")
case("mask", "f4", 1, FINE, "linear")
case("labels", "u4", 1, FINE, "linear", 0)
case("given", "u2", 1, FINE, "linear", given="0")
case("none", "u1", 1, FINE, "", 7, "none")
case("alpha16", "u2", 2, FINE, "")
case("within", "i2", 1, WIDE, "area")
case("globe", "i2", 1, GREENWICH, "", -1)
case("zone", "u1", 3, FINE, "")
case("zone-nodata", "u2", 2, WIDE, "", 20)
case("zone-float", "f4", 1, COARSE, "", -9999)
case("zone-none", "i4", 1, FINE, "", 17, "none")
print(json.dumps(cases))
