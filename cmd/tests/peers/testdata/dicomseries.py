"""Writes odd DICOM studies with pydicom 2 or 3, and checks what the reader dicom makes of them.

Usage: dicomseries.py HALORUN [CHECK...]
"""

import importlib
import io
import json
import os
import pathlib
import re
import shutil
import struct
import subprocess
import sys
import warnings
from typing import Any
from unittest import mock

import numpy
import pydicom
import pydicom.encaps
from pydicom import uid

warnings.simplefilter("ignore")
HALORUN, SECRET, STUDY = os.path.abspath(sys.argv[1]), "Mustermann", "2.25.4711081547110815"
READERS = pathlib.Path(__file__).resolve().parents[4] / "internal/worker/readers"
rng = numpy.random.default_rng(89)
sys.dont_write_bytecode, sys.path[0] = True, str(READERS)
by_dicom = importlib.import_module("by_dicom")


def halorun(*args, fails=False, reader="dicom", verb="convert"):
    done = subprocess.run([HALORUN, verb, "--python", sys.executable, "--reader", reader, *args], capture_output=True, text=True, check=False)
    said = done.stdout + done.stderr
    assert bool(done.returncode) == fails, said
    assert SECRET not in said and STUDY not in said and "Traceback" not in said, said
    return done.stdout or done.stderr


def dataset(**values):
    d = pydicom.Dataset()
    d.update({name: value for name, value in values.items() if value is not None})
    return d


def save(path, pixels, syntax=uid.ExplicitVRLittleEndian, **values):
    """pixels has the axes y, x and samples, perhaps after frames."""
    usual = {
        "SOPClassUID": uid.CTImageStorage, "SOPInstanceUID": f"2.25.{rng.integers(1 << 60)}", "StudyInstanceUID": STUDY,
        "SeriesInstanceUID": f"{STUDY}.{values.get('SeriesNumber', 2)}", "SeriesNumber": 2, "Modality": "CT",
        "PatientName": SECRET, "PatientID": SECRET, "SeriesDescription": SECRET, "ProtocolName": SECRET,
    }  # fmt: skip
    if pixels is not None:
        usual |= {
            "Rows": pixels.shape[-3], "Columns": pixels.shape[-2], "SamplesPerPixel": pixels.shape[-1], "PlanarConfiguration": 0,
            "NumberOfFrames": len(pixels) if pixels.ndim == 4 else None, "PixelData": pixels.tobytes(),
            "PhotometricInterpretation": "RGB" if pixels.shape[-1] == 3 else "MONOCHROME2", "PixelRepresentation": int(pixels.dtype.kind == "i"),
            "BitsAllocated": 8 * pixels.itemsize, "BitsStored": min(12, 8 * pixels.itemsize), "HighBit": min(12, 8 * pixels.itemsize) - 1,
        }  # fmt: skip
    d = dataset(**(usual | values))
    d.file_meta = pydicom.dataset.FileMetaDataset()
    d.file_meta.TransferSyntaxUID = syntax
    d.is_little_endian, d.is_implicit_VR = syntax != uid.ExplicitVRBigEndian, syntax == uid.ImplicitVRLittleEndian
    if "PixelData" in d:
        d["PixelData"].VR, d["PixelData"].is_undefined_length = "OB" if syntax.is_compressed else "OW", syntax.is_compressed
    os.makedirs(os.path.dirname(path) or ".", exist_ok=True)
    d.save_as(path, write_like_original=False)


def noise(*shape):
    return rng.integers(0, 4096, (*shape, 1), "u2")


def series(prefix, depths, orientation=(1, 0, 0, 0, 1, 0), along=(0, 0, 1), size=(10, 12), each=lambda n: {}, **values):
    """Writes slices under shuffled names and numbers, and returns their samples and paths."""
    pixels, numbers = noise(len(depths), *size), rng.permutation(len(depths))
    paths = [f"{prefix}{number}" for number in numbers]
    for n, depth in enumerate(depths):
        position = (numpy.array([-10, 20, 30]) + depth * numpy.array(along)).round(5).tolist()
        place = {"ImagePositionPatient": position, "ImageOrientationPatient": list(orientation), "PixelSpacing": [0.5, 0.75]}
        save(paths[n], pixels[n], InstanceNumber=int(numbers[n]), **(place | values | each(n)))
    return pixels[..., 0].astype(float), paths


def same(path, want, atol=0):
    got = numpy.load(path).squeeze()
    assert got.shape == numpy.squeeze(want).shape, got.shape
    numpy.testing.assert_allclose(got, numpy.squeeze(want), rtol=1e-6, atol=atol)


def outputs(folder):
    return sorted(str(path.relative_to(folder)) for path in pathlib.Path(folder).rglob("*.npy"))


def opened(paths):
    """Returns the array that the reader itself makes of some files."""
    names = [path if "://" in path else os.path.abspath(path) for path in paths]
    headers = json.dumps([by_dicom.halorun_header(name) for name in names])
    assert SECRET not in headers and STUDY not in headers and "/" not in headers, headers
    [image] = by_dicom.group_files(names, json.loads(headers))
    assert [image] == by_dicom.group_files(names)
    return by_dicom.load(names[0], json.loads(json.dumps(image)))[0]()


def read_all(image: Any) -> numpy.ndarray:
    return image[tuple(slice(0, size) for size in image.shape)].squeeze()


def check_study():
    slopes = rng.integers(1, 9, 5) / 4
    ct, _ = series("study/IM", range(7), RescaleSlope=1, RescaleIntercept=-1024, syntax=uid.ImplicitVRLittleEndian)
    pet, paths = series("study/a/x.", range(5), size=(6, 4), SeriesNumber=3, Modality="PT", each=lambda n: {"RescaleSlope": slopes[n], "RescaleIntercept": n})
    os.rename(paths[0], "study/a/notes.txt")
    shutil.copy(paths[1], "study/a/copy")
    mr = {"SeriesNumber": 4, "Modality": "MR", "syntax": uid.DeflatedExplicitVRLittleEndian}
    echoes = [series(f"study/e{n}-", range(3), EchoTime=5 * n, **mr)[0] for n in (1, 2)]
    scout, _ = series("study/scout", [0], orientation=(0, 1, 0, 0, 0, -1), EchoTime=99, **mr)
    times = [series(f"study/t{n}-", range(3), SeriesNumber=5, AcquisitionNumber=n + 9)[0] for n in range(2)]
    save("study/report", None, SOPClassUID=uid.BasicTextSRStorage)
    pathlib.Path("study/README").write_text("no image")

    said = halorun("-n", "2", "--format", "npy", "--report", "report.json", "study/", "out/")
    want = {
        "a/series-003-PT": pet * slopes[:, None, None] + numpy.arange(5)[:, None, None], "series-002-CT": ct - 1024,
        "series-004-MR-1": echoes[0], "series-004-MR-2": echoes[1], "series-004-MR-3": scout, "series-005-CT": times,
    }  # fmt: skip
    assert outputs("out") == [f"{name}.npy" for name in want], outputs("out")
    for name, samples in want.items():
        same(f"out/{name}.npy", samples)
    for text in "2 files left out", "about the patient", "differ in echo and orientation", "along t", "copies":
        assert text in said, said

    assert "--series" in halorun("study/", "one.npy", fails=True)
    assert "--series" in halorun("study/", "one.png", fails=True)
    halorun("--series", "0", "study/", "one.npy")
    assert pathlib.Path("one.npy").read_bytes() == pathlib.Path("out/series-002-CT.npy").read_bytes()
    assert json.loads(halorun("--json", "study/", verb="info"))[0]["series"] == 6
    for whole in "all.ome.tif", "all.ome.zarr":
        halorun("-n", "2", "study/", whole)
        subprocess.run([HALORUN, "convert", "--quiet", "--overwrite", "--series", "4", whole, "back.npy"], check=True)
        same("back.npy", times)
    for path in pathlib.Path().rglob("*"):
        if path.is_file() and path.parts[0] != "study":
            assert SECRET.encode() not in path.read_bytes() and STUDY.encode() not in path.read_bytes(), path


def check_place():
    across, down = numpy.array([0.6, 0.8, 0]), numpy.array([0, 0, -1])
    for name, along in ("oblique", numpy.cross(across, down)), ("tilted", numpy.cross(across, down) + 0.3 * down):
        pixels, paths = series(f"{name}/", [7.5, 5, 2.5, 0], (*across, *down), along)
        image = opened(paths)
        corner = [-10, 20, 30] + 11 * 0.75 * across + 9 * 0.5 * down + 7.5 * along
        numpy.testing.assert_allclose(numpy.array(image.affine) @ [11, 9, 3, 1], [-corner[0], -corner[1], corner[2], 1], atol=1e-4)
        assert image.pixel_size == [0.75, 0.5, 2.5]
        assert ("gantry tilt of 16.7" in halorun(name, f"{name}.npy")) == (name == "tilted")
        same(f"{name}.npy", pixels[::-1])

    for name, depths, text in ("gap", [0, 1, 2, 4, 5], "a gap of 2 mm"), ("uneven", [0, 1, 2, 3.4, 4.8], "uneven steps"):
        _, paths = series(f"{name}/", depths)
        assert text in halorun(name, f"{name}.npy")
        numpy.testing.assert_allclose(numpy.diag(opened(paths).affine), [-0.75, -0.5, depths[-1] / 4, 1])
    series("both/a", range(3))
    series("both/b", [0, 1, 3], SeriesNumber=3)
    assert halorun("both", "both.ome.tif").count("series 1: the slices have uneven steps") == 1
    series("double/", [0, 1, 1, 2])
    assert "doubles" in halorun("double", "double.npy", fails=True)


def check_nifti():
    mr = {"Modality": "MR", "RepetitionTime": 2000}
    pixels = [series(f"study/{n}-", [0, 2.5, 5], AcquisitionTime=time, **mr)[0] for n, time in enumerate(["115959", "120001.01", "120003"])]
    assert "times" not in halorun("--format", "nii", "study/", "out/")
    written = pathlib.Path("out/series-002-MR.nii").read_bytes()
    assert struct.unpack_from("<4f", written, 80) == (0.75, 0.5, 2.5, 2)  # pixdim
    assert struct.unpack_from("<12f", written, 280) == (-0.75, 0, 0, 10, 0, -0.5, 0, -20, 0, 0, 2.5, 30)  # sform
    assert written[352:] == numpy.array(pixels, "<u2").tobytes() and SECRET.encode() not in written


def check_times():
    for name, clocks, step in ("midnight", ["235955", "000000", "000005"], 5), ("stopped", ["120000"] * 3, 2):
        paths = []
        for n, clock in zip((1, 3, 4), clocks):
            paths += series(f"{name}/{n}-", range(2), AcquisitionTime=clock, TemporalPositionIdentifier=n, RepetitionTime=2000)[1]
        image = opened(paths)
        assert image.times == [0, step, 2 * step], image.times
        assert "temporal positions have a gap" in str(image.notices)


def check_doubles():
    samples = numpy.full((4, 4), 16777217.25)
    save("map.dcm", None, Rows=4, Columns=4, BitsAllocated=64, DoubleFloatPixelData=samples.tobytes())
    halorun("map.dcm", "map.npy")
    assert numpy.load("map.npy").tolist() == samples.tolist()


def check_uid_as_name():
    save("in/1.2.3.4", noise(4, 4))
    halorun("--format", "npy", "in", "out")
    assert outputs("out") == ["1.2.3.4.npy"], outputs("out")


def check_choice():
    def convert(python, *names):
        return subprocess.run([HALORUN, "convert", "--python", python, *names], capture_output=True, text=True, check=False)

    pixels = noise(5, 4)
    save("IM1", pixels)
    assert "--reader dicom" in convert(sys.executable, "--verbose", "IM1", "one.npy").stderr
    same("one.npy", pixels)

    bare = pathlib.Path("bare").resolve()
    bare.write_text(f'#!/bin/sh\nexec "{sys.executable}" -S "$@"\n')
    bare.chmod(0o755)
    [line] = convert(bare, "IM1", "none.npy").stderr.splitlines()
    assert "install" in line and "pydicom" in line, line


def check_files():
    grey, colour, signed = noise(9, 7), rng.integers(0, 256, (3, 5, 7, 3), "u1"), noise(4, 4).astype("i2") - 2048
    save("in/chest.dcm", grey | 0xF000, PhotometricInterpretation="MONOCHROME1")
    save("in/cine.dcm", colour, FrameTime=40, PlanarConfiguration=1, PixelData=colour.transpose(0, 3, 1, 2).tobytes())
    save("in/signed.dcm", signed & 0xFFF)

    pixels, order = noise(2, 3, 6, 8), rng.permutation(6)
    frames = [
        dataset(
            FrameContentSequence=[dataset(TemporalPositionIndex=int(n // 3 + 1))],
            PlanePositionSequence=[dataset(ImagePositionPatient=[0, 0, 2.0 * (n % 3)])],
            PixelValueTransformationSequence=[dataset(RescaleSlope=int(n + 1), RescaleIntercept=-5)],
        )
        for n in order
    ]
    shared = dataset(PlaneOrientationSequence=[dataset(ImageOrientationPatient=[1, 0, 0, 0, 1, 0])], PixelMeasuresSequence=[dataset(PixelSpacing=[1, 1])])
    save("in/enhanced", pixels.reshape(6, 6, 8, 1)[order], SeriesNumber=7, SharedFunctionalGroupsSequence=[shared], PerFrameFunctionalGroupsSequence=frames)

    assert "MONOCHROME1" in halorun("--format", "npy", "in", "out")
    same("out/chest.npy", 4095 - grey)
    same("out/signed.npy", signed)
    same("out/series-007-CT.npy", pixels * numpy.arange(1, 7).reshape(2, 3, 1, 1, 1) - 5)
    assert sorted(numpy.load("out/cine.npy").ravel()) == sorted(colour.ravel())
    halorun("--page", "2", "in/cine.dcm", "frame.ppm")
    assert pathlib.Path("frame.ppm").read_bytes().endswith(colour[1].tobytes())
    halorun("in/enhanced", "alone.npy")
    assert pathlib.Path("alone.npy").read_bytes() == pathlib.Path("out/series-007-CT.npy").read_bytes()


def check_slide():
    pixels = rng.integers(0, 256, (48, 64, 3), "u1")
    for name, level, flavour in ("a", pixels[::2, ::2][:16], "LABEL"), ("b", pixels[::3, ::2], "VOLUME"), ("c", pixels, "VOLUME"):
        height, width, _ = level.shape
        save(
            f"slide/{name}", level.reshape(-1, 16, width // 16, 16, 3).swapaxes(1, 2).reshape(-1, 16, 16, 3),
            SOPClassUID=uid.VLWholeSlideMicroscopyImageStorage, ImageType=["ORIGINAL", "PRIMARY", flavour, "NONE"],
            DimensionOrganizationType="TILED_FULL", TotalPixelMatrixRows=height - 1, TotalPixelMatrixColumns=width - 3,
            SharedFunctionalGroupsSequence=[dataset(PixelMeasuresSequence=[dataset(PixelSpacing=[0.0005, 0.00025])])],
        )  # fmt: skip
    assert "1 file left out" in halorun("slide", "slide.npy")
    same("slide.npy", pixels[:-1, :-3])
    [info] = json.loads(halorun("--json", "slide", verb="info"))
    assert len(info["levels"]) == 2 and (info["pixel_size"]["x"], info["pixel_size"]["y"]) == (0.25, 0.5), info


def check_damage():
    good, _ = series("study/good", range(3))
    _, paths = series("study/bad", range(3), SeriesNumber=3)
    content = pathlib.Path(paths[2]).read_bytes()
    pathlib.Path(paths[2]).write_bytes(content[:-9])
    said = halorun("--format", "npy", "study", "out", fails=True)
    assert f"{os.path.basename(paths[2])} is cut off" in said and outputs("out") == ["series-002-CT.npy"], said
    halorun("--series", "0", "study", "good.npy")
    same("good.npy", good)

    for n, path in enumerate(paths):
        os.renames(path, f"numbered/IM{n}")
    for rest in b"", content[:200]:
        pathlib.Path("numbered/IM2").write_bytes(rest)
        said = halorun("--overwrite", "--format", "npy", "numbered", "short", fails=bool(rest))
        assert "may lack a slice: IM2" in said, said

    save("film.dcm", noise(4, 4), syntax=uid.UID("1.2.840.10008.1.2.4.102"), PixelData=pydicom.encaps.encapsulate([bytes(20)]))
    save("noise.dcm", noise(4, 4), syntax=uid.JPEGBaseline8Bit, PixelData=pydicom.encaps.encapsulate([bytes(20)]))
    pathlib.Path("quoted.dcm").write_bytes(content.replace(b"-10.0\\20.0", SECRET.encode()))
    for name in "film.dcm", "noise.dcm", "quoted.dcm":
        said = halorun("--quiet", name, "out.npy", fails=True)
        assert len(said.splitlines()) == 1 and name in said, said

    # No damage may give another kind of error, which could quote the file.
    for n in range(400):
        damaged = bytearray(content[: None if n % 4 else rng.integers(132, len(content))])
        damaged[rng.integers(132, len(damaged) + 1) - 1] = rng.integers(256)
        pathlib.Path(f"fuzzed{n}").write_bytes(damaged)
        try:
            image = by_dicom.load(os.path.abspath(f"fuzzed{n}"))[0]()
            read_all(image)
        except by_dicom.DicomError as error:
            assert SECRET not in str(error)


def check_changes():
    def computed():
        halorun("--update", "--format", "npy", "--report", "report.json", "study", "out")
        assert outputs("out") == ["series-002-CT.npy", "series-003-CT.npy"]
        return json.loads(pathlib.Path("report.json").read_text())["pictures"]["done"]

    series("study/other", range(2), SeriesNumber=3)
    pixels, paths = series("study/", range(4))
    os.rename(paths[3], "last")
    assert [computed(), computed()] == [2, 0]
    os.symlink(os.path.abspath("last"), "study/!")
    assert computed() == 1
    same("out/series-002-CT.npy", pixels)
    halorun("--series", "0", "study", "linked.npy")
    same("linked.npy", pixels)
    os.remove(paths[0])
    assert computed() == 1
    same("out/series-002-CT.npy", pixels[1:])
    save(paths[1], numpy.zeros((10, 12, 1), "u2"), ImagePositionPatient=[-10, 20, 31], ImageOrientationPatient=[1, 0, 0, 0, 1, 0], PixelSpacing=[0.5, 0.75])
    assert computed() == 1
    assert not numpy.load("out/series-002-CT.npy")[0].any()


def check_faults():
    _, paths = series("study/", range(12), size=(70, 40))
    halorun("-n", "1", "study", "want.ome.tif", "blur:size=3")
    want = pathlib.Path("want.ome.tif").read_bytes()
    kill = ["-n", "2", "--inject", "kill:rank=1,at=compute"]
    halorun(*kill, "study", "killed.ome.tif", "blur:size=3")
    halorun(*kill, "--split-pixels", "100", "--format", "ome-tiff", "study", "out", "blur:size=3")
    for name in "killed.ome.tif", "out/series-002-CT.ome.tif":
        assert pathlib.Path(name).read_bytes() == want, name

    job = ["--checkpoint", "all", "study", "resumed.ome.tif", "blur:size=3"]
    halorun("-n", "2", "--inject", "kill:at=rename", *job, fails=True)
    os.rename(paths[-1], "last")
    assert "12 files" in halorun("--resume", *job, fails=True)
    os.rename("last", paths[-1])
    halorun("--resume", *job)
    assert pathlib.Path("resumed.ome.tif").read_bytes() == want


OWN_READER = """
import os, numpy

def group_files(paths):
    for well in "AB":
        yield {"name": well, "files": [path for path in paths if os.path.basename(path)[0] == well], "factor": 2}

class Stack(numpy.ndarray):
    axes, chunks, series_name = "zyx", (2, 4, 4), "first"

def load(name, image):
    stack = numpy.array([numpy.load(path) for path in image["files"]]) * image["factor"]
    return [stack.view(Stack), lambda: stack[:, :3, 1:].view(Stack)]
"""


def compressed(frame: numpy.ndarray, syntax: uid.UID) -> tuple[bytes, numpy.ndarray]:
    """Returns a compressed frame, and the samples that it decodes to."""
    if syntax == uid.RLELossless:  # a segment for each byte of a sample, with a literal run for each row
        planes = (frame >> 8).astype("u1"), frame.astype("u1")
        high, low = (b"".join(bytes([len(row) - 1]) + row.tobytes() for row in plane) for plane in planes)
        return struct.pack("<3I52x", 2, 64, 64 + len(high)) + high + low, frame

    from PIL import Image

    file = io.BytesIO()
    Image.fromarray(frame.squeeze()).save(file, "JPEG" if syntax == uid.JPEGBaseline8Bit else "JPEG2000", no_jp2=True)
    return file.getvalue(), numpy.asarray(Image.open(file))


def check_compressed() -> None:
    deep = noise(3, 40, 48)
    shallow = (deep >> 4).astype("u1")
    for syntax, pixels, fragments in (uid.RLELossless, deep, 1), (uid.JPEGBaseline8Bit, shallow, 2), (uid.JPEG2000Lossless, shallow, 3):
        frames, want = zip(*(compressed(frame, syntax) for frame in pixels))
        save("frames.dcm", pixels, syntax, PixelData=pydicom.encaps.encapsulate(list(frames), fragments))
        halorun("--overwrite", "frames.dcm", "frames.npy")
        same("frames.npy", want, atol=int(syntax == uid.JPEGBaseline8Bit))  # pylibjpeg and Pillow round differently

        os.truncate("frames.dcm", os.path.getsize("frames.dcm") - 100)
        assert "cut off" in halorun("frames.dcm", "cut.npy", fails=True)


def check_scanner() -> None:
    """The scanner knows each tag that the reader names, and gives the header that pydicom gives."""
    needed = {name: (tag, vr.decode()) for tag, (vr, name) in importlib.import_module("halorun_dicom_tags").NEEDED.items()}
    source = "".join((READERS / f"halorun_dicom_{part}.py").read_text() for part in ("file", "fragments", "header", "slide", "window"))
    sequences = [name + "Sequence" for name in re.findall(r'get\("\w+", "(\w+)"\)', source)]
    for name in re.findall(r"[\"'.]([A-Z]\w+)", source) + sequences:
        tag = pydicom.datadict.tag_for_keyword(name)
        if tag and not name.endswith(("PixelData", "LUTData")):
            assert needed[name] == (tag, pydicom.datadict.dictionary_VR(tag)), name

    frames = [dataset(PlanePositionSequence=[dataset(ImagePositionPatient=[0, 0, z])], ReferencedImageSequence=[dataset(Rows=7)]) for z in (1, 2)]
    frames[0].is_undefined_length_sequence_item = True
    for element in frames[0]:
        element.is_undefined_length = True
    tags = {"ImageOrientationPatient": [1, 0, 0, 0, 1, 0], "PixelSpacing": [1, 2], "ImageType": ["DERIVED", "P"], "StackID": SECRET}
    for syntax in uid.ExplicitVRLittleEndian, uid.ImplicitVRLittleEndian:
        save("good", noise(2, 2, 2), syntax, PerFrameFunctionalGroupsSequence=frames, AcquisitionTime="120000", **tags)
        with mock.patch("pydicom.dcmread", side_effect=ValueError):
            read_all(opened(["good"]))
        for _ in range(100):
            content = bytearray(pathlib.Path("good").read_bytes())
            content[rng.integers(132, len(content))] = rng.choice([rng.integers(256), *b" \0\\1"])
            pathlib.Path("changed").write_bytes(content)
            got = by_dicom.halorun_header("changed")
            with mock.patch("halorun_dicom_file.scan", side_effect=ValueError):
                want = by_dicom.halorun_header("changed")
            assert {**got, "layout": None} == {**want, "layout": None}, (got, want, content)


def check_rescale() -> None:
    for n, (sign, slope, intercept) in enumerate([(0, -1, 4095), (1, 1, 2048), (1, -300, 7), (0, 1, 3e9), (0, 0.1, -3)]):
        pixels, paths = series(f"{n}/", range(2), PixelRepresentation=sign, RescaleSlope=slope, RescaleIntercept=intercept)
        pixels[pixels >= 2048] -= sign * 4096
        got = read_all(opened(paths))
        assert (got == (pixels * slope + intercept).astype(got.dtype)).all(), n


def check_window() -> None:
    """Each kind of window equals pydicom's, and only names of outputs have the description."""
    util = importlib.import_module("pydicom.pixel_data_handlers.util")
    table = pydicom.Dataset()
    table.add_new("LUTDescriptor", "US", [3000, 500, 12])
    table.add_new("LUTData", "OW", noise(3000).tobytes())
    kinds: list[dict[str, Any]] = [{"VOILUTFunction": name} for name in ("LINEAR", "LINEAR_EXACT", "SIGMOID")]
    kinds += [{"VOILUTSequence": [table]}, {"RescaleSlope": 2, "RescaleIntercept": -1024}, {"WindowWidth": 1}, {"WindowWidth": None}]
    want = {}
    for n, kind in enumerate(kinds * 2):
        is_negative = n >= len(kinds)
        tags = {"WindowCenter": [2000, 7], "WindowWidth": [900, 7], "SeriesDescription": f"../T2* {n}.ome", **kind}
        save(f"in/{n}.dcm", noise(9, 7), PhotometricInterpretation=f"MONOCHROME{2 - is_negative}", **tags)
        d = pydicom.dcmread(f"in/{n}.dcm")
        shown = util.apply_voi_lut(util.apply_modality_lut(d.pixel_array, d), d)
        shown = (shown - d.get("RescaleIntercept", 0)) / d.get("RescaleSlope", 1) / 4095
        want[f"out/T2star_{n}_ome.npy"] = 255 * (1 - shown if is_negative else shown)
    said = halorun("-n", "1", "--scale", "window", "--output-name", "{description}.npy", "in", "out/")
    assert "has no window" in said, said
    for name, samples in want.items():
        same(name, samples, atol=0.501)

    frames = [dataset(FrameVOILUTSequence=[dataset(WindowCenter=center, WindowWidth=101)]) for center in (0.5, 25.5)]
    save("frames", 0 * noise(2, 1, 1), PerFrameFunctionalGroupsSequence=frames)
    assert opened(["frames"]).halorun_windowed((slice(None),) * 5, "", False).ravel().tolist() == [0.5, 0.25]

    save("chest.dcm", 0 * noise(4, 4) + 5, PhotometricInterpretation="MONOCHROME1", PixelPaddingValue=5)
    said = halorun("chest.dcm", "chest.png")
    assert "--scale window" in said and "--nodata 4090" in said, said


def check_corrections() -> None:
    pixels, paths = series("negative/", range(2), PhotometricInterpretation="MONOCHROME1", each=lambda n: {"RescaleIntercept": -n})
    assert (read_all(opened(paths)) == pixels - [[[0]], [[1]]]).all()

    frames = [series(f"pet/{t}-", range(2), Modality="PT", FrameReferenceTime=500 * t, AcquisitionNumber=-t) for t in range(3)]
    pet = opened([path for _, paths in frames for path in paths])
    assert (read_all(pet) == [pixels for pixels, _ in frames]).all()
    assert (pet.times, pet.halorun_corrections) == ([0, 0.5, 1], ["frames of PET"])

    paths = [path for kind in ("SW_P", "SW_M") for path in series(f"mr/{kind}", range(2), ImageType=["ORIGINAL", kind])[1]]
    plans = by_dicom.group_files(paths + series("mr/next", range(2), SeriesNumber=3)[1])
    assert [plan["name"] for plan in plans] == ["series-002-CT", "series-003-CT", "series-002-CT-phase"]
    assert [bool(plan["attributes"]["halorun_corrections"]) for plan in plans] == [True, False, True]

    positions = (numpy.arange(5)[:, None] * [0, -0.28, 0.96]).round(1).tolist()
    _, paths = series("rounded/", range(5), (1, 0, 0, 0, 0.96, 0.28), each=lambda n: {"ImagePositionPatient": positions[n]})
    axes = numpy.array(opened(paths).affine)[:3, :3]
    assert abs(numpy.triu(axes.T @ axes, 1)).max() < 1e-9

    colour = rng.integers(0, 256, (2, 3, 3, 3), "u1")
    save("big", colour, uid.ExplicitVRBigEndian, PixelData=colour.ravel().view("u2").byteswap().tobytes())
    assert (read_all(opened(["big"])) == colour).all()


class Rank:
    """Serves the current folder as s3://b/."""

    def __init__(self) -> None:
        self.reads: list[int] = []
        self.announced: list[str] = []
        self.indexes: dict[str, bytes] = {}

    def ask(self, request: dict[str, Any], data: bytes) -> bytes:
        if request["verb"] == "prefetch":
            self.announced += request["names"]
            return b""
        name = request["name"].replace("s3://b/", "")
        if request["verb"] == "size":
            return b"%d" % os.path.getsize(name)
        if request["verb"] == "read":
            self.reads.append(request["bytes"])
            return pathlib.Path(name).read_bytes()[request["at"] :][: request["bytes"]]
        if request["verb"] == "remember":
            self.indexes[name] = data
        return self.indexes.get(name, b"")


def check_served() -> None:
    """Each frame takes one read, and only a file without a valid table of offsets is searched."""
    rank = Rank()
    with mock.patch.multiple("halorun_files", served=True, ask=rank.ask, create=True):
        pixels, paths = series("study/", range(9))
        names = [f"s3://b/{path}" for path in [*paths, shutil.copy(paths[0], "study/copy")]]
        image = opened(names)
        rank.reads.clear()
        assert (read_all(image) == pixels).all()
        assert rank.reads == [2 * pixels[0].size] * 9, rank.reads
        assert rank.announced == names[2:9], rank.announced

        pixels = noise(4, 1100, 128)
        frames = [compressed(frame, uid.RLELossless)[0] for frame in pixels]
        basic = pydicom.encaps.encapsulate(frames)
        bare, offsets, _ = pydicom.encaps.encapsulate_extended(frames)
        wrong = basic[:12] + struct.pack("<I", 100) + basic[16:]
        for name, content in {"basic": basic, "extended": bare, "bare": bare, "wrong": wrong}.items():
            save(name, pixels, uid.RLELossless, PixelData=content, ExtendedOffsetTable=offsets if name == "extended" else None)
            image = opened([f"s3://b/{name}"])
            assert (name in rank.indexes) == (name == "bare"), name
            rank.reads.clear()
            assert (read_all(image) == pixels.squeeze()).all(), name
            assert len(rank.reads) == 4 or name == "wrong", rank.reads


def check_segmentation() -> None:
    """Its empty slices are omitted."""
    for depths, step, thickness in ([10, 14], 2, 1), ([8, 10, 18, 20], None, 3), ([8, 14, 20], None, 2):
        shared = dataset(
            PlaneOrientationSequence=[dataset(ImageOrientationPatient=[1, 0, 0, 0, 1, 0])],
            PixelMeasuresSequence=[dataset(PixelSpacing=[1, 1], SliceThickness=thickness, SpacingBetweenSlices=step)],
        )
        frames = [dataset(PlanePositionSequence=[dataset(ImagePositionPatient=[0, 0, z])]) for z in depths]
        pixels = numpy.ones((len(depths), 3, 4, 1), "u1")
        save("seg.dcm", pixels, Modality="SEG", SharedFunctionalGroupsSequence=[shared], PerFrameFunctionalGroupsSequence=frames)
        assert "tags dropped" in halorun("--overwrite", "seg.dcm", "seg.npy")
        same("seg.npy", numpy.isin(range(depths[0], depths[-1] + 1, 2), depths)[:, None, None] * numpy.ones((3, 4)))
    assert "dropped" not in halorun("seg.dcm", "seg.dcm", "seg.csv", verb="measure")


def check_own_reader():
    pathlib.Path("wells.py").write_text(OWN_READER)
    os.mkdir("in")
    pixels = noise(2, 3, 6, 5)[..., 0]
    for well, z in numpy.ndindex(2, 3):
        numpy.save(f"in/{'AB'[well]}{z}", pixels[well, z])
    halorun("--format", "npy", "--series", "1", "in", "out", reader="@wells.py")
    same("out/B.npy", 2 * pixels[1, :, :3, 1:])
    halorun("-n", "2", "in/*.npy", "all.ome.tif", reader="@wells.py")
    subprocess.run([HALORUN, "convert", "--quiet", "--series", "3", "all.ome.tif", "back.npy"], check=True)
    same("back.npy", 2 * pixels[1, :, :3, 1:])
    assert b'Name="first"' in pathlib.Path("all.ome.tif").read_bytes()


top = os.getcwd()
for check in [name[6:] for name in list(globals()) if name.startswith("check_")]:
    os.mkdir(f"{top}/{check}")
    os.chdir(f"{top}/{check}")
    os.environ["XDG_STATE_HOME"] = os.path.abspath("state")  # so that the history is searched, too
    globals()[f"check_{check}"]()
