"""The levels of a DICOM slide."""

from __future__ import annotations

import functools
import math
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

import numpy
from halorun_dicom_common import DROPPED, DicomError, are_copies, base_name, reading
from halorun_dicom_file import File, LastFrame
from halorun_dicom_tags import first_item, hint, numbers


class Level:
    """The files of a slide that have the same size."""

    axes, pixel_unit = "zcyxs", "µm"

    def __init__(self, files: list[File]) -> None:
        data = files[0].data
        self.tile, bands = (int(data.Rows), int(data.Columns)), int(data.SamplesPerPixel)
        self.size = (int(data.TotalPixelMatrixRows), int(data.TotalPixelMatrixColumns))
        self.dtype, self.rgb = numpy.dtype(f"u{data.BitsAllocated // 8}"), bands == 3
        self.last = LastFrame()
        self.tiles: dict[tuple[Any, ...], tuple[File, int]] = {}
        for file in files:
            with reading(file.path):
                self.add(file)
            file.share_index()
        self.depths = sorted({key[0] for key in self.tiles})
        self.paths = list(dict.fromkeys(key[1] for key in self.tiles))
        self.shape, self.chunks = (len(self.depths), len(self.paths), *self.size, bands), (1, 1, *self.tile, bands)

        down, across = self.grid()
        is_sparse = any(file.data.get("DimensionOrganizationType") != "TILED_FULL" for file in files)
        if not is_sparse and len(self.tiles) < math.prod(self.shape[:2]) * down * across:
            raise DicomError(f"the level of {base_name(files[0].path)} lacks tiles; name the folder with all files of the slide")
        measures = first_item(first_item(data, "SharedFunctionalGroupsSequence"), "PixelMeasuresSequence")
        self.pixel_size = [round(1000 * size, 9) for size in numbers(measures.get("PixelSpacing"))[::-1]]
        self.profile = first_item(data, "OpticalPathSequence").get("ICCProfile")

    def grid(self) -> tuple[int, int]:
        return -(-self.size[0] // self.tile[0]), -(-self.size[1] // self.tile[1])

    def add(self, file: File) -> None:
        data = file.data
        if (data.Rows, data.Columns) != self.tile:
            raise DicomError("has other tiles than the rest of its level; use option reader=openslide")
        places = self.places_in_order(file) if data.get("DimensionOrganizationType") == "TILED_FULL" else self.stated_places(data)
        is_copy = functools.lru_cache(functools.partial(are_copies, file.path))
        for frame, place in enumerate(places):
            other, _ = self.tiles.setdefault(place, (file, frame))
            if self.tiles[place] != (file, frame) and (other is file or not is_copy(other.path)):
                raise DicomError(f"has a tile that {base_name(other.path)} has, too; remove the double")

    def places_in_order(self, file: File) -> Iterator[tuple[Any, ...]]:
        """Yields the depth, the optical path, the row and the column of each frame (PS3.3 C.7.6.17.3)."""
        data = file.data
        paths = [str(item.get("OpticalPathIdentifier")) for item in data.get("OpticalPathSequence") or [{}]]
        top = hint(first_item(data, "TotalPixelMatrixOriginSequence").get("ZOffsetInSlideCoordinateSystem"))
        first, (down, across) = int(hint(data.get("ConcatenationFrameOffsetNumber"))), self.grid()
        for frame in range(first, first + file.count):
            plane, tile = divmod(frame, down * across)
            path, z = divmod(plane, int(hint(data.get("TotalPixelMatrixFocalPlanes"))) or 1)
            yield (top, z), paths[path], *divmod(tile, across)

    def stated_places(self, data: Any) -> Iterator[tuple[Any, ...]]:
        for group in data.PerFrameFunctionalGroupsSequence:
            at = first_item(group, "PlanePositionSlideSequence")
            row, below = divmod(at.RowPositionInTotalImagePixelMatrix - 1, self.tile[0])
            column, beside = divmod(at.ColumnPositionInTotalImagePixelMatrix - 1, self.tile[1])
            if below or beside:
                raise DicomError("has tiles that lie on no grid; export the slide as TILED_FULL")
            path = first_item(group, "OpticalPathIdentificationSequence") or first_item(data, "OpticalPathSequence")
            yield (hint(at.get("ZOffsetInSlideCoordinateSystem")), 0), str(path.get("OpticalPathIdentifier")), row, column

    def __getitem__(self, box: tuple[slice, ...]) -> Any:
        z, c, y, x, s = box
        height, width = self.tile
        rows, columns = range(y.start // height, -(-y.stop // height)), range(x.start // width, -(-x.stop // width))
        depths, paths = self.depths[z], self.paths[c]
        background = numpy.iinfo(self.dtype).max if self.rgb else 0
        tiles = numpy.full((len(depths), len(paths), len(rows), height, len(columns), width, self.shape[-1]), background, self.dtype)
        for i, k, row, column in numpy.ndindex(len(depths), len(paths), len(rows), len(columns)):
            if found := self.tiles.get((depths[i], paths[k], rows[row], columns[column])):
                tiles[i, k, row, :, column] = self.last.read(*found).reshape(height, width, -1)
        whole = tiles.reshape(len(depths), len(paths), len(rows) * height, len(columns) * width, -1)
        return whole[:, :, y.start % height :, x.start % width :, s][:, :, : y.stop - y.start, : x.stop - x.start]


def open_slide(paths: list[str]) -> Any:
    by_size = defaultdict(list)
    for path in paths:
        with reading(path):
            file = File(path).read_header()
            by_size[int(file.data.TotalPixelMatrixColumns), int(file.data.TotalPixelMatrixRows)].append(file)
    levels: list[Any] = [Level(by_size[size]) for size in sorted(by_size, reverse=True)]
    levels[0].levels, levels[0].halorun_dropped = levels[1:], [DROPPED]
    return levels[0]
