"""The files of the image that a built-in reader is asked about, wherever they lie.

If this host lacks them, each read goes to the rank; requests.go answers. The rank ends the
interpreter if a read fails there, so no library can take that for damage.
"""

from __future__ import annotations

import io
import os
from collections.abc import Callable, Sequence
from typing import Any

BUFFER = 16 << 10  # bytes; the head sends as many when a file is opened

ask: Any = None  # becomes Streams.ask of worker.py

# These are set for each question.
served = False  # the rank reads the files
copied = ""  # the folder with their copies, if they have any
salvage = False  # a damaged video gives its intact frames
directory = ""  # the working folder on the head


class Served(io.RawIOBase):
    """A file that the rank reads. It stays usable in later questions about its image."""

    def __init__(self, name: str) -> None:
        self.name, self.at = name, 0

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = os.SEEK_SET) -> int:
        if whence == os.SEEK_END:
            offset += size(self.name)
        elif whence == os.SEEK_CUR:
            offset += self.at
        self.at = max(0, offset)
        return self.at

    def readinto(self, buffer: Any) -> int:
        data = ask({"verb": "read", "name": self.name, "at": self.at, "bytes": len(buffer)}, b"")
        buffer[: len(data)] = data
        self.at += len(data)
        return len(data)


def copy_of(name: str) -> str:
    """Returns the same as Path of package copies."""
    return copied + os.path.normpath("/" + name.replace("://", "/", 1).lstrip("/"))


def open_file(name: str) -> Any:
    return io.BufferedReader(Served(name), BUFFER) if served else open(name, "rb")


def is_file(name: str) -> bool:
    """Reports whether open_file takes a name. It does not take a URL that stays with its library."""
    return served or os.path.isfile(name)


def size(name: str) -> int:
    return int(ask({"verb": "size", "name": name}, b"")) if served else os.path.getsize(name)


def prefetch(names: Sequence[str], most: int) -> None:
    """Says that up to most bytes from the start of some files will be read soon."""
    if served and names and not os.path.isabs(names[0]):
        ask({"verb": "prefetch", "names": list(names), "bytes": most}, b"")


def once(name: str, make: Callable[[], bytes]) -> bytes:
    """Returns the index of a file. It calls make unless a process of the job has already done so."""
    index = ask({"verb": "recall", "name": name}, b"")
    if not index:
        index = make()
        ask({"verb": "remember", "name": name}, index)
    return index
