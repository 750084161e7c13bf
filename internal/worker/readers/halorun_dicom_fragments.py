"""Finds the frames in compressed DICOM pixels, each of which has one or more fragments (PS3.5, A.4)."""

from __future__ import annotations

import os
from typing import Any

import halorun_files
import numpy
from halorun_dicom_common import DicomError

CODESTREAM_STARTS = (b"\xff\xd8\xff", b"\xff\x4f\xff\x51", b"\0\0\0\x0cjP")
ITEM = b"\xfe\xff\0\xe0"
CUT_OFF = "is cut off or damaged: pixels are missing; get a new copy"
BLOCK = 1 << 20  # bytes that cost about as much as a request to a store


def joined(items: bytes) -> bytes | None:
    """Returns the content of some items, or None unless they are whole."""
    at, parts = 0, []
    while items.startswith(ITEM, at):
        end = at + 8 + int.from_bytes(items[at + 4 : at + 8], "little")
        parts.append(items[at + 8 : end])
        at = end
    return b"".join(parts) if at == len(items) else None


class Fragments:
    def __init__(self, file: Any) -> None:
        self.file, self.block_at = file, file.start
        size = file.size - file.start
        self.is_whole = file.count == 1 or size <= BLOCK
        self.block = file.read(file.start, size) if self.is_whole else b""

        table = None if self.is_whole else self.stated()
        self.bounds = self.searched() if table is None else table  # where each frame starts, and the last ends

    def read(self, at: int, size: int, ahead: int = 0) -> bytes:
        is_kept = self.is_whole or self.block_at <= at <= self.block_at + len(self.block) - size
        if not is_kept:
            self.block_at, self.block = at, self.file.read(at, size + ahead)
        return self.block[at - self.block_at : at - self.block_at + size]

    def walk(self, at: int, ahead: int = 0) -> tuple[list[tuple[int, bool]], int]:
        """Returns the offset of each item and whether it starts a codestream, and the end of the last."""
        found = []
        while (head := self.read(at, 16, ahead)).startswith(ITEM):
            found.append((at, head[8:].startswith(CODESTREAM_STARTS)))
            at += 8 + int.from_bytes(head[4:8], "little")
        return found, at

    def stated(self) -> Any:
        """Returns the bounds from a table of offsets, or None unless the file has a plausible one."""
        file = self.file
        length = int.from_bytes(self.read(file.start + 4, 4), "little")
        extended = file.data.get("ExtendedOffsetTable") or b""
        if len(extended) == 8 * file.count:
            offsets = numpy.frombuffer(extended, "<i8")
        elif length == 4 * file.count:
            offsets = numpy.frombuffer(self.read(file.start + 8, length), "<u4").astype("i8")
        else:
            return None
        if offsets[0] or offsets[-1] > file.size or (offsets[1:] <= offsets[:-1]).any():
            return None

        starts = offsets + file.start + 8 + length
        last, end = self.walk(int(starts[-1]))
        is_one_frame = last and not any(is_start for _, is_start in last[1:])
        return numpy.append(starts, end) if is_one_frame and end <= file.size else None

    def searched(self) -> Any:
        return numpy.frombuffer(self.search() if self.is_whole else halorun_files.once(self.file.path, self.search), "<i8")

    def search(self) -> bytes:
        file = self.file
        saves_requests = not os.path.isabs(file.path) and file.size / file.count < BLOCK / 4
        found, end = self.walk(file.start, BLOCK if saves_requests else 0)
        del found[:1]  # the table of offsets
        starts = [at for n, (at, is_start) in enumerate(found) if n == 0 or len(found) == file.count or (is_start and file.count > 1)]
        if len(starts) != file.count or end > file.size:
            raise DicomError(CUT_OFF)
        return numpy.array([*starts, end], "<i8").tobytes()

    def between_bounds(self, frame: int) -> bytes | None:
        start, end = self.bounds[frame : frame + 2].tolist()
        return joined(self.read(start, end - start))

    def content(self, frame: int) -> bytes:
        content = self.between_bounds(frame)
        if not content:  # the table of offsets is wrong
            self.bounds = self.searched()
            content = self.between_bounds(frame)
        if content is None:
            raise DicomError(CUT_OFF)
        return content
