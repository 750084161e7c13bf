"""The array of a DICOM series or of a single image."""

from __future__ import annotations

import contextlib
import math
from collections.abc import Callable
from typing import Any

import halorun_files
import numpy
from halorun_dicom_common import DROPPED, DicomError, Plan, base_name, reading
from halorun_dicom_file import File, LastFrame
from halorun_dicom_tags import BIG_ENDIAN
from halorun_dicom_window import TABLE, item_of, through_table, through_window

KEPT_FILES = 16
WINDOWED_ROWS = 128  # at a time, since each step makes a copy in float64
FEW_SAMPLES = 1 << 20
AHEAD = 8  # slices
MOST_AHEAD = 4 << 20  # bytes of a file


class Volume:
    axes, pixel_unit, halorun_dropped = "tzyxs", "mm", (DROPPED,)

    def __init__(self, plan: Plan) -> None:
        self.plan, self.shape, self.dtype = plan, tuple(plan["shape"]), numpy.dtype(plan["dtype"])
        self.chunks, self.rgb = (1, 1, *self.shape[2:]), self.shape[-1] == 3
        vars(self).update(plan["attributes"])
        self.layouts = plan.get("layouts") or [None] * len(plan["files"])
        self.opened: dict[int, File] = {}
        self.last = LastFrame(plan.get("inverts", True))
        self.run = range(0)  # the planes that were last read in a row
        self.announced = 0  # the plane at which prefetching continues
        if len(plan["files"]) == 1:
            self.file(0).share_index()
            self.check_padding()

    def check_padding(self) -> None:
        """Forgets padding that no sample has, if that is cheap to find out."""
        display = self.plan["attributes"].get("halorun_display", {})
        ends = [float(end) for end in display.get("padding", ())]
        if not ends or not self.file(0).plain_type or math.prod(self.shape) > FEW_SAMPLES:
            return
        with contextlib.suppress(DicomError):  # damage counts only where pixels are read
            samples = self[(slice(None),) * 5]
            if not ((samples >= ends[0]) & (samples <= ends[-1])).any():
                self.halorun_display = {**display, "padding": []}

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

    def brightness(self, plane: int, samples: Any) -> Any:
        """Applies the window of a plane to its samples. Without one, the range of the stored bits counts."""
        number, index, slope, intercept = self.plan["planes"][plane]
        window = self.plan["windows"][plane] if self.plan["windows"] else self.plan["attributes"]["halorun_display"]["window"]
        file, values = self.file(number), samples.astype("f8")
        with reading(file.path):
            low, high = sorted(slope * limit + intercept for limit in file.sample_range())
            is_negative = file.data.get("PhotometricInterpretation") == "MONOCHROME1"
            if is_negative and self.last.inverts:  # the window is meant for the file's own values
                values = (low + high if file.element == "PixelData" else 0) - values

            if window and window["function"] == TABLE:
                table = item_of(file.all_tags, index).VOILUTSequence[0]
                shown = through_table(values, table, ">" if file.syntax == BIG_ENDIAN else "<", low < 0)
            elif window:
                shown = through_window(values, **window)
            elif file.element == "PixelData":
                shown = (values - low) / (high - low or 1)
            else:
                raise DicomError("has floating point without a window; choose the scale auto or MIN,MAX")
        return 1 - shown if is_negative else shown

    def halorun_windowed(self, box: tuple[slice, ...], nodata: str, uncut: bool) -> Any:
        """Returns a box as the type Windowing of reader.go says."""

        def read(plane: int, area: tuple[slice, ...], out: Any) -> None:
            samples = numpy.empty(out.shape, self.dtype)
            self.read_plane(plane, area, samples)
            for y in range(0, len(out), WINDOWED_ROWS):
                out[y : y + WINDOWED_ROWS] = self.brightness(plane, samples[y : y + WINDOWED_ROWS])
            if not uncut:
                out.clip(0, 1, out=out)
            if nodata:
                out[samples == float(nodata)] = numpy.nan

        return self.gather(box, "f4", read)

    def __getitem__(self, box: tuple[slice, ...]) -> Any:
        return self.gather(box, self.dtype, self.read_plane)

    def gather(self, box: tuple[slice, ...], dtype: Any, read: Callable[..., None]) -> Any:
        spans = [range(size)[span] for size, span in zip(self.shape, box)]
        result = numpy.empty([len(span) for span in spans], dtype)
        for t, volume in zip(spans[0], result):
            for z, out in zip(spans[1], volume):
                read(t * self.shape[1] + z, box[2:], out)
        return result
