"""Runs Halorun from Python: image operations and your own functions on large images, over many machines.

Flags are those of the program, with _ for -. 'halorun help run' lists them, and 'halorun ops' the operations.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import numbers
import os
import tempfile
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, overload

import numpy

from . import _files, _flags
from ._program import Call, Error, Notice, UsageError, Viewer, program, warn

if TYPE_CHECKING:
    from typing import TypeAlias

    from numpy.typing import ArrayLike, NDArray

    Name: TypeAlias = "str | os.PathLike[str]"
    Image: TypeAlias = "Name | ArrayLike"
    Input: TypeAlias = "Image | Iterable[Name]"

__all__ = ["Blocks", "Error", "Notice", "UsageError", "Viewer"]
__all__ += ["blocks", "convert", "info", "measure", "program", "read", "resume", "run", "view"]


@dataclasses.dataclass(frozen=True)
class Blocks:
    """An operation for convert() and run(), which blocks() makes."""

    function: Callable[..., Any]
    parameters: dict[str, Any]


def blocks(function: Callable[..., Any], **parameters: Any) -> Blocks:
    """Returns an operation that calls function on every block of an image.

    The parameters are those of 'halorun ops python', such as halo=32, block=512, block_z=64 and returns="labels".
    The function travels with the values that its closure and its globals have when the job starts.
    """
    if not callable(function) or "file" in parameters:
        raise UsageError('blocks takes a function; for one in a file, use the operation "python:file=@model.py"')
    if not isinstance(parameters.get("type"), (str, type(None))):
        parameters["type"] = numpy.dtype(parameters["type"]).name
    for key, separator in ("without", " "), ("names", ","):
        if isinstance(parameters.get(key), (list, tuple)):
            parameters[key] = separator.join(parameters[key])
    return Blocks(function, parameters)


@overload
def convert(input: Input, output: None, *operations: str | Blocks, **flags: Any) -> NDArray[Any]: ...
@overload
def convert(input: Input, output: Name, *operations: str | Blocks, **flags: Any) -> dict[str, Any]: ...
def convert(input: Input, output: Name | None, *operations: str | Blocks, **flags: Any) -> Any:
    """Applies operations to a file, a URL, a folder, a list of paths or an array.

    Returns the report, or an array if output is None.
    It keeps what output can hold. resume is on, so the same call continues a job that was interrupted.
    with_={name: file or array} names further inputs.
    """
    return _job("convert", [input], output, operations, _flags.checked(flags))


run = convert


def measure(
    image: Input, labels: Image, table: Name, *, add: str | Sequence[str] | None = None, **flags: Any
) -> dict[str, Any]:
    """Writes a row for each object of labels, with the intensities of image, to table. Returns the report.

    add names further columns: any of "median", "shape", "histogram" and "id".
    """
    options = _flags.checked(flags) | _flags.by_key({"add": add})
    return _job("measure", [image, labels], _flags.path(table), (), options)


def resume(job: str, **flags: Any) -> dict[str, Any]:
    """Continues the unfinished job with this ID, perhaps with other flags. Returns the report."""
    return _execute(Call(flags), "resume", _flags.checked(flags), [job])


def read(
    input: Name | Iterable[Name],
    *, x: int = 0, y: int = 0, width: int | None = None, height: int | None = None, **flags: Any,
) -> NDArray[Any]:
    """Returns the samples of an image, or of a window that lies within it, as (t, z, y, x, bands) without axes of 1.

    z= and planes= extend the window, and level= reads a reduced copy. page= and bands= count from 1.
    """
    window = {"x": x, "y": y, "width": width, "height": height, "z": flags.pop("z", 0)}
    window["planes"] = flags.pop("planes", None)
    for key, value in _flags.by_key(window).items():
        least = 0 if len(key) == 1 else 1  # crop would count smaller ones from the far edge
        if not isinstance(value, numbers.Integral) or int(value) < least:
            raise UsageError(f"{key}={value!r}: use a whole number of at least {least}")
    options = {"checkpoint": "off", "no-history": True, "format": "npy"}
    options.update(_flags.checked({"input_level": flags.pop("level", None), **flags}))
    if not options.keys() & {"scale", "depth", "unscale", "project", "stack"}:
        options.setdefault("nodata", "none")
        options["depth"] = "stored"
    with tempfile.TemporaryDirectory(prefix="halorun-") as folder:
        result = os.path.join(folder, "result.npy")
        given = {key: value for key, value in window.items() if value}
        crop = [_flags.operation("crop", given)] if given else []
        name = _files.Names(input).save(Path(folder), options) if _files.is_list(input) else _flags.path(input)
        _execute(Call(options), "convert", options, [name, result, *crop])
        return _load(result)


@overload
def info(input: Name, **flags: Any) -> dict[str, Any]: ...  # type: ignore[overload-overlap]
@overload
def info(input: Iterable[Name], **flags: Any) -> list[dict[str, Any]]: ...
def info(input: Any, **flags: Any) -> Any:
    """Returns the file's entry of 'halorun info --json', or all entries for a list. stats=True also measures samples."""
    options = {**_flags.by_key(flags), "json": True}
    many = _files.is_list(input)
    with tempfile.TemporaryDirectory(prefix="halorun-") as folder:
        name = _files.Names(input).save(Path(folder), options) if many else _flags.path(input)
        entries = Call().answer(["info", *_flags.words(options), "--", name])
    return entries[0].get("pictures", entries) if many else entries[0]


def view(image: Image, *labels: Image, **flags: Any) -> Viewer:
    """Starts the viewer for an image with label images over it, prints its URL, and returns at once."""
    options = _flags.by_key(flags)
    with contextlib.ExitStack() as files:
        names: list[str] = []
        for layer in (image, *labels):
            if hasattr(layer, "__array__"):
                folder = Path(files.enter_context(tempfile.TemporaryDirectory(prefix="halorun-")))
                shown = folder / (f"labels{len(names)}.npy" if names else "image.npy")
                layer = _files.Array(layer, "array", options.get("axes")).save(folder).rename(shown)
            names.append(_flags.path(layer))
        viewer = Viewer(["view", *_flags.words(options), "--", *names], files.pop_all())
    print(viewer.url)
    return viewer


def _execute(call: Call, command: str, options: dict[str, Any], arguments: list[str]) -> Any:
    own = {"json": True} if options.get("dry-run") else {"report": "-"}
    call.expected += ["colours dropped: only the formats"] if options.get("format") == "npy" else []
    answer = call.answer([command, *_flags.words({**own, **options, "progress": "json"}), "--", *arguments])
    return answer or json.loads(Path(options["report"]).read_bytes())


def _job(command: str, images: list[Any], output: Any, operations: Sequence[Any], options: dict[str, Any]) -> Any:
    def source(value: Any, role: str) -> str | _files.Array | _files.Names:
        if role == "input" and _files.is_list(value):
            return _files.Names(value)
        if not hasattr(value, "__array__"):
            return _flags.path(value, placeholders=role != "input")
        if numpy.asarray(value).dtype == bool and role != "mask" and any(isinstance(op, Blocks) for op in operations):
            warn(f"{role}: your function gets this bool array as uint8; write 'array > 0' to index with it")
        if isinstance(value, numpy.ma.MaskedArray) and role in ("mask", "labels"):
            value = value.filled(0)
        elif numpy.ma.is_masked(value) and role != "input" and value.dtype.kind != "f":
            raise UsageError(f"{role}: a masked array of integers works only as input; convert it to float")
        return _files.Array(value, role, options.get("axes"), options.get("nodata") if role == "input" else None)

    for operation in operations:
        if not isinstance(operation, (str, Blocks)):
            raise UsageError(f'an operation is a text such as "blur:size=5" or blocks(function), not {operation!r:.80}')
        if output is None and isinstance(operation, Blocks) and operation.parameters.get("returns") == "rows":
            raise UsageError('returns="rows" writes a table; name one as output, such as "rows.parquet"')
    sources = [source(image, role) for image, role in zip(images, ("input", "labels"))]
    named = options.pop("with") if isinstance(options.get("with"), Mapping) else {}
    partners = {name: source(value, "with_") for name, value in named.items()}
    mask = source(options["mask"], "mask") if "mask" in options else None
    nodata = sources[0].nodata if isinstance(sources[0], _files.Array) else None
    if nodata is not None:
        options["nodata"] = nodata
    if options.get("checkpoint", os.getenv("HALORUN_CHECKPOINT")) != "off":
        options.setdefault("resume", True)

    identity: list[object] = [os.getcwd(), sources]
    if output is None:
        if options.setdefault("format", "npy") != "npy" or options.get("dry-run"):
            raise UsageError("format and dry_run need a file as output, not None")
        identity += [mask, partners, _flags.words({key: value for key, value in options.items() if key != "mask"})]
        identity += [op if isinstance(op, str) else op.parameters for op in operations]
    else:
        output = _flags.path(output)
        identity.append(output)
        deep_zoom = options.get("format", output.lower()).endswith("dzi")
        if command != "measure" and os.path.isfile(output) and not deep_zoom:
            options.setdefault("overwrite", True)  # no shell has expanded a pattern, so the file needs no backup

    with _files.folder(*identity) as folder:

        def place(each: str | _files.Array | _files.Names, placeholders: bool = True) -> str:
            if isinstance(each, _files.Names):
                return each.save(folder, options)
            return each if isinstance(each, str) else _flags.path(each.save(folder), placeholders)

        call, done = Call(options), False
        call.expected += ["missing samples have the value"] if nodata is not None else []
        functions: list[Path] = []
        try:
            texts = [op if isinstance(op, str) else _python(op, folder, options, functions) for op in operations]
            if partners:
                options["with"] = {name: place(partner) for name, partner in partners.items()}
            if mask is not None:
                options["mask"] = place(mask)
            names = [place(each, placeholders=i > 0) for i, each in enumerate(sources)]
            target = str(folder / "result.npy") if output is None else output
            report = _execute(call, command, options, [*names, target, *texts])
            done = not options.get("dry-run")
            return report if output is not None else _result(target, report, masked=nodata is not None)
        finally:
            resumable = call.job and ("checkpoint-dir" in options or (_files.state() / "jobs" / call.job).exists())
            if done:
                # The same call finds that OUTPUT is finished only if its functions keep their bytes.
                _files.clean(folder, keep=[] if output is None else functions)
            elif not resumable:
                _files.clean(folder, keep=[] if output is None else list(folder.glob("*.py")))


def _python(operation: Blocks, folder: Path, options: dict[str, Any], functions: list[Path]) -> str:
    """Returns the text of the operation. It adds the function's files to functions and to the flag send."""
    from . import _pickling  # only this needs cloudpickle

    file = _pickling.save(operation.function, folder)
    functions.append(file)
    given = options.get("send", [])
    options["send"] = [*(given if isinstance(given, (list, tuple)) else [given]), file.with_suffix(".zip")]
    return _flags.operation("python", {"file": f"@{file}", "function": "function", **operation.parameters})


def _load(file: str) -> NDArray[Any]:
    if os.path.isdir(file):
        raise UsageError('many images need a folder as output; stack="z" makes them one array')
    return numpy.load(file)


def _result(file: str, report: dict[str, Any], masked: bool) -> NDArray[Any]:
    array = _load(file)
    nodata = float(report["output"].get("nodata", "nan"))
    return numpy.ma.MaskedArray(array, numpy.isnan(array) | (array == nodata)) if masked else array
