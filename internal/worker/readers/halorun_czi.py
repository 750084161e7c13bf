"""The scenes of a CZI. bioio-czi decodes each tile several times, mixes scenes that overlap, and gives blue for all of RGB."""

from __future__ import annotations

import collections
import contextlib
import functools
import math
import re
import struct
from typing import Any

import aicspylibczi
import numpy
from bioio_czi.channels import get_channel_names
from halorun_planes import Planes

CACHE_BYTES = 128 << 20
TILES: collections.OrderedDict[Any, Any] = collections.OrderedDict()  # decoded; the least recently used comes first


def check_parts(name: str) -> None:
    """Refuses a file whose directory points into other files, since libCZI would read those places in this one."""
    with open(name, "rb") as file:
        own_part, directory = struct.unpack("<80xiq", file.read(92))
        file.seek(directory)
        [count] = struct.unpack("<32xi124x", file.read(160))
        for _ in range(count):
            part, dimensions = struct.unpack("<14xi10xi", file.read(32))
            if part and not own_part:
                raise ValueError("its tiles lie in several files; save it as one file in ZEN")
            file.seek(20 * dimensions, 1)


@functools.lru_cache(4)
def opened(reader: Any) -> Any:
    if "://" not in reader._path:
        check_parts(reader._path)
    return aicspylibczi.CziFile(reader._path)


def decoded(file: Any, tile: dict[str, int]) -> Any:
    key = (file, *tile.items())
    if key not in TILES:
        samples, sizes = file.read_image(cores=1, **tile)
        samples = samples.reshape([dict(sizes).get(letter, 1) for letter in "YXA"])
        while TILES and (len(TILES) > 256 or sum(t.nbytes for t in TILES.values()) + samples.nbytes > CACHE_BYTES):
            TILES.popitem(last=False)
        TILES[key] = samples[..., ::-1]  # blue comes first
    TILES.move_to_end(key)
    return TILES[key]


def colour_of(xml: Any, channel: int) -> str:
    """Prefers the colour in which ZEN shows the channel."""
    path = f"Channels/Channel[{channel + 1}]/Color"
    text = xml.findtext(f"Metadata/DisplaySetting/{path}") or xml.findtext(f"Metadata/Information/Image/Dimensions/{path}")
    return (text or "").strip()[-6:]


class Scene(Planes):
    def __init__(self, reader: Any) -> None:
        self.file, self.dtype = opened(reader), reader.dtype
        number, xml = reader._implementation.czi_scene_index, self.file.meta
        self.letters = [letter for letter in self.file.dims if letter not in "SMYXA"]
        scene = {"S": number} if "S" in self.file.dims else {}
        is_mosaic = self.file.is_mosaic()
        found = (self.file.get_all_mosaic_tile_bounding_boxes if is_mosaic else self.file.get_all_tile_bounding_boxes)(**scene)

        tiles, boxes = [], []
        for info, box in sorted(found.items(), key=lambda item: item[0].m_index):
            tiles.append({**info.dimension_coordinates, **({"M": info.m_index} if is_mosaic else {})})
            boxes.append((box.y, box.x, box.y + box.h, box.x + box.w) if is_mosaic else (0, 0, box.h, box.w))
        self.tiles = tiles
        self.boxes = numpy.array(boxes) - numpy.tile(numpy.min(boxes, axis=0)[:2], 2)
        first = self.add_planes()

        if "C" in self.sizes:
            self.names = get_channel_names(xml, reader.current_scene_index, {"C": (0, self.sizes["C"])}) or ()
        self.colours = [colour_of(xml, c) for c in range(self.sizes.get("C", 1))]
        metres = [xml.findtext(f"Metadata/Scaling/Items/Distance[@Id='{letter}']/Value") for letter in "XYZ"]
        metres[1] = metres[1] or metres[0]  # square pixels may have only x
        self.steps = [float(step or 0) / 1e-6 for step in metres]
        with contextlib.suppress(LookupError, ValueError):  # the file lacks a position
            self.add_position(first, f"Metadata/Information/Image/Dimensions/S/Scenes/Scene[@Index='{number}']")
        if is_mosaic and len(reader.scenes) > 1:
            self.corrections = ["scenes of CZI mosaics"]
        elif self.sizes["S"] == 3 and not is_mosaic:
            self.corrections = ["RGB of CZI"]

    def add_planes(self) -> int:
        """Sorts the tiles into planes, and returns the number of the first tile of the first plane."""
        places = numpy.array([[tile.get(letter, 0) for letter in self.letters] for tile in self.tiles], int)
        places -= places.min(axis=0)
        self.planes: dict[tuple[int, ...], list[int]] = {}
        for n, place in enumerate(places.tolist()):
            self.planes.setdefault(tuple(place), []).append(n)
        self.sizes = dict(zip(self.letters, (places.max(axis=0) + 1).tolist()))
        if missing := math.prod(self.sizes.values()) - len(self.planes):
            self.notices = [f"the file lacks {missing} of the scene's planes, which are black"]

        self.sizes["Y"], self.sizes["X"] = self.boxes[:, 2:].max(axis=0).tolist()
        self.sizes["S"] = 3 if "A" in self.file.dims else 1
        self.chunks = dict(zip("YX", (self.boxes[:, 2:] - self.boxes[:, :2]).max(axis=0).tolist()))
        return self.planes[min(self.planes)][0]

    def add_position(self, tile: int, scene: str) -> None:
        """Takes the position of a tile, or else that of the scene's centre."""
        text = self.file.read_subblock_metadata(**self.tiles[tile])[0][1]
        tags = dict(re.findall(r"<(StageX|StageY|Focus)Position>([^<]+)", text))
        offset = [(self.sizes[letter] - self.chunks[letter]) / 2 for letter in "XY"]
        listed = self.file.meta.find(f"{scene}/Positions/Position")
        if "StageX" in tags and "StageY" in tags:
            stage, offset = [tags["StageX"], tags["StageY"], tags.get("Focus", 0)], self.boxes[tile, 1::-1]
        elif listed is not None:
            stage = [listed.get(letter, 0) for letter in "XYZ"]
        else:
            stage = [*self.file.meta.findtext(f"{scene}/CenterPosition", "").split(","), 0]
        x, y, z = map(float, stage)
        self.position = [*((x, y) - numpy.multiply(offset, self.steps[:2])), z]

    def read(self, at: dict[str, int], y: slice, x: slice) -> Any:
        numbers = self.planes.get(tuple(at[letter] for letter in self.letters), [])
        return self.stitch(self.boxes[numbers], lambda n, rows, columns: self.read_tile(numbers[n])[rows, columns], y, x)

    def read_tile(self, number: int) -> Any:
        samples = decoded(self.file, self.tiles[number])
        top, left, bottom, right = self.boxes[number]
        if not numpy.can_cast(samples.dtype, self.dtype) or samples.shape != (bottom - top, right - left, self.sizes["S"]):
            raise ValueError("its tiles differ in type or scale")
        return samples
