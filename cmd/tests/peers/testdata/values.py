"""Checks that values keep their meaning. Usage: values.py HALORUN SEED"""

import csv
import json
import os
import random
import re
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import nibabel
import numpy
from numpy.testing import assert_allclose, assert_array_equal

PROGRAM, RANDOM = os.path.abspath(sys.argv[1]), random.Random(sys.argv[2])
TILTED = numpy.array([[-2, 0, 0, 5], [0, 1.6, -1.8, 6], [0, 1.2, 2.4, 7], [0, 0, 0, 1]])
NOISE = numpy.random.default_rng(1).integers(0, 300, (40, 40, 6), "i2")
LABELS = numpy.zeros_like(NOISE)
LABELS[8:20, 8:32, 1:5], LABELS[20:32, 8:32, 1:5] = 5, 51
CT = numpy.where(LABELS, 2 * NOISE, -1024).astype("i2")


def halorun(line: str) -> str:
    done = subprocess.run([PROGRAM, *shlex.split(line), "-n", "1", "--overwrite"], capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"{line}: {done.stderr}"
    return done.stderr


def save(name: str, stored: Any, scale: float = 1, offset: float = 0) -> None:
    image = nibabel.Nifti1Image(stored, TILTED)
    image.header.set_slope_inter(scale, offset)
    nibabel.save(image, name)


def values(name: str) -> Any:
    return nibabel.load(name).get_fdata()


def rows(name: str) -> list[dict[str, str]]:
    return list(csv.DictReader(Path(name).read_text().splitlines()))


def scale_changes_no_meaning() -> None:
    save("scaled.nii", (CT + 1024) // 2, 2, -1024)
    steps = "flip:x median:3 blur:size=3 resize:50% border:2 border:2,value=-1024 rotate:30 threshold:40 cast:int16,from=-160,to=240"
    steps += " unsharp:threshold=90 bilateral:color=90 calc:expr=b1+1 brightness-contrast:beta=9 invert"
    for _ in range(14):
        chain = " ".join(RANDOM.sample(steps.split(), 2))
        halorun(f"convert ct.nii a.nii {chain}")
        if "--unscale" not in halorun(f"convert scaled.nii b.nii {chain}"):
            assert_allclose(values("a.nii"), values("b.nii"), atol=4, err_msg=chain)


def no_label_is_invented_in_silence() -> None:
    save("stretched.nii", (LABELS * 600).astype("i2"), 1 / 600)
    save("signed.nii", numpy.where(LABELS, LABELS, -1).astype("i2"))
    steps = ["--reslice RAS,1.3mm", "resize:voxel=1.3mm", "resize:130%", "rotate:20", "blur:size=3", "median:3", "pyrdown"]
    for form in "labels.nii", "stretched.nii", "--unscale stretched.nii", "signed.nii", "--nodata -1 signed.nii":
        for step in RANDOM.sample(steps, 3):
            line = f"convert {form} a.nii {RANDOM.choice(['', 'flip:y', 'erode'])} {step}"
            if not re.search("invents|labels", halorun(line)):
                assert set(numpy.nan_to_num(values("a.nii")).round(2).ravel()) <= {-1, 0, 5, 51}, line


def advised_fill_is_exact() -> None:
    advice = halorun("convert --reslice RAS,2mm ct.nii a.nii").partition("begin with ")[2]
    said = halorun(f"convert --reslice RAS,2mm ct.nii b.nii {advice}")
    assert not said, said
    inside = values("a.nii") != 0
    assert_allclose(values("a.nii")[inside], values("b.nii")[inside], atol=1)
    assert values("b.nii")[0, 0, 0] == -1024


def tables_have_the_patients_coordinates() -> None:
    halorun("measure ct.nii labels.nii a.csv")
    halorun("convert labels.nii a.nii --table b.csv flip:x crop:z=1 components:by=value,connectivity=6")
    for row in rows("a.csv")[0], rows("b.csv")[1]:
        assert_allclose([float(row["patient_" + axis]) for axis in "xyz"], (TILTED @ [13.5, 19.5, 2.5, 1])[:3], atol=1e-4)


def polygons_give_classes_and_shares() -> None:
    def feature(x: int, name: str) -> Any:
        geometry = {"type": "Polygon", "coordinates": [[[x, 0], [x + 4, 0], [x + 4, 16], [x, 16], [x, 0]]]}
        return {"type": "Feature", "geometry": geometry, "properties": {"classification": {"name": name}, "grade": x / 8}}

    Path("a.geojson").write_text(json.dumps([feature(4, "Tumor"), feature(8, "Stroma"), feature(16, "Tumor")]))
    numpy.save("in.npy", numpy.zeros((16, 48), "u1"))
    for choice, want in {"classification": [0, 2, 1, 0, 2], "classification=Tumor": [0, 1, 0, 0, 1], "grade": [0, 0.5, 1, 0, 2]}.items():
        halorun(f"convert --with c=a.geojson:{choice} in.npy a.npy calc:expr=c")
        assert_array_equal(numpy.load("a.npy")[0, :20:4], want)
    halorun("convert --patches 16 --mask a.geojson --table a.csv --format png in.npy patches/")
    assert [row["mask_share"] for row in rows("a.csv")] == ["0.5", "0.25"]


def huge_fill_reaches_no_further_than_the_kernel() -> None:
    heights = numpy.tile(NOISE[..., 0], (5, 5)).astype("f4")
    heights[0, 0], heights[99, 99] = -3.4e38, 1e20
    numpy.save("in.npy", heights)
    numpy.savetxt("kernel.csv", NOISE[:39, :39, 1] + 1, "%d", ",")
    for method in "exact", "fast":
        halorun(f"convert in.npy {method}.npy conv:kernel=@kernel.csv,normalize=true,method={method}")
    assert_allclose(numpy.load("fast.npy"), numpy.load("exact.npy"), rtol=1e-4)


with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    save("ct.nii", CT)
    save("labels.nii", LABELS)
    scale_changes_no_meaning()
    no_label_is_invented_in_silence()
    advised_fill_is_exact()
    tables_have_the_patients_coordinates()
    polygons_give_classes_and_shares()
    huge_fill_reaches_no_further_than_the_kernel()
