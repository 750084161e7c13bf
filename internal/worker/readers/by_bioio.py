"""The reader bioio: each scene of a CZI, an ND2, a LIF, or any other file for which bioio has a plugin."""

from __future__ import annotations

import contextlib
import datetime
import functools
import importlib.metadata
import importlib.util
import itertools
import logging
import math
import os
import re
import warnings
from collections.abc import Iterator
from typing import Any

import bioio
import numpy
from halorun_planes import Planes

warnings.simplefilter("ignore")
logging.disable()  # plugins log the tracebacks of errors that they also raise

PLUGINS = {".czi": "bioio-czi", ".lif": "bioio-lif", ".nd2": "bioio-nd2"}
DIRECT_FROM = {"bioio_czi": 3, "bioio_lif": 2, "bioio_nd2": 1}  # major versions whose libraries our modules know


class BioioError(Exception):
    pass


@contextlib.contextmanager
def reading(name: str) -> Iterator[None]:
    """Says what to do about an error of a plugin."""
    try:
        yield
    except (ImportError, MemoryError):
        raise
    except Exception as error:  # noqa: BLE001 (plugins raise all kinds)
        if type(error).__name__ != "UnsupportedFileFormatError":
            reason = " ".join(str(error).split())[:200] or type(error).__name__
            raise BioioError(f"its plugin cannot read the file, which is damaged or unusual: {reason}") from None
        plugin = PLUGINS.get(os.path.splitext(name)[1].lower())
        if not plugin:
            raise BioioError("no installed plugin opens the file; check its extension, or install the plugin for its format") from None
        if not importlib.util.find_spec(plugin.replace("-", "_")):
            raise BioioError(f"the file needs a plugin; install {plugin} with pip, or name another interpreter with --python") from None
        raise BioioError(f"{plugin} cannot open the file; it is damaged, or of another format") from None


def data_of(image: Any) -> tuple[Any, list[str]]:
    """Returns a dask array and its dimensions. BioImage would keep only the first index of those that it does not know."""
    reader, order = getattr(image, "reader", image), list(image.dims.order)
    if all(size == 1 or name in [*order, "M"] for name, size in zip(reader.dims.order, reader.dims.shape)):
        return image.dask_data, order
    own = reader.mosaic_xarray_dask_data if "M" in reader.dims.order and "M" not in order else reader.xarray_dask_data
    return own.data, list(own.dims)


def lif_notices(reader: Any) -> list[str]:
    """Names the dimensions of a LIF that bioio-lif 1 drops in silence, such as wavelengths."""
    known = (1, 2, 3, 4, 10)  # x, y, z, t and the tiles of a mosaic
    sizes = getattr(reader, "_scene_short_info", {}).get("dims_n", {})
    counts = [count for number, count in sizes.items() if number not in known and count > 1]
    advice = "planes are missing, and may be out of order; install bioio-lif 2 or later"
    return [f"bioio-lif ignores a dimension of {count}, such as wavelengths: {advice}" for count in counts]


def plugin_of(image: Any) -> str:
    return type(getattr(image, "reader", None)).__module__.partition(".")[0]


class Lazy(Planes):
    """A scene of any plugin, from its dask array and its OME metadata."""

    def __init__(self, image: Any) -> None:
        self.data, order = data_of(image)
        self.sizes = dict(zip(order, self.data.shape))
        self.chunks = dict(zip(order, self.data.chunksize))
        self.dtype, self.names = self.data.dtype, image.channel_names
        self.steps = [getattr(image.physical_pixel_sizes, letter) for letter in "XYZ"]
        plugin = plugin_of(image)
        if plugin == "bioio_czi" and self.sizes.get("S", 1) >= 3:  # it leaves blue first
            self.data = numpy.take(self.data, [2, 1, 0, *range(3, self.sizes["S"])], order.index("S"))
        if plugin == "bioio_lif":
            self.notices = [*lif_notices(image.reader), "colours and position dropped: install bioio-lif 2 or later"]
            if "M" in image.reader.dims.order:
                self.notices.append("bioio-lif 1 ignores the positions of tiles, so they may be scrambled: install bioio-lif 2 or later")

        self.pixels: Any = None
        with contextlib.suppress(Exception):  # any part may be missing
            self.pixels = image.ome_metadata.images[image.current_scene_index].pixels
            stated = [c.color if "color" in getattr(c, "model_fields_set", ["color"]) else None for c in self.pixels.channels]
            self.colours = [bytes(colour.as_rgb_tuple()[:3]).hex() if colour else "" for colour in stated]
            first = next(plane for plane in self.pixels.planes if plane.the_z == plane.the_c == plane.the_t == 0)
            lengths = [getattr(first, f"position_{letter}_quantity") for letter in "xyz"]
            self.position = [0 if length is None else length.m_as("um") for length in lengths]

    def times(self) -> list[float]:
        first = {plane.the_t: plane.delta_t_quantity.m_as("s") for plane in self.pixels.planes if plane.the_z == plane.the_c == 0}
        return [first[t] for t in range(self.sizes["T"])]

    def arranged(self, letters: list[str]) -> Any:
        data, order = self.data, list(self.sizes)
        for missing in (letter for letter in letters if letter not in self.sizes):
            data, order = data[None], [missing, *order]
        return data.transpose([order.index(letter) for letter in letters])


def planes_of(name: str, image: Any) -> Planes:
    plugin = plugin_of(image)
    if plugin in DIRECT_FROM and int(importlib.metadata.version(plugin).split(".")[0]) >= DIRECT_FROM[plugin]:
        with contextlib.suppress(NotImplementedError):
            return importlib.import_module(plugin.replace("bioio", "halorun")).Scene(image.reader)

    # A BioImage has one current scene, on which its lazy arrays may depend.
    own = bioio.BioImage(name)
    own.set_scene(image.current_scene_index)
    return Lazy(own)


def files_of(name: str, image: Any) -> list[str]:
    """Returns the files of all scenes, unless name is the only one."""
    if os.path.isdir(name):
        files, seen = [], set()
        for folder, inner, names in os.walk(name, followlinks=True):
            seen.add(os.path.realpath(folder))
            inner[:] = [n for n in inner if os.path.realpath(os.path.join(folder, n)) not in seen]
            files += [os.path.join(folder, n) for n in names]
        return sorted(filter(os.path.isfile, files))
    if plugin_of(image) in DIRECT_FROM:
        return []
    others = set()
    with contextlib.suppress(Exception):  # few plugins have OME metadata
        blocks = [block for scene in image.ome_metadata.images for block in scene.pixels.tiff_data_blocks]
        paths = {os.path.join(os.path.dirname(name), block.uuid.file_name or "") for block in blocks if block.uuid}
        others = set(filter(os.path.isfile, paths - {name}))
    return [name, *sorted(others)] if others else []


class Scene:
    axes = "tzcyx"

    def __init__(self, name: str, image: Any, files: list[str]) -> None:
        self.name, self.series_name, self.files = name, str(image.current_scene), files
        planes = self.planes = planes_of(name, image)
        size = self.size = {**dict.fromkeys("TZCSYX", 1), **planes.sizes}
        others = [letter for letter in size if letter not in ("T", "Z", "C", "S", "Y", "X")]
        folded = {letter: size[letter] for letter in others if size[letter] > 1}
        self.along_t = {letter: size[letter] for letter in (*others, "T")}
        self.shape = (math.prod(self.along_t.values()), size["Z"], size["C"] * size["S"], size["Y"], size["X"])
        self.dtype = planes.dtype
        self.chunks = (1, 1, planes.chunks.get("C", 1) * size["S"], planes.chunks.get("Y", 1), planes.chunks.get("X", 1))
        if isinstance(planes, Lazy):
            self.data = planes.arranged([*others, *"TZCSYX"]).reshape(self.shape)
            self.chunks = self.data.chunks
        self.notices = [f"the dimension {letter} of {count} lies along t, and changes more slowly than time" for letter, count in folded.items()]
        self.notices += planes.notices
        self.halorun_corrections = list(planes.corrections)

        self.add_channels()
        if all(planes.steps[:2]):
            self.pixel_size = [abs(step or 0) for step in planes.steps]
            if any(planes.position) and numpy.isfinite(planes.position).all():
                self.halorun_position = [round(length, 6) for length in planes.position]
                self.halorun_corrections.append("positions of bioio")
        if size["T"] > 1 and not folded:
            self.add_times(image)

    def add_channels(self) -> None:
        channels, samples = self.size["C"], self.size["S"]
        self.rgb = channels == 1 and samples in (3, 4)
        self.alpha = self.rgb and samples == 4
        if not self.rgb:
            names = self.planes.names or [f"Channel:{self.series_name.replace('Image:', '')}:{c}" for c in range(channels)]  # as in bioio
            endings = {1: [""], 3: [" red", " green", " blue"]}.get(samples, [f" {n}" for n in range(samples)])
            self.channels = [f"{channel}{ending}" for channel in names for ending in endings]

        # Black would hide a channel.
        colours = [colour.upper() if re.fullmatch("(?!0{6})[0-9A-Fa-f]{6}", colour) else "" for colour in self.planes.colours]
        if samples == 1 and len(colours) == channels and any(colours):
            self.halorun_colours = colours
            self.halorun_corrections.append("colours of bioio")

    def add_times(self, image: Any) -> None:
        """Prefers the interval. The coordinates of T have another unit in each plugin."""
        self.times = None
        with contextlib.suppress(Exception):  # the samples are readable without times
            interval = image.time_interval
            if isinstance(interval, datetime.timedelta) and interval.total_seconds() > 0:
                self.times = [n * interval.total_seconds() for n in range(self.shape[0])]
        with contextlib.suppress(Exception):
            self.times = self.times or self.planes.times() or None
        if not self.times:
            self.notices.append("times dropped: bioio's plugin states none")

    def __getitem__(self, box: tuple[slice, ...]) -> Any:
        with reading(self.name):
            return self.data[box].compute(scheduler="synchronous") if isinstance(self.planes, Lazy) else self.gather(*box)

    def gather(self, t: slice, z: slice, bands: slice, y: slice, x: slice) -> Any:
        samples = self.size["S"]
        c = slice(bands.start // samples, math.ceil(bands.stop / samples))
        found = numpy.empty([s.stop - s.start for s in (t, z, c, slice(0, samples), y, x)], self.dtype)
        for i, j, k in itertools.product(*map(range, found.shape[:3])):
            indexes = numpy.unravel_index(t.start + i, list(self.along_t.values()))
            at = dict(zip(self.along_t, map(int, indexes)), Z=z.start + j, C=c.start + k)
            found[i, j, k] = numpy.moveaxis(self.planes.read(at, y, x), -1, 0)
        first = c.start * samples
        return found.reshape(*found.shape[:2], -1, *found.shape[4:])[:, :, bands.start - first : bands.stop - first]


def open_scene(name: str, image: Any, files: list[str], index: int) -> Scene:
    with reading(name):
        image.set_scene(index)
        return Scene(name, image, files)


def load(name: str) -> Any:
    with reading(name):
        image = bioio.BioImage(name)
        count, files = len(image.scenes), files_of(name, image)
    if not count:
        raise BioioError("the file has no scene")
    return [functools.partial(open_scene, name, image, files, index) for index in range(count)]
