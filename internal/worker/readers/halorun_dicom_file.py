"""One DICOM file: its tags, where its pixels lie, and the samples of each frame."""

from __future__ import annotations

import contextlib
import functools
import importlib
import math
import struct
import weakref
from typing import Any

import halorun_files
import numpy
from halorun_dicom_common import DicomError, reading
from halorun_dicom_fragments import BLOCK, CUT_OFF, Fragments
from halorun_dicom_tags import (
    BIG_ENDIAN,
    DEFLATED,
    EXPLICIT,
    IMPLICIT,
    UNDEFINED_LENGTH,
    Start,
    Tags,
    hint,
    scan,
)

PIXEL_ELEMENTS = {0x10: "PixelData", 0x08: "FloatPixelData", 0x09: "DoubleFloatPixelData"}
PIXEL_TAGS = ("Rows", "Columns", "SamplesPerPixel", "PhotometricInterpretation", "PlanarConfiguration", "BitsAllocated", "BitsStored", "PixelRepresentation")
GREYS = ("MONOCHROME1", "MONOCHROME2")
PHOTOMETRICS = (*GREYS, "RGB", "YBR_FULL", "YBR_FULL_422", "YBR_ICT", "YBR_RCT")


def library() -> Any:
    return importlib.import_module("halorun_dicom_decode")


class File:
    """The header of a file, and the way to each of its frames. pydicom 2 can only decode all frames at once."""

    def __init__(self, path: str) -> None:
        self.path, self.element = path, ""
        self.inflated: Any = None  # the pixels of a deflated file
        self.data: Any = Tags()

    def read_header(self) -> File:
        with halorun_files.open_file(self.path) as file:
            return self.parse(Start(file, halorun_files.size(self.path)))

    @functools.cached_property
    def all_tags(self) -> Any:
        """The data set of pydicom, which also has tables and texts."""
        with halorun_files.open_file(self.path) as file:
            return library().parse(Start(file, halorun_files.size(self.path)))[1]

    def parse(self, start: Start) -> File:
        try:
            meta, self.data = scan(start)
        except ValueError:
            meta, self.data = library().parse(start)
        self.syntax = meta.get("TransferSyntaxUID")
        if self.syntax == DEFLATED:
            self.find_inflated()
        else:
            self.find_pixels(start)
        self.count = max(1, int(hint(self.data.get("NumberOfFrames"))))
        self.sop_class = (meta.get("MediaStorageSOPClassUID") or self.data.get("SOPClassUID") or "").strip()
        return self

    def find_inflated(self) -> None:
        self.syntax = EXPLICIT
        self.element = next((name for name in PIXEL_ELEMENTS.values() if name in self.data), "")
        if self.element:
            self.inflated, self.vr = self.data[self.element].value, self.data[self.element].VR
            self.start, self.length, self.size = 0, len(self.inflated), len(self.inflated)

    def find_pixels(self, file: Start) -> None:
        at, head = file.tell(), file.read(12)
        if len(head) < 8:
            return
        order = "<" if head.startswith(b"\xe0\x7f") else ">"
        is_explicit = head[4:8] in (b"OB\0\0", b"OW\0\0", b"OF\0\0", b"OD\0\0", b"UN\0\0")
        size = 12 if is_explicit else 8
        self.element = PIXEL_ELEMENTS.get(struct.unpack(order + "H", head[2:4])[0], "")
        self.vr = head[4:6].decode() if is_explicit else "OW"
        self.start, self.length = at + size, struct.unpack(order + "I", head[size - 4 : size])[0]
        self.size = file.size
        self.syntax = self.syntax or (EXPLICIT if order == "<" else BIG_ENDIAN)

    def layout(self) -> list[Any] | None:
        """Returns the arguments of restore, or None if the frames cannot be read without the header."""
        data = self.data
        if not isinstance(data, Tags) or data.get("PhotometricInterpretation") not in PHOTOMETRICS or "ExtendedOffsetTable" in data:
            return None
        encoding = [self.syntax, self.element, self.vr, self.length, self.count, *map(data.get, PIXEL_TAGS)]
        return [encoding, self.start, self.size]

    def restore(self, encoding: list[Any], start: int, size: int) -> File:
        self.syntax, self.element, self.vr, self.length, self.count, *values = encoding
        self.data = Tags((name, value) for name, value in zip(PIXEL_TAGS, values) if value is not None)
        self.start, self.size = start, size
        return self

    def pixel_tags(self) -> dict[str, Any]:
        return {name: value for name in PIXEL_TAGS if (value := self.data.get(name)) is not None}

    def frame_bits(self) -> int:
        data = self.data
        samples = 2 if data.get("PhotometricInterpretation") == "YBR_FULL_422" else data.get("SamplesPerPixel", 1)
        return int(data.Rows * data.Columns * samples * data.BitsAllocated)

    def check_length(self) -> None:
        if self.length == UNDEFINED_LENGTH:
            needed = 8 * self.count
        else:
            needed = (self.frame_bits() * self.count + 7) // 8
        if not 0 < needed <= min(self.length, self.size - self.start):
            raise DicomError(CUT_OFF)

    @functools.cached_property
    def fragments(self) -> Fragments:
        return Fragments(weakref.proxy(self))  # a cycle would keep the bytes for long

    def share_index(self) -> None:
        """Finds the frames of a large file now: the launcher opens an image first, and so spares all ranks the search."""
        if self.length == UNDEFINED_LENGTH and self.count > 1 and self.size - self.start > BLOCK:
            with contextlib.suppress(DicomError), reading(self.path):  # damage counts only if a frame is read
                _ = self.fragments

    def read(self, at: int, size: int) -> bytes:
        if self.inflated is not None:
            return self.inflated[at : at + size]
        parts, left = [], min(size, self.size - at)
        with halorun_files.open_file(self.path) as file:
            file.raw.seek(at)  # the buffer would fetch a part of the next frame
            while left > 0:
                parts.append(file.raw.read(left))
                if not parts[-1]:
                    raise DicomError(CUT_OFF)
                left -= len(parts[-1])
        return b"".join(parts)

    @functools.cached_property
    def plain_type(self) -> str:
        """The type of the samples if they are grey integers that NumPy takes as they are, or else ""."""
        data = self.data
        bits, sign = data.BitsAllocated, data.get("PixelRepresentation")
        is_raw = self.syntax in (IMPLICIT, EXPLICIT) and self.length != UNDEFINED_LENGTH and self.element == "PixelData"
        is_grey = data.get("SamplesPerPixel") == 1 and data.get("PhotometricInterpretation") in GREYS
        is_regular = bits in (8, 16, 32) and data.get("BitsStored") in range(1, bits + 1) and sign in (0, 1)
        return f"<{'ui'[sign]}{bits // 8}" if is_raw and is_grey and is_regular else ""

    def swaps_bytes(self) -> bool:
        """Reports whether each big-endian word holds several samples, the first in its low bits."""
        return bool(self.syntax == BIG_ENDIAN and self.vr == "OW" and self.data.BitsAllocated <= 8)

    def swaps_palette(self) -> bool:
        return bool(self.syntax == BIG_ENDIAN and self.data.get("PhotometricInterpretation") == "PALETTE COLOR")

    def stored(self, frame: int) -> Any:
        """Returns the samples of a frame, with RGB in place of YCbCr."""
        data, bits = self.data, self.frame_bits()
        if self.length == UNDEFINED_LENGTH:
            return library().decode(self, self.fragments.content(frame))
        at, skipped = divmod(frame * bits, 8)
        if self.plain_type:
            return numpy.frombuffer(self.read(self.start + at, bits // 8), self.plain_type).reshape(data.Rows, data.Columns)
        size = (skipped + bits + 15) // 16 * 2
        if self.swaps_bytes():
            pairs = self.read(self.start + at - at % 2, size + 2)
            content = numpy.frombuffer(pairs, "u2", len(pairs) // 2).byteswap().tobytes()[at % 2 :][:size]
        else:
            content = self.read(self.start + at, size)
        if data.BitsAllocated == 1:  # such frames need not begin with a byte
            return numpy.unpackbits(numpy.frombuffer(content, "u1"), bitorder="little")[skipped:][:bits].reshape(data.Rows, data.Columns)
        return library().decode(self, content)

    def stored_range(self) -> tuple[int, int]:
        bits = int(self.data.get("BitsStored") or self.data.BitsAllocated)
        if bits > 64:
            raise ValueError("too many bits")
        return (-(2 ** (bits - 1)), 2 ** (bits - 1) - 1) if self.data.get("PixelRepresentation") == 1 else (0, 2**bits - 1)

    def samples(self, frame: int, inverts: bool) -> Any:
        """Returns a frame as RGB or grey, before the rescale. With inverts, the values of MONOCHROME1 grow with brightness."""
        array, photometric = self.stored(frame), self.data.get("PhotometricInterpretation")
        if array.ndim == 3 or array.dtype.kind == "f":
            return -array if inverts and photometric == "MONOCHROME1" else array
        low, high = self.stored_range()
        unused = 8 * array.itemsize - (high - low).bit_length()
        if unused > 0 and (array.min() < low or array.max() > high):  # these bits may hold an overlay
            array = (array << unused) >> unused
        if photometric == "PALETTE COLOR":
            return library().pixels.apply_color_lut(array, self.data)[..., :3]
        if inverts and photometric == "MONOCHROME1":
            array = array.dtype.type(low + high) - array
        return self.through_modality_lut(array)

    def through_modality_lut(self, array: Any) -> Any:
        return library().pixels.apply_modality_lut(array, self.data) if self.data.get("ModalityLUTSequence") else array

    def sample_range(self) -> tuple[float, float]:
        """Returns the least and the greatest result of samples."""
        if self.element != "PixelData":
            most = float(numpy.finfo("f4").max) if self.element == "FloatPixelData" else math.inf
            return -most, most
        if self.data.get("PhotometricInterpretation") == "PALETTE COLOR":
            return 0, numpy.iinfo(library().pixels.apply_color_lut(numpy.zeros((1, 1), "u1"), self.data).dtype).max
        return (0, 0xFFFF) if self.data.get("ModalityLUTSequence") else self.stored_range()


class LastFrame:
    """Keeps the frame that an array has read last, since a mosaic has many slices."""

    def __init__(self, inverts: bool = True) -> None:
        self.key, self.inverts = ("", 0), inverts

    def read(self, file: File, frame: int) -> Any:
        if self.key != (file.path, frame):
            with reading(file.path):
                self.samples = file.samples(frame, self.inverts)
            self.key = file.path, frame
        return self.samples
