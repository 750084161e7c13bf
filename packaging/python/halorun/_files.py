"""Keeps the arrays, lists and functions of a job as files, for as long as the job can be resumed."""

import contextlib
import fcntl
import hashlib
import os
import shutil
import time
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import numpy

from . import _flags
from ._program import UsageError

KEPT_SECONDS = 30 * 24 * 3600  # longer than the program keeps jobs and receipts
ARRAY_TIME = 1_000_000_000  # the program takes a file with another time for another input
MOST_BANDS = 64  # a longer third axis is more likely the width of a stack


def state() -> Path:
    home = os.getenv("XDG_STATE_HOME", "")
    return Path(home if os.path.isabs(home) else os.path.expanduser("~/.local/state"), "halorun")


@contextlib.contextmanager
def folder(*identity: object) -> Iterator[Path]:
    """Locks the folder of the job with this identity. It also removes the folders of old jobs."""
    root = state() / "python"
    root.mkdir(mode=0o700, parents=True, exist_ok=True)
    path = root / hashlib.sha256(ascii(identity).encode()).hexdigest()[:16]
    with contextlib.ExitStack() as stack:
        while True:  # the same job in another thread may remove the folder while this one waits
            path.mkdir(exist_ok=True)
            with contextlib.suppress(FileNotFoundError):
                lock = stack.enter_context(open(path / "lock", "w"))
                with contextlib.suppress(OSError):  # some file systems have no locks
                    fcntl.flock(lock, fcntl.LOCK_EX)
                if os.path.samestat(os.fstat(lock.fileno()), os.stat(lock.name)):
                    break
        for other in root.iterdir():
            with contextlib.suppress(OSError):
                if (other / "lock").stat().st_mtime < time.time() - KEPT_SECONDS:
                    shutil.rmtree(other)
        yield path


def clean(path: Path, keep: list[Path]) -> None:
    """Removes a job's files, except those of the functions in keep."""
    if not keep:
        shutil.rmtree(path, ignore_errors=True)
    for file in path.glob("*.*"):
        if file.with_suffix(".py") not in keep:
            file.unlink()


def is_list(value: Any) -> bool:
    """Reports whether an input is many names, such as a list, the result of Path.glob, or a column of a table."""
    if hasattr(value, "__array__"):
        return numpy.ndim(value) == 1 and numpy.asarray(value).dtype.kind in "OTU"
    return isinstance(value, Iterable) and not isinstance(value, (str, bytes, os.PathLike, Mapping))


class Names:
    """A list of files that the program is to read."""

    def __init__(self, values: Any) -> None:
        self.names = []
        for value in sorted(values, key=str) if isinstance(values, (set, frozenset)) else values:
            if not isinstance(value, (str, os.PathLike)):
                raise UsageError(f"input: a list takes paths and URLs, not {type(value).__name__}; give samples as one NumPy array")
            name = _flags.path(value)
            if not name or "\0" in name:
                raise UsageError(f"input: {name!r} is not a file's name; remove it from the list")
            self.names.append(name)
        if not self.names:
            raise UsageError("input: the list is empty; name at least one file")

    def __repr__(self) -> str:
        return "list"  # so that update=True takes a longer list for the same job

    def save(self, folder: Path, options: dict[str, Any]) -> str:
        """Returns INPUT, and adds the flag that it needs to options."""
        options["null"] = True  # in lines, the program would interpret quotes, commas and blanks
        path = folder / "input.list"
        path.write_bytes(b"".join(os.fsencode(name) + b"\0" for name in self.names))
        return f"@{path}"


class Array:
    """An array that the program is to read. Equal arrays get the same file name."""

    def __init__(self, value: Any, role: str, axes: object = None, nodata: Any = None) -> None:
        array = numpy.asanyarray(value)
        if array.dtype.kind not in "biuf" or array.ndim < 2 or not array.size:
            raise UsageError(f"{role}: an array of {array.dtype} with the shape {array.shape} is not an image")
        stack = array.ndim > 3 or array.ndim == 3 and array.shape[2] > max(4, min(MOST_BANDS, *array.shape[:2]) - 1)
        if stack and not axes:
            raise UsageError(f'{role}: name the axes of the shape {array.shape}, such as axes="zyx", "cyx" or "yxc"')
        if array.dtype.kind == "b":  # the program would make 255 of True
            array = array.astype("u1")
        self.nodata = None
        if isinstance(array, numpy.ma.MaskedArray):
            self.nodata = numpy.asarray(nodata).item() if isinstance(nodata, (int, float, numpy.number)) else unused(array, role)
            array = array.filled(self.nodata)
        self.array = numpy.ascontiguousarray(array)  # only one rank can read a file in Fortran order
        digest = hashlib.sha256()
        numpy.lib.format.write_array(SimpleNamespace(write=digest.update), self.array)
        self.name = f"{role}-{digest.hexdigest()[:32]}.npy"

    def __repr__(self) -> str:
        return self.name

    def save(self, folder: Path) -> Path:
        path = folder / self.name
        if not path.exists() or path.stat().st_mtime != ARRAY_TIME:  # only a complete file has this time
            numpy.save(path, self.array)
            os.utime(path, (ARRAY_TIME, ARRAY_TIME))
        return path


def unused(array: Any, role: str) -> Any:
    """Returns a value that can stand for the masked samples."""
    if array.dtype.kind == "f":
        return numpy.nan
    limits = numpy.iinfo(array.dtype)
    for value in (limits.min, limits.max) if limits.min else (limits.max, 0):
        if not (array == value).filled(False).any():
            return value
    raise UsageError(f"{role}: the masked array uses both limits of {array.dtype}; give nodata=, or convert it to float")
