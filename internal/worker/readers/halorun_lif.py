"""The scenes of a LIF. bioio-lif ignores the positions of tiles, and fails on RGB and on wavelengths."""

from __future__ import annotations

import functools
from typing import Any

import liffile
import numpy
from halorun_planes import Planes

LETTERS = {1: "X", 2: "Y", 3: "Z", 4: "T", 5: "λ", 9: "Λ", 10: "M"}
COLOURS = {"red": "FF0000", "green": "00FF00", "blue": "0000FF", "cyan": "00FFFF", "magenta": "FF00FF", "yellow": "FFFF00", "gray": "FFFFFF"}


@functools.lru_cache(4)
def opened(reader: Any) -> tuple[Any, Any]:
    file = reader._fs.open(reader._path)
    return file, liffile.LifFile(file)


def stage_positions(scan: Any) -> Any:
    """Returns each tile's position along the image's x, y and z. The swap comes before the flips, as in Bio-Formats."""
    if scan is None:
        return numpy.zeros((0, 3))
    axes = "YXZ" if scan.get("SwapXY") == "1" else "XYZ"
    signs = [-1 if scan.get(f"Flip{axis}") == "1" else 1 for axis in "XY"]
    metres = [[float(tile.get(f"Pos{axis}", 0)) for axis in axes] for tile in scan.findall("Tile")]
    return numpy.reshape(metres, (-1, 3)) * [*signs, 1] * 1e6


class Scene(Planes):
    def __init__(self, reader: Any) -> None:
        self.file, lif = opened(reader)
        image = lif.images[reader.current_scene_index]
        xml = image.xml_element.find("Data/Image")
        if xml is None:
            raise ValueError("the scene has photon counts of FLIM instead of pixels")
        self.block, self.dtype = image.memory_block, image.dtype

        self.sizes = {"Y": 1, "X": 1}
        self.strides = {"Y": 0, "X": 0}
        steps = {}
        for dimension in sorted(xml.find("ImageDescription/Dimensions"), key=lambda d: -int(d.get("BytesInc"))):
            letter = LETTERS.get(int(dimension.get("DimID")), dimension.get("DimID"))
            count = int(dimension.get("NumberOfElements"))
            if count < 2:
                continue
            if letter in steps:
                raise ValueError(f"the scene has the dimension {letter} twice")
            self.sizes[letter] = count
            self.strides[letter] = int(dimension.get("BytesInc"))
            steps[letter] = float(dimension.get("Length")) / (count - 1) * (1e6 if dimension.get("Unit") == "m" else 1)
        self.steps = [steps.get("X"), steps.get("Y", steps.get("X")), steps.get("Z")]  # a scan along x and z has one row
        self.interval = steps.get("T")
        self.chunks = {"Y": 256, "X": 4096}
        self.add_channels(xml)
        self.add_tiles(stage_positions(xml.find("Attachment[@Name='TileScanInfo']")))
        if self.interval:
            self.corrections = [*self.corrections, "times of LIF"]

    def add_channels(self, xml: Any) -> None:
        channels = sorted(xml.find("ImageDescription/Channels"), key=lambda c: int(c.get("BytesInc")))
        tags = [c.get("ChannelTag") for c in channels]  # 1 to 3 are red, green and blue
        offsets = [int(c.get("BytesInc")) for c in channels]
        if sorted(tags) == ["1", "2", "3"] and self.strides["X"] > self.dtype.itemsize:
            self.sizes["S"] = 3
            self.offsets = [[offset for _, offset in sorted(zip(tags, offsets))]]
            return
        self.sizes["C"] = len(channels)
        self.offsets = [[offset] for offset in offsets]

        tables = [c.get("LUTName", "") for c in channels]
        keys = ("LUT", "ContrastingMethodName", "FluoCubeName")  # the plugin's names consist of these
        long_names = {c.get("LUT", ""): "--".join(c.get(key, "") for key in keys) for c in reversed(xml.findall(".//WideFieldChannelInfo"))}
        self.names = [long_names.get(table, table) for table in tables]
        self.colours = [COLOURS.get(table.lower(), "") for table in tables]
        if unknown := sorted({table for table in tables if table and table.lower() not in COLOURS}):
            self.notices = [f"colour tables dropped: {', '.join(unknown)}"]

    def add_tiles(self, positions: Any) -> None:
        size, count = (self.sizes["Y"], self.sizes["X"]), self.sizes.get("M", 1)
        self.boxes = numpy.array([[0, 0, *size]])
        if len(positions):
            self.position = [*positions[:, :2].min(axis=0), positions[0, 2]]
        if count == 1:
            return
        self.corrections = ["tile scans of LIF"]
        places = positions[:count, :2]  # a scan that was stopped lists more tiles than it has
        if len(places) < count or len(numpy.unique(places, axis=0)) == 1 or not all(self.steps[:2]):
            self.notices = [*self.notices, "tiles not stitched: the file lacks their positions or the size of a pixel"]
            return
        self.position = [*places.min(axis=0), positions[0, 2]]
        corners = numpy.rint((places - places.min(axis=0)) / numpy.abs(self.steps[:2])).astype(int)[:, ::-1]
        self.boxes = numpy.hstack([corners, corners + size])
        self.sizes["Y"], self.sizes["X"] = self.boxes[:, 2:].max(axis=0).tolist()
        del self.sizes["M"]

    def times(self) -> list[float]:
        return [n * self.interval for n in range(self.sizes["T"])] if self.interval else []

    def read(self, at: dict[str, int], y: slice, x: slice) -> Any:
        return self.stitch(self.boxes, functools.partial(self.read_tile, at), y, x)

    def read_tile(self, at: dict[str, int], tile: int, y: slice, x: slice) -> Any:
        first = {"M": tile, **at, "Y": y.start, "X": x.start}
        offsets = self.offsets[at["C"]]
        start = min(offsets) + sum(stride * int(first[letter]) for letter, stride in self.strides.items())
        height, width = int(y.stop - y.start), int(x.stop - x.start)
        down, across = self.strides["Y"], self.strides["X"]
        row = (width - 1) * across + max(offsets) - min(offsets) + self.dtype.itemsize

        if down > row + 8192:  # skipping the gaps is worth a call for each row
            data = b"".join(self.read_bytes(start + n * down, row) for n in range(height))
            down = row
        else:
            data = self.read_bytes(start, (height - 1) * down + row)
        return numpy.dstack([numpy.ndarray((height, width), self.dtype, data, offset - min(offsets), (down, across)) for offset in offsets])

    def read_bytes(self, start: int, count: int) -> bytes:
        self.file.seek(self.block.offset + start)
        data = self.file.read(count)
        if len(data) < count or start + count > self.block.size:
            raise ValueError("the samples of the scene are incomplete")
        return data
