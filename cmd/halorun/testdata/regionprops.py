"""Writes pictures, or compares a table of objects with scikit-image."""

import csv
import sys

import numpy as np
import tifffile


def make() -> None:
    y, x = np.mgrid[:90, :120]
    noise = np.random.default_rng(1).random(x.shape)
    cells = (20000 * (2 * (np.sin(x / 4) * np.sin(y / 5)) ** 2 + noise)).astype("u2")
    sizes = {"PhysicalSizeX": 0.5, "PhysicalSizeY": 0.25}
    tifffile.imwrite("cells.ome.tif", cells, tile=(32, 32), compression="zlib", metadata=sizes)
    geo = [(33550, "d", 3, (10, 20, 0)), (33922, "d", 6, (0, 0, 0, 5000, 9000, 0))]
    tifffile.imwrite("map.tif", cells, extratags=geo)


def compare(table: str, labels: str, picture: str) -> None:
    from skimage.measure import regionprops

    with open(table) as f:
        rows = [{k: float(v) for k, v in row.items()} for row in csv.DictReader(f)]
    turned = picture == "map.tif"  # by crop:x=7,y=3 rotate:angle=180
    regions = regionprops(np.load(labels), None if turned else tifffile.imread(picture))
    assert len(rows) == len(regions) > 10
    for row, r in zip(rows, regions):
        (top, left, bottom, right), (y, x) = r.bbox, r.centroid
        want = {"label": r.label, "area": r.area, "x": left, "y": top}
        want |= {"width": right - left, "height": bottom - top, "centroid_x": x, "centroid_y": y}
        if turned:
            want |= {"map_x": 5000 + 10 * (119.5 - x), "map_y": 9000 - 20 * (89.5 - y)}
            want |= {"map_area": 200 * r.area}
        else:
            want |= {"mean_1": r.intensity_mean, "min_1": r.intensity_min, "max_1": r.intensity_max}
            want |= {"centroid_x_um": x / 2, "centroid_y_um": y / 4, "area_um2": r.area / 8}
        assert list(row) == list(want), row
        assert np.allclose(list(row.values()), list(want.values()), rtol=1e-13), (row, want)


if len(sys.argv) == 1:
    make()
else:
    for at in range(1, len(sys.argv), 3):
        compare(*sys.argv[at : at + 3])
