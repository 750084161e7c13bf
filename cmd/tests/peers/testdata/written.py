"""Checks the notices about fills and labels against the written files. Usage: written.py HALORUN SEED"""

import csv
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
import tifffile
from numpy.testing import assert_allclose

PROGRAM, RANDOM = os.path.abspath(sys.argv[1]), random.Random(sys.argv[2])
NOISE = numpy.random.default_rng(int(sys.argv[2]))
TILTED = numpy.array([[-2, 0, 0, 5], [0, 1.6, -1.8, 6], [0, 1.2, 2.4, 7], [0, 0, 0, 1]])
TYPES = ["u1", "i1", "u2", "i2", "u4", "i4", "u8", "i8", "f4", "f8"]
CT = NOISE.integers(-1024, -990, (40, 40, 8))
CT[14:26, 14:26] = NOISE.integers(20, 300, (12, 12, 8))


def halorun(line: str) -> str:
    words = [PROGRAM, *shlex.split(line), "--overwrite", "--oversubscribe", "-n", RANDOM.choice("112")]
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"{line}: {done.stderr}"
    return done.stderr


def save(name: str, stored: Any, offset: float = 0, affine: Any = TILTED) -> None:
    image = nibabel.Nifti1Image(stored, affine, dtype=stored.dtype)
    image.header.set_slope_inter(1, offset)
    nibabel.save(image, name)


def some(operations: str) -> str:
    return " ".join(RANDOM.sample(operations.split(), RANDOM.randrange(3)))


def has_water(name: str) -> bool:
    """Reports whether the corner of a CT is no air."""
    return bool(nibabel.load(name).get_fdata()[0, 0, 0] > -900)


def fills() -> None:
    others = "flip:x median:3 blur:size=3 cast:int16 cast:float32 calc:expr=min(b1,400)"
    for kind in TYPES[2:] + TYPES[2:]:
        is_stored = kind[0] == "u"
        save("ct.nii", (CT + 1024 * is_stored).astype(kind), -1024 * is_stored)
        adding = RANDOM.choice(["", "", "", "rotate:20,expand=true", "border:3", "thumbnail:canvas=90x60"])
        flags = "--unscale " * is_stored + "--reslice RAS,2mm" * (not adding)
        before, after = some(others), some(others)
        line = f"convert {flags} ct.nii a.nii {before} {adding} {after}"
        said = halorun(line)
        assert has_water("a.nii") == ("signal" in said), f"{line}: {said}"

        # The remedy works, and ends the notice.
        if found := re.search("(begin with|end with|add) (.*)", said.partition("signal")[2]):
            chains = {"begin with": "{0} {1} {3}", "end with": "{1} {3} {0}", "add": "{1} {2},{0} {3}"}
            line = f"convert {flags} ct.nii a.nii " + chains[found[1]].format(found[2], before, adding, after)
            said = halorun(line)
            assert "signal" not in said and not has_water("a.nii"), f"{line}: {said}"


def nodata_as_a_fill() -> None:
    save("ct.nii", numpy.maximum(CT, -1000).astype(RANDOM.choice(["i2", "i4", "f8"])))
    remedy = halorun("convert --nodata -1000 --reslice RAS,2mm ct.nii a.nii").split("replace it by ")[1].splitlines()[0]
    assert not re.search("nodata|signal", halorun(f"convert --reslice RAS,2mm ct.nii a.nii {remedy}")) and not has_water("a.nii")


def only_the_outside_is_filled() -> None:
    ball = (CT > 0).astype("u1") * 3
    for chain in "distance:over=volume,max=3", "distance:max=2", "calc:expr=b1/b1", "calc:expr=(b1-3)/(b1-3)":
        save("mask.nii", ball.astype(RANDOM.choice(TYPES)))
        fill = RANDOM.choice([0, 0, 7, 100])
        flags = "--reslice RAS,2mm --with-filter nearest" + f" --nodata {fill}" * (fill != 0)
        moves = some("flip:x flip:z transpose crop:30x24+2+1")
        halorun(f"convert {flags} mask.nii a.nii {chain} {moves}")
        halorun(f"convert {flags} mask.nii a.npy {chain} {moves}")
        halorun(f"convert {flags} mask.nii inside.npy calc:expr=b1*0 {moves}")
        outside = numpy.isnan(numpy.load("inside.npy"))
        want = numpy.where(outside, fill, numpy.load("a.npy"))
        if fill == 0 and chain.startswith("distance"):  # it gets the outside as background, and measures there, too
            halorun(f"convert {flags} --nodata none mask.nii a.npy {chain} {moves}")
            measured = numpy.load("a.npy")
            want = numpy.where(outside & ~numpy.isnan(measured), measured, want)
        assert numpy.isnan(want).any() and (want == fill).any()
        assert_allclose(nibabel.load("a.nii").get_fdata().T, want, err_msg=f"{flags} {chain} {moves}")


def spoiled_masks() -> None:
    mask = (CT > 0).astype("i2")
    for nodata, offset in (None, 0), (0, 0), (-9999, 0), (1, 0), (None, 100), (None, -32000):
        save("mask.nii", numpy.where(mask, 1, -9999 if nodata == -9999 else 0).astype("i2") - offset, offset)
        flags, before = "" if nodata is None else f"--nodata {nodata}", some("flip:y median:3 cast:float32 crop:36x36+2+2")
        operation = RANDOM.choice(["distance", "distance:over=volume", "distance:gives=label,max=2"] + ["components"] * (nodata in (None, 1)))

        def works(line: str) -> bool:
            said = halorun(f"convert mask.nii a.npy {line}")
            plane = numpy.nan_to_num(numpy.load("a.npy")[0])
            is_right = bool(0 < (plane > 0).mean() < 1) and ("label" not in line or (plane > 0).sum() > 12 * 12)
            assert is_right != bool(re.search("background|no objects", said)), f"{line}: {said}"
            return is_right

        assert works(f"{flags} {before} {operation}") == (nodata is None and offset == 0)
        if offset:
            assert works(f"--unscale calc:expr=round(b1) {before} {operation}")
        elif nodata == 1:
            assert works(f"--nodata none {before} {operation}")
        else:
            assert works(f"{flags} {before} calc:expr=first(b[*],0) {operation}")


def classes() -> None:
    codes = [10, 21, 35, 40, 57]
    others = "flip:y crop:90%x90%+1+1 median:3 erode calc:expr=where(b1==57,40,b1) cast:uint8 cast:float32 resize:90%,filter=nearest-exact"
    for kind in TYPES:
        tifffile.imwrite("map.tif", numpy.kron(NOISE.choice(codes, (12, 12)), numpy.ones((21, 21))).astype(kind))
        mixing = RANDOM.choice(["", "", "resize:110%", "blur:size=3"])
        line = f"convert --format cog --compression none --block 64 map.tif a.tif {some(others)} {mixing} {some(others)}"
        said = halorun(line)
        with tifffile.TiffFile("a.tif") as file:
            invented = [numpy.setdiff1d(page.asarray(), codes).size > 0 for page in file.pages]
        assert any(invented) == ("classes" in said) and "digits" not in said, f"{kind}, {line}: {said}"

        if "pyramid-filter" in said and not mixing:
            assert not halorun(f"{line} --pyramid-filter mode"), line
        if "nearest-exact" in said:
            assert "nearest-exact" not in halorun(line.replace("110%", "110%,filter=nearest-exact")), line


def precision() -> None:
    for kind in "u4", "i4", "u8", "i8", "f8":
        labels = numpy.ones((9, 9), kind)
        labels[RANDOM.randrange(9), RANDOM.randrange(9)] = largest = RANDOM.choice([7, 2**24 + 1])
        numpy.save("labels.npy", labels)
        numpy.save("bytes.npy", labels.astype("u1"))
        for job in "labels.npy a.npy calc:expr=b1+1", "labels.npy a.npy blur", "--with a=labels.npy bytes.npy a.npy calc:expr=a+b1":
            assert ("digits" in halorun(f"convert {job}")) == (largest > 7), (kind, job)


def missing_samples() -> None:
    save("all.nii", numpy.ones((9, 9, 4), "u1"))
    save("part.nii", numpy.ones((5, 5, 4), "u1"))
    for formula, has_some in {"first(a,0)+b1": False, "a+b1": True, "first(a,255)": True}.items():
        said = halorun(f"convert --with a=part.nii all.nii a.nii calc:expr={formula} cast:uint8")
        assert ("nodata" in said) == ("cannot mark" in said) == has_some, f"{formula}: {said}"


def stored_numbers_in_a_function() -> None:
    save("ct.nii", (CT + 1024).astype("u2"), -1024)
    Path("f.py").write_text("def image(block): return block\ndef rows(block): return [{'mean': float(block.mean())}]\n")
    for job in "a.nii python:file=@f.py,function=image", "a.csv python:file=@f.py,function=rows,returns=rows":
        line = f"convert --python {sys.executable} ct.nii {job}"
        assert "stored numbers" in halorun(line) and "stored numbers" not in halorun(f"{line} --unscale"), job
    save("plain.nii", CT.astype("i2"))
    Path("g.py").write_text("def image(block, ct): return ct\n")
    assert "stored numbers of ct" in halorun(f"convert --python {sys.executable} --with ct=ct.nii plain.nii a.nii python:file=@g.py")


def four_channels() -> None:
    channels = NOISE.integers(100, 4000, (4, 20, 30)).astype("u2")
    channels[3, :10] = 0
    tifffile.imwrite("four.tif", channels, photometric="rgb", planarconfig="separate")
    tifffile.imwrite("one.tif", channels[0])
    halorun("convert one.tif b.npy blur")
    assert "--axes" in halorun("convert four.tif a.tif blur") and "--axes" in halorun("measure four.tif one.tif a.csv")
    assert not halorun("convert four.tif a.tif flip")
    for axes in "cyx", "zyx":
        assert "alpha" not in halorun(f"convert --axes {axes} four.tif a.npy blur"), axes
        assert_allclose(numpy.load("a.npy")[0], numpy.load("b.npy"))


def places_of_slices() -> None:
    mask = numpy.zeros((20, 20, 6), "u1")
    mask[4:8, 10:12] = 1
    save("mask.nii", mask)
    by_job = {
        "measure --page all mask.nii mask.nii a.csv": range(6),
        "convert --table a.csv mask.nii a.nii flip:x components": range(6),
        "convert --table a.csv mask.nii a.nii resize:planes=3,filter=nearest-exact components": [0.5, 2.5, 4.5],
    }
    for job, depths in by_job.items():
        halorun(job)
        places = [[float(row["patient_" + axis]) for axis in "xyz"] for row in csv.DictReader(Path("a.csv").read_text().splitlines())]
        assert_allclose(places, [(TILTED @ [5.5, 10.5, z, 1])[:3] for z in depths], atol=1e-4, err_msg=job)


def numbers_of_planes() -> None:
    spots = numpy.kron(NOISE.random((12, 12, 6)) < 0.2, numpy.ones((3, 3, 1))).astype("u1")
    save("spots.nii", spots)
    save("classes.nii", spots * numpy.kron(NOISE.integers(1, 4, (12, 12, 6)), numpy.ones((3, 3, 1))).astype("u1"))
    halorun("convert spots.nii counted.nii components")
    assert "plane by plane" in halorun("measure spots.nii counted.nii a.csv")
    assert "plane by plane" not in halorun("measure spots.nii classes.nii a.csv")


def control_points() -> None:
    points = [n for x, y in ((0, 0), (200, 0), (0, 200)) for n in (x, y, 0, 10 + x / 1e4, 50 - y / 1e4, 0)]
    tifffile.imwrite("radar.tif", numpy.ones((200, 200), "u2"), extratags=[(33922, "d", len(points), points, True)])
    for place, may_be_degrees in ("10.01, 49.99", True), ("10, 150", False):
        geometry = f'{{"type": "Point", "coordinates": [{place}]}}'
        Path("a.geojson").write_text(f'{{"type": "Feature", "properties": {{}}, "geometry": {geometry}}}')
        assert ("control points" in halorun("measure --overlap each radar.tif a.geojson a.csv")) == may_be_degrees


with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    fills()
    nodata_as_a_fill()
    only_the_outside_is_filled()
    spoiled_masks()
    classes()
    precision()
    missing_samples()
    stored_numbers_in_a_function()
    four_channels()
    places_of_slices()
    numbers_of_planes()
    control_points()
