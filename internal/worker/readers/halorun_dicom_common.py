"""What the parts of the reader dicom share: errors, and slices with their form in a header."""

from __future__ import annotations

import contextlib
import functools
import hashlib
import math
import os
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import halorun_files
import numpy

Plan = dict  # an image of group_files

DROPPED = "DICOM tags dropped, also those about the patient; paths and pixels are not anonymised"
NOTICES = {
    "inverted": "MONOCHROME1 inverted, so that greater samples are brighter",
    "rescaled": "MONOCHROME1 not inverted, since its rescale gives real values; the file shows greater samples darker",
    "text": "the pixels have burned-in text, which may name the patient",
}
KINDS = ("echo", "image type", "size", "mosaic", "pixel size", "stack", "segment")
COMPONENTS = ("magnitude", "swi", "phase", "real", "imaginary", "fieldmap")


class DicomError(Exception):
    """An error whose text has nothing from a file."""


def base_name(path: str) -> str:
    """Leaves out the query of a URL, which may hold a signature."""
    return os.path.basename(path.split("?")[0] if path.startswith(("http://", "https://")) else path)


def fault_of(error: Exception) -> str:
    """Says what is wrong with a file, and quotes nothing from it. Raises errors that its content did not cause."""
    if isinstance(error, ImportError) or (isinstance(error, OSError) and error.errno):
        raise error
    if isinstance(error, MemoryError):
        return "needs more memory than there is, or is damaged"
    return str(error) if isinstance(error, DicomError) else "is damaged; get a new copy"


@contextlib.contextmanager
def reading(path: str) -> Iterator[None]:
    """Replaces all errors by ones that name the file, and quote nothing from it."""
    try:
        yield
    except Exception as error:  # noqa: BLE001 (pydicom and its decoders raise all kinds)
        if isinstance(error, OSError) and error.errno:
            raise DicomError(f"{base_name(path)}: {os.strerror(error.errno)}; every host must be able to read {path}") from None
        raise DicomError(f"{base_name(path)} {fault_of(error)}") from None


def are_copies(path: str, other: str) -> bool:
    if halorun_files.size(path) != halorun_files.size(other):
        return False
    with halorun_files.open_file(path) as first, halorun_files.open_file(other) as second:
        return all(block == second.read(len(block)) for block in iter(lambda: first.read(1 << 20), b""))


def checksum(text: str) -> str:
    return hashlib.sha256(text.encode(errors="surrogateescape")).hexdigest()[:16]


def series_key(identity: str) -> str:
    """Hides UIDs. The first half gives the suffix for names of volumes, the second that for other images."""
    return checksum(f"{identity} True") + checksum(f"{identity} False")


@functools.lru_cache(maxsize=256)
def normal_of(orientation: tuple[float, ...]) -> Any:
    """Returns None unless the directions of rows and columns are unit vectors at about a right angle."""
    normal = numpy.cross(orientation[:3], orientation[3:])
    length = numpy.linalg.norm(normal)
    return normal / length if abs(length - 1) < 0.01 else None


@dataclass
class Slice:
    """A frame of a file, or a tile of a Siemens mosaic."""

    path: str
    index: int
    kind: dict[str, Any]  # what the slices of an image have in common, by its name in messages
    position: Any  # of the first pixel, in LPS; None without a place
    orientation: tuple[float, ...]
    spacing: tuple[float, ...]  # along x and y; may be empty
    thickness: float
    rescale: tuple[float, float]
    limits: tuple[float, float]  # of its samples, before the rescale
    order: tuple[Any, ...]  # among the slices at one position
    clocks: tuple[float, ...]  # in seconds; the first one that grows along t counts
    repetition: float  # of an MR, in seconds, or 0
    notices: list[str]  # keys of NOTICES
    stack_order: int = 0  # among the hashed stacks of its file
    window: dict[str, Any] | None = None
    facts: Any = None  # the result of facts_of for its file
    component: str = COMPONENTS[0]


def pack(slices: list[Slice]) -> list[Any]:
    """Returns the slices of a file as columns for JSON. A column of equal values has only one."""
    rows = []
    for one in slices:
        position = None if one.position is None else one.position.tolist()
        limits = None if math.isinf(one.limits[1]) else one.limits
        place = position, one.orientation, one.spacing, one.thickness
        time = one.order, one.clocks, one.repetition
        rest = one.notices, one.stack_order, one.window, one.facts, one.component
        rows.append((one.index, [one.kind[name] for name in KINDS], *place, one.rescale, limits, *time, *rest))
    return [column[:1] if column.count(column[0]) == len(column) else column for column in zip(*rows)]


def unpack(path: str, columns: list[Any]) -> Iterator[Slice]:
    count = len(columns[0])
    for row in zip(*[column if len(column) == count else column * count for column in columns]):
        index, kind, position, orientation, spacing, thickness, rescale, limits, order, clocks, repetition, *rest = row
        notices, stack_order, window, facts, component = rest
        yield Slice(
            path=path,
            index=index,
            kind=dict(zip(KINDS, with_tuples(kind))),
            position=position and numpy.array(position, float),
            orientation=tuple(orientation),
            spacing=tuple(spacing),
            thickness=thickness,
            rescale=(float(rescale[0]), float(rescale[1])),
            limits=tuple(limits or (-math.inf, math.inf)),
            order=tuple(with_tuples(order)),
            clocks=clocks,
            repetition=repetition,
            notices=notices,
            stack_order=stack_order,
            window=window,
            facts=facts,
            component=component,
        )


def with_tuples(values: list[Any]) -> list[Any]:
    return [tuple(value) if type(value) is list else value for value in values]
