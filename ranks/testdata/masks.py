"""Writes masks of many kinds into a folder, and the labels that SciPy and scikit-image give them.

Prints a line for each: the file, the file of raw labels, and the operations.
"""

import os
import sys
from typing import Any

import numpy as np
import scipy.ndimage
import skimage.measure
import tifffile
from PIL import Image

os.chdir(sys.argv[1])
rng = np.random.default_rng(1)
shape = (45, 131)
classes = rng.choice([0, 0, 0, 1, 2, 2, 3], shape).astype(np.uint8)


def expect(name: str, values: Any) -> None:
    """values has equal integers where the file has equal pixels, and 0 for the background."""
    plain = scipy.ndimage.label(values, np.ones((3, 3)))[0]
    four = scipy.ndimage.label(values)[0]
    areas = np.bincount(four.ravel())[four]
    sized = scipy.ndimage.label((four > 0) & (areas >= 3) & (areas <= 40))[0]
    for i, (ops, labels) in enumerate([
        ("components flip:axis=y", plain[::-1]),
        ("components:connectivity=4,min-area=3,max-area=40", sized),
        ("crop:x=1 components:by=value", skimage.measure.label(values[:, 1:])),
    ]):
        labels.astype("<u4").tofile(f"{name}.{i}")
        print(name, f"{name}.{i}", ops)


for kind, table in {
    "uint16": [0, 1, 2, 3],
    "int32": [0, 2**24, 2**24 + 1, -1],
    "uint64": [0, 2**63, 2**63 + 1, 1],
    "float64": [-0.0, 1e-300, np.nan, np.inf],
}.items():
    np.save(f"{kind}.npy", np.array(table, kind)[classes])
    expect(f"{kind}.npy", classes)

np.save("bands.npy", np.array([[0] * 5, [0, 0, 0, 0, 1], [0, 0, 0, 1, 0], [1] * 5], "int16")[classes])
expect("bands.npy", classes)
tifffile.imwrite("bits.tif", classes > 0, photometric="miniswhite")
expect("bits.tif", classes > 0)
tifffile.imwrite("nodata.tif", classes, extratags=[(42113, "s", 0, "3")])
expect("nodata.tif", classes % 3)
Image.fromarray(np.array([[0, 0, 0, 9], [0, 0, 1, 255], [0, 1, 0, 1], [9, 9, 9, 0]], "uint8")[classes]).save("alpha.png")
expect("alpha.png", classes % 3)
indexed = Image.fromarray(classes, "P")
indexed.putpalette([255, 255, 255, 0, 0, 0, 9, 0, 0, 9, 0, 0])
for file, options in {"palette.png": {"transparency": 0}, "palette.tif": {}}.items():
    indexed.save(file, **options)
    expect(file, classes)
