"""factsparts.py PROGRAM checks facts of single files in a stack, and of single bands, in the current folder."""

import shlex
import subprocess
import sys

import numpy as np
import tifffile
from osgeo import gdal

gdal.UseExceptions()


def convert(line: str) -> str:
    command = [sys.argv[1], "convert", "-n", "1", *shlex.split(line)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, (line, done.stderr)
    return done.stderr


def scene(path: str, day: int, offset: int = 0, pixel: int = 10, left: int = 0) -> None:
    made = gdal.GetDriverByName("GTiff").Create(path, 60 // pixel, 60 // pixel, 1)
    made.SetGeoTransform([left, pixel, 0, 5000, 0, -pixel])
    made.SetProjection("EPSG:32633")
    made.SetMetadata({"ORBIT": "up", "TAKEN": f"day{day}", "TIFFTAG_DATETIME": f"2024:01:0{day} 10:00:00"})
    band = made.GetRasterBand(1)
    band.SetMetadata({"CLOUDS": f"clouds{day}"})
    band.SetScale(0.5)
    band.SetOffset(offset)


def items_are_true_or_named() -> None:
    for day in (1, 2):
        scene(f"d{day}.tif", day)
    convert("d{c}.tif bands.tif")
    second = gdal.Info("bands.tif", format="json")["bands"][1]
    assert second["metadata"][""] == {"TAKEN": "day2", "CLOUDS": "clouds2"}, second
    convert("d{t}.tif pages.tif")
    for i, source in enumerate(["d{t}.tif", "pages.tif"]):
        assert "TAKEN" in convert(f"{source} cube{i}.zarr"), source
        for before in ("", "blur"):
            said = convert(f"{source} mean{i}{before}.tif {before} project:t:mean")
            info = gdal.Info(f"mean{i}{before}.tif")
            assert "ORBIT=up" in info, info
            for name in ("TAKEN", "CLOUDS", "DATETIME"):
                assert name in said.upper() and name not in info, (said, info)


def sums_have_one_unit() -> None:
    for offset, scale in [(0, 0.5), (3, 1)]:
        for name in ("a_1", "a_2", "b_1"):
            scene(f"rain{name}.tif", 1, offset)
        said = convert(f"rain{{month}}_{{t}}.tif sums{offset}/ project:sum")
        assert ("--unscale" in said) == bool(offset), said
        for month in "ab":
            band = gdal.Info(f"sums{offset}/{month}.tif", format="json")["bands"][0]
            assert (band.get("scale", 1), band.get("offset", 0)) == (scale, 0), band


def advised_grid_suits_each_group() -> None:
    for left in (100, 900):
        for day in (left + 1, left + 2):
            scene(f"{left}_{day}_B1_60m.tif", 1, pixel=60, left=left)
            scene(f"{left}_{day}_B2_10m.tif", 1, left=left)
    for i, pattern in enumerate(["{tile}_{t}_B{c}_*.tif", "{tile}_*1_B{c}_*.tif"]):
        grid = convert(f"{pattern} coarse{i}/").split("--grid ")[1].split()[0]
        convert(f"--grid {grid} --output-name {{tile}}.tif {pattern} fine{i}/")
        for left in (100, 900):
            assert gdal.Open(f"fine{i}/{left}.tif").GetGeoTransform()[:2] == (left, 10)


def further_band_is_kept_or_named() -> None:
    palette = [(320, "H", 768, tuple(range(0, 768 * 80, 80)))]
    for photometric, colours in [(1, 1), (2, 3), (3, 1), (5, 4)]:
        for extras in [[0]] if photometric == 3 else [[0], [1, 0], [0, 1], [2, 0]]:
            name = f"{photometric}{''.join(map(str, extras))}.tiff"
            pixel = np.array([9] * colours + [128 if kind else 100 for kind in extras], "u1")
            tifffile.imwrite(name, np.tile(pixel, (8, 8, 1)), photometric=1 if colours == 1 else photometric,
                             planarconfig="contig", extrasamples=extras, extratags=palette * (photometric == 3))
            with tifffile.TiffFile(name, mode="r+b") as f:
                f.pages[0].tags[262].overwrite(photometric)
            said = convert(f"{name} {name}.npy")
            assert 100 in np.load(f"{name}.npy") or "--bands 2" in said or "spot" in said, (name, said)
            assert ("alpha moved" in said) == (extras[0] > 0 and colours < 4), (name, said)


items_are_true_or_named()
sums_have_one_unit()
further_band_is_kept_or_named()
advised_grid_suits_each_group()
