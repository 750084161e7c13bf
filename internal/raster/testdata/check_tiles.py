"""Reads the TIFFs that tiles_test.go lists on stdin with GDAL, tifffile and OpenSlide, and prints each fault."""

import json
import logging
import sys
from typing import Any
from xml.etree import ElementTree

import numpy as np
import openslide
import tifffile
from osgeo import gdal
from osgeo_utils.samples.validate_cloud_optimized_geotiff import validate

Case = dict[str, Any]


def level(case: Case, number: int) -> np.ndarray:
    """Returns what Halorun has read, by page, row, column and band."""
    width, height = case["Sizes"][number]
    return np.fromfile(f"{case['Path']}.{number}", case["Type"]).reshape(case["Pages"], height, width, -1)


def expect(case: Case, what: str, got: Any, want: Any) -> None:
    if not np.array_equal(got, want):
        print(f"{case['Path']}: {what}: got {got!r:.100}, want {want!r:.100}")


def with_gdal(case: Case) -> None:
    """GDAL reads the first page."""
    file = gdal.Open(case["Path"])
    bands = [file.GetRasterBand(i + 1) for i in range(file.RasterCount)]
    expect(case, "GDAL's overviews", bands[0].GetOverviewCount(), len(case["Sizes"]) - 1)
    for number in range(len(case["Sizes"])):
        parts = [b.GetOverview(number - 1) if number else b for b in bands]
        want = level(case, number)[0]
        expect(case, f"GDAL's level {number}", np.dstack([p.ReadAsArray() for p in parts]), want)
        if case["Masked"]:
            expect(case, "GDAL's kind of mask", parts[0].GetMaskFlags(), gdal.GMF_PER_DATASET)
            expect(case, f"GDAL's mask {number}", parts[0].GetMaskBand().ReadAsArray() > 0, want.any(axis=2))
    if case["Format"] == "cog":
        expect(case, "GDAL's layout", file.GetMetadataItem("LAYOUT", "IMAGE_STRUCTURE"), "COG")
        warnings, errors, _ = validate(file, full_check=True)
        expect(case, "GDAL's validator", warnings + errors, [])


def with_tifffile(case: Case) -> None:
    with tifffile.TiffFile(case["Path"]) as file:
        series = file.series[0]
        expect(case, "tifffile's axes", series.axes, case["Axes"] or series.axes)
        expect(case, "tifffile's levels", len(series.levels), len(case["Sizes"]))
        if case["Format"] == "ome-tiff":
            expect(case, "tifffile's kind", series.kind, "ome")
            found = [f"{k}={v}" for e in ElementTree.fromstring(file.ome_metadata).iter() for k, v in e.attrib.items()]
            expect(case, "missing in OME-XML", [fact for fact in case["Facts"] or [] if fact not in found], [])
        for number, part in enumerate(series.levels):
            if part.keyframe.compression in (1, 8, 32773):  # the others need a library that Debian lacks
                want = level(case, number)
                expect(case, f"tifffile's level {number}", part.asarray().reshape(want.shape), want)


def with_openslide(case: Case) -> None:
    with openslide.OpenSlide(case["Path"]) as slide:
        expect(case, "OpenSlide's vendor", slide.properties["openslide.vendor"], "generic-tiff")
        expect(case, "OpenSlide's levels", slide.level_dimensions, case["Sizes"])
        for number, size in enumerate(slide.level_dimensions):
            if min(size) < 32:  # with Debian's libtiff, OpenSlide garbles any level that is smaller than a tile
                continue
            got = np.asarray(slide.read_region((0, 0), number, size))
            expect(case, f"OpenSlide's level {number}", got[..., :3], level(case, number)[0])


def main() -> None:
    gdal.UseExceptions()
    logging.basicConfig(stream=sys.stdout)  # tifffile's warnings are faults, too
    for case in json.load(sys.stdin):
        with_gdal(case)
        with_tifffile(case)
        if case["Slide"]:
            with_openslide(case)


if __name__ == "__main__":
    main()
