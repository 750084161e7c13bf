"""The array of a DICOM series or of a single image."""

from __future__ import annotations

import math
from typing import Any

import halorun_files
import numpy
from halorun_dicom_common import DicomError, Plan, base_name, reading
from halorun_dicom_file import File, LastFrame

KEPT_FILES = 16
AHEAD = 8  # slices
MOST_AHEAD = 4 << 20  # bytes of a file


class Volume:
    axes, pixel_unit = "tzyxs", "mm"

    def __init__(self, plan: Plan) -> None:
        self.plan, self.shape, self.dtype = plan, tuple(plan["shape"]), numpy.dtype(plan["dtype"])
        self.chunks, self.rgb = (1, 1, *self.shape[2:]), self.shape[-1] == 3
        vars(self).update(plan["attributes"])
        self.layouts = plan.get("layouts") or [None] * len(plan["files"])
        self.opened: dict[int, File] = {}
        self.last = LastFrame()
        self.run = range(0)  # the planes that were last read in a row
        self.announced = 0  # the plane at which prefetching continues
        if len(plan["files"]) == 1:
            self.file(0).share_index()

    def file(self, number: int) -> File:
        if number not in self.opened:
            if len(self.opened) == KEPT_FILES:
                del self.opened[next(iter(self.opened))]
            file, layout = File(self.plan["files"][number]), self.layouts[number]
            with reading(file.path):
                self.opened[number] = file.restore(self.plan["encodings"][layout[0]], *layout[1:]) if layout else file.read_header()
        return self.opened[number]

    def prefetch(self, plane: int) -> None:
        """Looks further ahead the longer planes are read in a row, since the next ones may belong to other ranks."""
        if plane not in (self.run.stop - 1, self.run.stop):
            self.run, self.announced = range(plane, plane), plane
        self.run = range(self.run.start, plane + 1)
        first = max(self.announced, plane + 1)
        self.announced = plane + 1 + min(AHEAD, len(self.run) // 2)

        numbers = [number for number, *_ in self.plan["planes"][first : self.announced] if self.layouts[number]]
        if numbers:
            most = max(self.layouts[number][-1] for number in numbers)
            halorun_files.prefetch([self.plan["files"][number] for number in numbers], min(most, MOST_AHEAD))

    def read_plane(self, plane: int, box: tuple[slice, ...], out: Any) -> None:
        if len(self.plan["planes"]) <= len(self.plan["files"]):  # each slice has its own file
            self.prefetch(plane)
        number, index, slope, intercept = self.plan["planes"][plane]
        file, side, (rows, columns, _) = self.file(number), self.plan["mosaic"], self.shape[2:]
        samples = self.last.read(file, index if side == 1 else 0)
        if side > 1:
            samples = samples[index // side * rows :, index % side * columns :][:rows, :columns]
        if samples.size != math.prod(self.shape[2:]):
            raise DicomError(f"{base_name(file.path)} is damaged: its pixels do not fit its header; get a new copy")
        samples = samples.reshape(self.shape[2:])[box]

        if (slope, intercept) == (1, 0):
            out[...] = samples
        elif file.plain_type and self.dtype.kind != "f":
            # The type holds each result, so it does no harm if a step wraps around.
            factor, offset = numpy.array([slope, intercept], "i8").astype(self.dtype)
            numpy.multiply(samples, factor, out=out, dtype=self.dtype, casting="unsafe")
            out += offset
        else:
            out[...] = samples.astype("f8") * slope + intercept

    def __getitem__(self, box: tuple[slice, ...]) -> Any:
        spans = [range(size)[span] for size, span in zip(self.shape, box)]
        result = numpy.empty([len(span) for span in spans], self.dtype)
        for t, volume in zip(spans[0], result):
            for z, out in zip(spans[1], volume):
                self.read_plane(t * self.shape[1] + z, box[2:], out)
        return result
