"""Records the lines of Halorun's Python that an interpreter runs. 'make cover' puts this folder in PYTHONPATH.

coverage.py cannot do that: the embedded scripts reach the interpreter without their paths, and it
is often killed. So code is recognised by its content, and each line is written at once.
"""

from __future__ import annotations

import functools
import os
import pathlib
import sys
import threading
from collections.abc import Callable, Iterator
from types import CodeType, FrameType

ROOT = pathlib.Path(__file__).parents[2]
FOLDERS = "internal/worker", "internal/worker/readers", "packaging/python/halorun"
LIBRARIES = sys.prefix + "/lib", sys.base_prefix + "/lib", "<frozen"


def nested(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from nested(constant)


@functools.cache
def sources() -> dict[CodeType, str]:
    """Returns the path of each piece of code. Python compares code without its file's name."""
    paths = {}
    for folder in FOLDERS:
        for path in (ROOT / folder).glob("*.py"):
            for code in nested(compile(path.read_bytes(), path, "exec", dont_inherit=True)):
                paths[code] = f"{folder}/{path.name}"
    return paths


@functools.cache
def record(path: str, line: int) -> None:
    with open(os.environ["GOCOVERDIR"] + "/python.txt", "a", encoding="utf-8") as lines:
        lines.write(f"{path}:{line}\n")


def trace(frame: FrameType, event: str, value: object) -> Callable | None:
    code = frame.f_code
    path = None if code.co_filename.startswith(LIBRARIES) else sources().get(code)
    if path is None:
        return None

    def trace_line(frame: FrameType, _event: str, _value: object) -> Callable:
        record(path, frame.f_lineno)
        return trace_line

    return trace_line(frame, event, value)


if "GOCOVERDIR" in os.environ:
    sys.settrace(trace)
    threading.settrace(trace)
