"""The reader openslide: any slide that OpenSlide opens, as red, green and blue on the slide's background."""

from __future__ import annotations

import contextlib
import os
import re
from typing import Any

import numpy
import openslide
from PIL import Image


class Level:
    axes, dtype, rgb = "yxc", "u1", True

    def __init__(self, slide: Any, level: int) -> None:
        self.slide, self.level, self.downsample = slide, level, slide.level_downsamples[level]
        tile = [int(slide.properties.get(f"openslide.level[{level}].tile-{side}", 512)) for side in ("height", "width")]
        self.shape, self.chunks = (*slide.level_dimensions[level][::-1], 3), (*tile, 3)
        self.background = "#" + slide.properties.get("openslide.background-color", "ffffff")

    def __getitem__(self, box: tuple[slice, ...]) -> Any:
        y, x, c = box
        size = (x.stop - x.start, y.stop - y.start)
        corner = (round(x.start * self.downsample), round(y.start * self.downsample))  # in pixels of level 0
        region = self.slide.read_region(corner, self.level, size)
        if region.getchannel("A").getextrema()[0] < 255:
            region = Image.alpha_composite(Image.new("RGBA", size, self.background), region)
        return numpy.frombuffer(region.tobytes("raw", "RGB"), "u1").reshape(size[1], size[0], 3)[..., c]


def check_version(name: str) -> None:
    version = openslide.__library_version__
    if int(version.split(".")[0]) >= 4 or not os.path.isfile(name):
        return
    with open(name, "rb") as file:
        is_dicom = file.read(132)[128:] == b"DICM"
    if is_dicom and not openslide.OpenSlide.detect_format(name):  # some are also TIFFs
        raise ValueError(f"DICOM needs OpenSlide 4, not {version}; install it, or name another interpreter with --python")


def companions(name: str, properties: Any) -> list[str]:
    """Returns the other files that OpenSlide reads for a slide. https://openslide.org/formats/"""
    vendor, folder, stem = properties.get("openslide.vendor"), os.path.dirname(name), os.path.splitext(name)[0]
    if vendor == "mirax":
        paths = [os.path.join(stem, file) for file in os.listdir(stem)]
    elif vendor == "hamamatsu":
        paths = [os.path.join(folder, file) for key, file in properties.items() if re.match(r"hamamatsu\.(\w+File|MacroImage)", key)]
    elif vendor == "dicom":
        series = re.escape(properties.get("dicom.SeriesInstanceUID", "")).encode() + rb"(?![\d.])"
        paths = [entry.path for entry in os.scandir(folder) if entry.is_file() and re.search(series, start_of(entry.path))]
    else:
        paths = []
    return sorted(path for path in paths if path != name and os.path.isfile(path))


def start_of(path: str) -> bytes:
    """Returns the bytes of a DICOM file among which its series is named."""
    with contextlib.suppress(PermissionError), open(path, "rb") as file:
        if file.read(132)[128:] == b"DICM":
            return file.read(1 << 18)
    return b""


def load(name: str) -> Any:
    check_version(name)
    slide = openslide.OpenSlide(name)
    first: Any = Level(slide, 0)
    first.levels = [Level(slide, n) for n in range(1, slide.level_count)]
    size = [slide.properties.get(f"openslide.mpp-{axis}") for axis in "xy"]
    if all(size):
        first.pixel_size = size
    first.files = companions(name, slide.properties)
    first.halorun_bounds = [slide.properties.get(f"openslide.bounds-{axis}", 0) for axis in "xy"]
    if profile := getattr(slide, "color_profile", None):  # since OpenSlide 4
        first.profile = profile.tobytes()
    return first
