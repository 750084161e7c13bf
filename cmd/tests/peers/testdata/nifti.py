"""Compares the voxels and affines of NIfTI files with nibabel. Usage: nifti.py HALORUN [CHECK...]"""

import csv
import gzip
import itertools
import json
import os
import subprocess
import sys
import tempfile
import traceback
from collections.abc import Callable
from pathlib import Path
from typing import Any

import nibabel
import numpy
from numpy.testing import assert_allclose, assert_array_equal

PROGRAM = os.path.abspath(sys.argv[1])
CHECKS: dict[str, Callable[[], None]] = {}
STRAIGHT = numpy.array([[-0.7, 0, 0, 30], [0, 0.9, 0, -9], [0, 0, 2.5, 100], [0, 0, 0, 1]])
OBLIQUE = nibabel.affines.from_matvec(nibabel.eulerangles.euler2mat(0.3, -0.2, 2.5), [1, 2, 3]) @ STRAIGHT
RANDOM = numpy.random.default_rng(1)


def check(function: Callable[[], None]) -> None:
    CHECKS[function.__name__] = function


def halorun(line: str, status: int = 0) -> str:
    done = subprocess.run([PROGRAM, *line.split()], capture_output=True, text=True, check=False)
    assert done.returncode == status, f"{line}: status {done.returncode}: {done.stderr}"
    return done.stdout + done.stderr


def refused(line: str, words: str, status: int = 3) -> None:
    text = halorun(line, status)
    assert words in text and text.count("\n") == 1, text


def noise(*shape: int, kind: str = "i2") -> Any:
    return RANDOM.integers(0, 120, shape).astype(kind)


def save(name: str, voxels: Any, affine: Any = OBLIQUE) -> Any:
    nibabel.Nifti1Image(voxels, affine, dtype=voxels.dtype).to_filename(name)
    return nibabel.load(name, mmap=False)


def same(name: str, voxels: Any, affine: Any) -> Any:
    got = nibabel.load(name, mmap=False)
    assert got.shape == voxels.shape, (got.shape, voxels.shape)
    assert_array_equal(got.dataobj, voxels)
    assert_allclose(got.affine, affine, atol=2e-5)
    if got.header["qform_code"]:
        assert_allclose(got.get_qform(), affine, atol=1e-3)
    return got


def same_as(name: str, want: Any) -> Any:
    return same(name, numpy.asarray(want.dataobj), want.affine)


def rows(name: str) -> list[dict[str, str]]:
    return list(csv.DictReader(Path(name).read_text().splitlines()))


@check
def types() -> None:
    rgb = [(c, "u1") for c in "RGB"]
    kinds: list[Any] = ["u1", "i1", "u2", "i2", "u4", "i4", "u8", "i8", "f4", "f8", rgb, [*rgb, ("A", "u1")]]
    for i, kind in enumerate(map(numpy.dtype, kinds)):
        voxels = noise(7, 5, 3, kind.itemsize, kind="u1").view(kind)[..., 0]
        image = [nibabel.Nifti1Image, nibabel.Nifti2Image][i // 2 % 2]
        name, out = ["a.nii", "a.nii.gz"][i % 3 > 0], [f"{i}.nii", f"{i}.nii.gz"][i % 2]
        image(voxels, OBLIQUE, image.header_class(endianness="<>"[i % 2]), dtype=kind).to_filename(name)
        halorun(f"convert {name} {out}")
        assert same(out, voxels, OBLIQUE).get_data_dtype() == kind


@check
def shapes() -> None:
    for i, shape in enumerate([(7, 5), (7, 5, 1), (7, 5, 3, 1), (7, 5, 3, 4), (7, 5, 1, 4), (7, 5, 3, 1, 3), (7, 5, 3, 2, 2), (7, 5, 1, 1, 2)]):
        want = save("a.nii.gz", noise(*shape, kind="u1"))
        halorun(f"convert a.nii.gz {i}.nii.gz")
        same_as(f"{i}.nii.gz", want)
    nibabel.Nifti2Image(noise(40000, 2, 2), STRAIGHT).to_filename("long.nii")
    halorun("convert long.nii out.nii")
    assert isinstance(same_as("out.nii", nibabel.load("long.nii")), nibabel.Nifti2Image)


@check
def header() -> None:
    for i, (qform, sform) in enumerate([(1, 4), (1, 0), (0, 0)]):
        image = nibabel.Nifti1Image(noise(7, 5, 3, 2), None)
        image.set_qform(OBLIQUE, qform)
        image.set_sform(STRAIGHT, sform)
        image.header.set_xyzt_units("micron", "msec")
        image.header.set_slope_inter(0.3, -1024)
        image.header["pixdim"][4], image.header["descrip"] = 750, b"text"
        image.header.extensions.append(nibabel.nifti1.Nifti1Extension(6, b"comment"))
        image.to_filename("a.nii")
        want = nibabel.load("a.nii", mmap=False)
        said = halorun(f"convert a.nii {i}.nii")
        assert "extensions" in said and "descrip" in said and ("qform" in said) == (i == 0), said
        got = same_as(f"{i}.nii", want)
        assert got.header.get_xyzt_units() == ("micron", "msec") and got.header.get_zooms()[3] == 750
        assert got.get_data_dtype() == "i2" and got.header["sform_code"] == (sform or qform)
        facts = json.loads(halorun("info --json a.nii"))[0]["scan"]
        assert facts["orientation"] == "".join(nibabel.aff2axcodes(want.affine))
    halorun("convert a.nii cut.nii crop:x=2,z=1")
    same_as("cut.nii", want.slicer[2:, :, 1:])
    assert "scale and offset dropped" in halorun("convert --project sum a.nii sum.nii")
    assert "scale and offset" not in halorun("convert --project sum --unscale a.nii real-sum.nii")
    assert "scale and offset" not in halorun("convert --project max a.nii max.nii")
    halorun("convert --unscale a.nii real.nii")
    assert_allclose(nibabel.load("real.nii").dataobj, want.dataobj, rtol=1e-6)


@check
def along_z() -> None:
    voxels = numpy.full((12, 150, 9, 2), -1000, "i2")
    voxels[..., 1] = 500
    voxels[2:7, 70:140, 1:4, 0] = noise(5, 70, 3)
    voxels[4:9, 3:80, 3:6, 1] = noise(5, 77, 3)
    a = save("a.nii.gz", voxels)
    box = a.slicer[2:9, 3:140, 1:6]
    for i, (words, want) in enumerate([
        ("trim:over=volume", box),
        ("flip:z", a.slicer[:, :, 8::-1]),
        ("flip:z crop:z=5,planes=1", a.slicer[:, :, 3:2:-1]),
        ("-n 3 flip:z border:front=2,type=replicate trim:over=volume", box.slicer[:, :, 4::-1]),
    ]):
        halorun(f"convert a.nii.gz {i}.nii {words}")
        same_as(f"{i}.nii", want)
    modes: dict[str, Any] = {"replicate": "edge", "reflect": "symmetric", "reflect-101": "reflect"}
    for kind in ["constant", "wrap", *modes]:
        halorun(f"convert -n 2 a.nii.gz {kind}.nii border:left=1,front=3,back=8,type={kind}")
        padded = numpy.pad(voxels, [(1, 0), (0, 0), (3, 8), (0, 0)], modes.get(kind, kind))
        same(f"{kind}.nii", padded, a.affine @ nibabel.affines.from_matvec(numpy.eye(3), [-1, 0, -3]))


@check
def sides_and_places() -> None:
    a = save("a.nii", noise(12, 12, 12))
    assert "--strip=text" in halorun("convert --strip a.nii bare.nii")
    header = nibabel.load("bare.nii").header
    assert header["sform_code"] == header["qform_code"] == 0
    for name, chain in {"blurred": "blur", "x": "crop:width=5,height=5", "z": "flip:z"}.items():
        said = halorun(f"convert bare.nii {name}.nii {chain}")
        assert ("assumed" in said) == (nibabel.load(f"{name}.nii").header["sform_code"] != 0), said
    halorun("convert --reslice RAS,1mm --nodata -1024 a.nii filled.nii calc:expr=b1")
    assert nibabel.load("filled.nii").dataobj[0, 0, 0] == -1024
    save("nan.nii", numpy.full((4, 4, 4), numpy.nan, "f4"))
    halorun("convert --reslice RAS nan.nii turned.nii calc:expr=b1")
    assert numpy.isnan(nibabel.load("turned.nii").dataobj).all()
    halorun("convert --strip=text a.nii text.nii")
    same_as("text.nii", a)
    for i, size in enumerate(["width=4", "planes=4", "width=4,planes=4"]):
        assert halorun(f"convert a.nii {i}.nii resize:{size},filter=nearest").count("nearest-exact") == 1


@check
def moves() -> None:
    a = save("a.nii.gz", noise(12, 10, 8))
    for i, (words, want) in enumerate([
        ("crop:x=2,y=3,width=5,height=4,z=1,planes=6", a.slicer[2:7, 3:7, 1:7]),
        ("flip", a.as_reoriented([[0, -1], [1, 1], [2, 1]])),
        ("transpose", a.as_reoriented([[1, 1], [0, 1], [2, 1]])),
        ("rotate:90", a.as_reoriented([[1, 1], [0, -1], [2, 1]])),
        ("--page 3-5", a.slicer[:, :, 2:5]),
        ("--page 4", a.slicer[:, :, 3:4]),
        ("crop:z=5,planes=1", a.slicer[:, :, 5:6]),
    ]):
        halorun(f"convert a.nii.gz {i}.nii {words}")
        same_as(f"{i}.nii", want)
    halorun("convert a.nii.gz max.nii --project max")
    same("max.nii", numpy.max(a.dataobj, 2, keepdims=True), a.affine)
    halorun("convert a.nii.gz part.nii crop:z=3 project:max")
    same("part.nii", numpy.max(a.dataobj[:, :, 3:], 2, keepdims=True), a.slicer[:, :, 3:].affine)
    series = save("series.nii", noise(12, 10, 8, 2))
    halorun("convert series.nii each.nii --project max")
    same("each.nii", numpy.max(series.dataobj, 2, keepdims=True), a.affine)

    def ramp(shape: Any, affine: Any) -> Any:
        return nibabel.affines.apply_affine(affine, numpy.moveaxis(numpy.indices(shape), 0, -1)) @ [1, 3, 7]

    save("ramp.nii", ramp(a.shape, a.affine).astype("f4"))
    halorun("convert ramp.nii large.nii resize:width=24,height=15,planes=20,filter=linear")
    got, inner = nibabel.load("large.nii"), (slice(2, -2),) * 3
    assert_allclose(got.get_fdata()[inner], ramp((24, 15, 20), got.affine)[inner], atol=1e-3)


@check
def other_formats() -> None:
    a = save("a.nii", noise(12, 10, 8))
    for i, name in enumerate(["b.ome.tif", "b.ome.zarr"]):
        assert "affine" in halorun(f"convert a.nii {name}")
        halorun(f"convert {name} {i}.nii")
        same(f"{i}.nii", numpy.asarray(a.dataobj), numpy.diag([0.7, 0.9, 2.5, 1]))
    numpy.save("c.npy", numpy.asarray(a.dataobj).T)
    halorun("convert --axes zyx c.npy c.nii")
    same("c.nii", numpy.asarray(a.dataobj), numpy.eye(4))
    Path("reader.py").write_text(READER)
    halorun(f"convert --python {sys.executable} --reader @reader.py a.nii d.nii crop:x=1,z=2")
    same_as("d.nii", a.slicer[1:, :, 2:])


READER = """
import nibabel, numpy
class Volume(numpy.ndarray): pass
def load(path):
    image = nibabel.load(path)
    volume = numpy.asarray(image.dataobj).T.view(Volume)
    volume.axes, volume.affine = "zyx", image.affine
    return volume
"""


@check
def partners() -> None:
    a, b = save("a.nii.gz", noise(12, 10, 8)), save("b.nii", noise(12, 10, 8))
    signs = itertools.cycle(itertools.product([1, -1], repeat=3))
    for i, order in enumerate(2 * list(itertools.permutations(range(3)))):
        b.as_reoriented(list(zip(order, next(signs), strict=True))).to_filename("turned.nii.gz")
        halorun(f"convert --with b=turned.nii.gz a.nii.gz {i}.nii calc:expr=b1-b")
        same(f"{i}.nii", a.get_fdata() - b.get_fdata(), a.affine)
    halorun("convert --with b=turned.nii.gz --page 3-4 a.nii.gz pages.nii calc:expr=b")
    same_as("pages.nii", b.slicer[:, :, 2:4])
    save("oblique.nii", noise(12, 10, 8), STRAIGHT)
    refused("convert --with b=oblique.nii a.nii.gz out.nii calc:expr=b", "oblique to")


@check
def reslice() -> None:
    voxels = noise(12, 10, 8, kind="u2")
    voxels[5, 5, 4] = 65535
    a = save("a.nii.gz", voxels)
    halorun("convert --reslice RAS a.nii.gz ras.nii")
    same_as("ras.nii", nibabel.as_closest_canonical(a))
    halorun("convert -n 3 --reslice a.nii.gz ras.nii back.nii")
    same_as("back.nii", a)

    # Voxels outside are missing, also those of a partner, and a NIfTI has 0 for them.
    a.slicer[2:9, :, 3:6].to_filename("part.nii")
    inside = numpy.zeros(a.shape, bool)
    inside[2:9, :, 3:6] = True
    halorun("convert --reslice a.nii.gz part.nii filled.nii")
    same("filled.nii", voxels * inside, a.affine)
    halorun("convert --reslice a.nii.gz --nodata 999 part.nii 999.nii")
    same("999.nii", numpy.where(inside, voxels, 999), a.affine)
    halorun("convert --reslice a.nii.gz --with p=part.nii ras.nii sum.nii calc:expr=b1+p")
    same("sum.nii", 2.0 * voxels * inside, a.affine)
    halorun("convert --reslice a.nii.gz part.nii plus.nii calc:expr=b1+1")
    same("plus.nii", (voxels + 1.0) * inside, a.affine)
    a.slicer[:, :, 3:6].to_filename("slab.nii")
    halorun("convert --with p=slab.nii a.nii.gz beyond.nii calc:expr=p")
    same("beyond.nii", numpy.where(inside[2], voxels, numpy.nan), a.affine)
    save("ones.nii", numpy.ones(a.shape, "u1"))
    halorun("measure --reslice ones.nii part.nii ones.nii part.csv")
    assert_allclose(float(rows("part.csv")[0]["mean_1"]), voxels[inside].mean(), rtol=1e-6)

    save("labels.nii", noise(12, 10, 8) % 2 * 100)
    assert "look like labels" in halorun("convert --reslice LPS,1mm labels.nii upright.nii")
    upright = nibabel.load("upright.nii", mmap=False)
    assert_allclose(upright.affine[:3, :3], numpy.diag([-1, -1, 1]))
    assert_array_equal(numpy.unique(upright.dataobj), [0, 100])
    said = halorun("convert --grid a.nii.gz part.nii grid.nii")
    assert "--reslice a.nii.gz" in said and "--nodata 0" in said, said


@check
def measure() -> None:
    sheared = STRAIGHT @ [[1, 0, 0, 0], [0, 1, 0.5, 0], [0, 0, 1, 0], [0, 0, 0, 1]]
    for i, affine in enumerate([OBLIQUE, sheared]):
        ct = save("ct.nii.gz", noise(12, 10, 8), affine)
        organs = numpy.zeros(ct.shape, "u1")
        organs[2:9, 1:8, 3:7] = noise(7, 7, 4) % 4
        part = save("all.nii", organs, affine).slicer[2:9, 1:8, 3:7]
        part.as_reoriented([[2, -1], [0, 1], [1, -1]]).to_filename("organs.nii.gz")
        halorun(f"measure ct.nii.gz organs.nii.gz {i}.csv")
        assert len(rows(f"{i}.csv")) == 3
        for row in rows(f"{i}.csv"):
            inside = organs == int(row["label"])
            assert_allclose(float(row["volume_mm3"]), inside.sum() * abs(numpy.linalg.det(affine)), rtol=1e-5)
            assert_allclose(float(row["mean_1"]), ct.get_fdata()[inside].mean(), rtol=1e-5)
    nibabel.Nifti1Image(organs.astype("f8"), sheared, dtype="i2").to_filename("scaled.nii")
    refused("measure ct.nii.gz scaled.nii bad.csv", "not its labels")


@check
def folders() -> None:
    os.mkdir("in")
    a, b = save("in/a.nii.gz", noise(7, 5, 3)), save("in/b.nii", noise(7, 5, 3))
    halorun("convert --page 1 --scale 0,255 in/b.nii in/c.png")
    for i, (words, names) in enumerate([
        ("in/", ["c.png"]),
        ("in/*", ["c.png"]),
        ("in/*.nii.gz", ["a.nii.gz"]),
        ("in/*.nii*", ["a.nii.gz", "b.nii"]),
        ("--format nii in/", ["a.nii", "b.nii", "c.nii"]),
    ]):
        said = halorun(f"convert {words} {i}/")
        assert ("2 files left out: .nii, .nii.gz" in said) == (i < 2), said
        assert sorted(n for n in os.listdir(str(i)) if n[0] != ".") == names, (words, os.listdir(str(i)))
    same_as("4/a.nii", a)
    both = numpy.stack([a.dataobj, b.dataobj], -1)
    halorun("convert --stack t in/*.nii* t.nii.gz")
    same("t.nii.gz", both, a.affine)
    halorun("convert --stack c in/*.nii* c.nii.gz")
    same("c.nii.gz", both[:, :, :, None], a.affine)
    b.as_reoriented([[0, 1], [1, 1], [2, -1]]).to_filename("in/d.nii")
    refused("convert --stack t in/*.nii* bad.nii", "another place")
    for z in range(2):
        a.slicer[:, :, 2 * z : 2 * z + 1].to_filename(f"slice{z}.nii")
    halorun("convert --stack z slice*.nii z.nii")
    same_as("z.nii", a.slicer[:, :, ::2])


@check
def damage() -> None:
    save("a.nii", noise(40, 30, 8))
    whole = Path("a.nii").read_bytes()
    packed = gzip.compress(whole)
    wrong = packed[:-8] + bytes(4) + packed[-4:]
    for data in [whole[:100], whole[:-1], packed[:200], packed[:-500], packed[:-3], wrong, gzip.compress(whole[:-1])]:
        Path("bad.nii.gz").write_bytes(data)
        refused("convert bad.nii.gz out.nii", "damaged NIfTI")
        assert not Path("out.nii").exists()


@check
def faults() -> None:
    save("a.nii.gz", noise(200, 150, 12))
    save("b.nii", noise(200, 150, 12)).as_reoriented([[2, -1], [1, 1], [0, 1]]).to_filename("b.nii.gz")
    job = "--with b=b.nii.gz a.nii.gz {}.nii.gz calc:expr=b1+b resize:width=100,height=75,planes=20"
    halorun("convert -n 1 " + job.format("want"))
    for i, words in enumerate(["-n 3", "-n 3 --inject kill:rank=1,at=compute", "-n 2 --inject kill:rank=0,at=write"]):
        halorun(f"convert {words} " + job.format(i))
        assert Path(f"{i}.nii.gz").read_bytes() == Path("want.nii.gz").read_bytes()

    halorun("convert -n 1 a.nii.gz blurred.nii.gz blur")
    stop = "--checkpoint all --max-restarts 0 -n 2 --inject kill:rank=1,at=compute,tile=3"
    assert "halorun resume" in halorun(f"convert {stop} a.nii.gz resumed.nii.gz blur", 5)
    halorun("convert --resume -n 3 --report report.json a.nii.gz resumed.nii.gz blur")
    assert '"tiles_restored": 0' not in Path("report.json").read_text()
    assert Path("resumed.nii.gz").read_bytes() == Path("blurred.nii.gz").read_bytes()


def main() -> None:
    failed = False
    for name in sys.argv[2:] or CHECKS:
        with tempfile.TemporaryDirectory() as folder:
            os.chdir(folder)
            try:
                CHECKS[name]()
            except AssertionError:
                traceback.print_exc()
                failed = True
    sys.exit(failed)


main()
