"""Answers questions about the arrays that a reader's function load returns. reader.go has both as types."""

from __future__ import annotations

import base64
import functools
import hashlib
import json
import os
import sys
from collections.abc import Callable
from typing import Any

import halorun_files
import numpy

LETTERS = {
    "t": "t time frame frames",
    "z": "z depth slice slices plane planes",
    "c": "c ch channel channels band bands",
    "s": "s sample samples rgb rgba",
    "y": "y lat latitude row rows height northing",
    "x": "x lon longitude col cols column columns width easting",
}

# The images that questions have brought, by their sum.
IMAGES: dict[str, list[dict[str, Any]]] = {}


class Refusal(Exception):
    """An error that needs no traceback."""


def attribute(array: Any, name: str) -> Any:
    """Returns None for a method, such as transform of pandas."""
    value = getattr(array, name, None)
    return None if callable(value) else value


def listed(value: Any) -> list[Any]:
    if value is None:
        return []
    return [value] if isinstance(value, str) or not numpy.iterable(value) else list(value)


def texts(array: Any, name: str) -> list[str]:
    return ["" if value is None else str(numpy.asarray(value).tolist()) for value in listed(attribute(array, name))]


def floats(array: Any, name: str, *lengths: int) -> list[float]:
    value = attribute(array, name)
    try:
        numbers = [float(n) for n in listed(value.to_gdal() if hasattr(value, "to_gdal") else value)]
    except (TypeError, ValueError):
        raise Refusal(f"the attribute {name} must have numbers, not {value!r:.80}") from None
    if not numpy.isfinite(numbers).all() or numbers and lengths and len(numbers) not in lengths:
        count = " or ".join(map(str, lengths)) or "only"
        raise Refusal(f"the attribute {name} must have {count} finite numbers, not {value!r:.80}")
    return numbers


def affine_of(array: Any) -> list[list[float]]:
    """Returns the first three rows. Other libraries give this name to the transform of a map, which is left alone."""
    value = attribute(array, "affine")
    try:
        matrix = numpy.asarray(value, float)
    except (TypeError, ValueError):
        return []
    if matrix.shape != (4, 4):
        return []
    if not numpy.isfinite(matrix).all():
        raise Refusal(f"the attribute affine must have finite numbers, not {matrix.tolist()!r:.80}")
    return [[float(n) for n in row] for row in matrix[:3]]


def axes_of(array: Any) -> str:
    """Returns a letter for each dimension, which is ? for an unknown name. The dims of xarray count if they have y and x."""
    given, dims = attribute(array, "axes"), attribute(array, "dims")
    names = given if given is not None else dims if isinstance(dims, tuple) else ()
    letters = "".join(next((k for k, words in LETTERS.items() if str(name).lower() in words.split()), "?") for name in names)
    return letters if given is not None or {"y", "x"} <= set(letters) else ""


def level_of(array: Any) -> dict[str, Any]:
    if not all(hasattr(array, name) for name in ("shape", "dtype", "__getitem__")):
        raise Refusal(f"load returned a {type(array).__name__}; return something with shape, dtype and NumPy's slicing")
    shape = [int(n) for n in array.shape]
    encoding = attribute(array, "encoding")  # of xarray without dask
    chunks = attribute(array, "chunks") or isinstance(encoding, dict) and (encoding.get("chunksizes") or encoding.get("chunks"))
    sizes = [int(max(listed(n))) for n in listed(chunks or None)]  # dask lists all chunks
    if sizes and (len(sizes) != len(shape) or min(sizes) < 1):
        raise Refusal(f"the attribute chunks is {tuple(sizes)}; give a positive size for each dimension of the shape {tuple(shape)}")
    downsample, corner = (sum(floats(array, name, 1)) for name in ("downsample", "halorun_corner"))
    return {"shape": shape, "chunks": sizes or None, "downsample": downsample, "corner": corner}


def renamed(value: Any, names: dict[str, str]) -> Any:
    """Replaces the names of files in all that JSON can hold."""
    if isinstance(value, dict):
        return {renamed(key, names): renamed(item, names) for key, item in value.items()}
    if isinstance(value, (list, tuple)):
        return [renamed(item, names) for item in value]
    return names.get(os.fspath(value), value) if isinstance(value, (str, os.PathLike)) else value


def copies_of(files: list[str]) -> dict[str, str]:
    """Returns the path of the copy of each file, and of its folder."""
    return {name: halorun_files.copy_of(name) for file in files for name in (file, os.path.dirname(file))}


def headers_of(load: Callable[..., Any], paths: list[str]) -> list[Any]:
    """Returns None for a file that cannot be read, which group_files then tries itself."""
    headers = []
    halorun_files.prefetch(paths, halorun_files.BUFFER)
    for path in paths:
        try:
            headers.append(sys.modules[load.__module__].halorun_header(path))
        except OSError:
            headers.append(None)
    return headers


def call_group_files(load: Callable[..., Any], paths: list[str], headers: list[Any] | None) -> Any:
    function = sys.modules[load.__module__].group_files
    if not halorun_files.copied:
        return function(paths, headers) if headers else function(paths)
    copies = copies_of(paths)
    return renamed(list(function(renamed(paths, copies))), {copy: name for name, copy in copies.items()})


def group_files(load: Callable[..., Any], paths: list[str], headers: list[Any] | None) -> list[dict[str, Any]]:
    """Returns what the reader's function of this name says, as the type Image of images.go has it."""
    known, taken, images = set(paths), set(), []
    for image in call_group_files(load, paths, headers):
        if not isinstance(image, dict) or not isinstance(image.get("name"), str):
            raise Refusal("group_files must return a dict with a name and files for each image")
        name, files = image["name"], [os.fspath(file) for file in listed(image.get("files"))]
        if name in ("", ".", "..") or "/" in name:
            raise Refusal(f"group_files has named an image {name!r:.80}; give a name like that of a file, without folders")
        if not files or not known.issuperset(files):
            raise Refusal(f"the image {name} needs files, and only those that group_files has got")
        folder = os.path.commonprefix(files).rpartition("/")[0] or "/"
        if (folder, name) in taken:
            raise Refusal(f"group_files has named two images in {folder} {name}; give each its own name")
        taken.add((folder, name))
        more = {key: value for key, value in image.items() if key not in ("name", "files", "error")}
        images.append({"Name": name, "Dir": folder, "Files": files, "Error": str(image.get("error") or ""), "More": more})
    return images


def as_series(result: Any) -> list[Any]:
    series = list(result) if isinstance(result, (list, tuple)) else [result]
    if not series:
        raise Refusal("load returned an empty list; return an array, or a list with one for each series")
    return series


def refuse(image: dict[str, Any]) -> None:
    name, error = image["Name"], image["Error"]
    raise Refusal(error if error.startswith(f"{name} ") else f"{name}: {error}")


@functools.lru_cache(maxsize=64)
def series_of(load: Callable[..., Any], name: str, warp: str, images: str, served: bool) -> list[Any]:
    """Returns an array for each series, or a function that opens it. warp is JSON, and images a key of IMAGES. Both may be empty."""
    if not images:
        return as_series(load(name, json.loads(warp)) if warp else load(name))
    series: list[Any] = []
    for image in IMAGES[images]:
        own = {"name": image["Name"], "files": image["Files"], **image["More"]}
        if halorun_files.copied:
            own = renamed(own, copies_of(own["files"]))
        series += [functools.partial(refuse, image)] if image.get("Error") else as_series(load(own["files"][0], own))
    return series


@functools.lru_cache(maxsize=64)
def levels_of(load: Callable[..., Any], name: str, warp: str, images: str, served: bool, series: int) -> list[Any]:
    """Returns the array of a series and its reduced copies. They stay open for the next question."""
    arrays = series_of(load, name, warp, images, served)
    array = arrays[min(series, len(arrays) - 1)]  # the caller learns the count, and reports a number that is too large
    if callable(array) and not hasattr(array, "shape"):
        array = array()
    shape = level_of(array)["shape"]
    levels = attribute(array, "levels")
    reduced = [] if levels is None else list(levels)
    return [array, *(level for level in reduced if level_of(level)["shape"] != shape)]


def sum_of(files: list[str]) -> str:
    try:
        facts = [(os.stat(file).st_size, os.stat(file).st_mtime_ns) for file in files]
    except OSError as error:
        raise Refusal(f"its file {error.filename}: {error.strerror}") from None
    return hashlib.sha256(repr(facts).encode()).hexdigest() if files else ""


def paths_in(name: str) -> list[str]:
    """Returns a file, or those below a folder. Halorun finds those of a Zarr itself."""
    if any(os.path.exists(os.path.join(name, root)) for root in ("zarr.json", ".zarray", ".zgroup")):
        return []
    below = [os.path.join(folder, file) for folder, _, files in os.walk(name) for file in files]
    return list(filter(os.path.isfile, [name, *below]))


def times_of(array: Any) -> dict[str, Any]:
    """Returns the attribute times, or the dates of an xarray, as numbers with a unit of CF."""
    if attribute(array, "times") is not None:
        unit, calendar = str(attribute(array, "time_unit") or "s"), str(attribute(array, "calendar") or "")
        return {"values": floats(array, "times"), "unit": unit, "calendar": calendar, "video": attribute(array, "halorun_video")}
    for name, dates in (attribute(array, "coords") or {}).items():
        if str(name).lower() in LETTERS["t"].split() and dates.dtype.kind == "M" and not numpy.isnat(dates.values).any():
            values = numpy.ravel(dates.values).astype("M8[ms]").astype(float).tolist()
            return {"values": values, "unit": "milliseconds since 1970-01-01", "calendar": "proleptic_gregorian"}
    return {}


def absolute(path: str) -> str:
    """Is abspath, unless that would drop a symbolic link before "..", and so name another file."""
    lexical = os.path.abspath(path)
    if ".." in os.fsdecode(path) and os.path.realpath(lexical) != os.path.realpath(path):
        return os.path.realpath(path)
    return lexical


def describe(levels: list[Any]) -> dict[str, Any]:
    array = levels[0]
    crs, rgb = attribute(array, "crs"), attribute(array, "rgb")
    files = [absolute(file) for file in listed(attribute(array, "files"))]
    palette = [[*map(int, colour), 255][:4] for colour in listed(attribute(array, "palette"))]
    if any(len(colour) < 4 or not 0 <= min(colour) <= max(colour) <= 255 for colour in palette):
        raise Refusal("the attribute palette must have red, green, blue and perhaps alpha for each index, from 0 to 255")
    return {
        "descr": numpy.dtype(array.dtype).newbyteorder("<").str,
        "axes": axes_of(array),
        "series_name": str(attribute(array, "series_name") or ""),
        "levels": [level_of(level) for level in levels],
        "nodata": texts(array, "nodata"),
        "transform": floats(array, "transform", 6),
        "crs": crs.to_wkt() if hasattr(crs, "to_wkt") else f"EPSG:{crs}" if isinstance(crs, int) else str(crs or ""),
        "pixel_size": floats(array, "pixel_size", 1, 2, 3),
        "affine": affine_of(array),
        "bounds": floats(array, "halorun_bounds", 2),
        "unit": str(attribute(array, "pixel_unit") or ""),
        "scale": floats(array, "scale"),
        "offset": floats(array, "offset") if not isinstance(array, numpy.memmap) else [],  # there it counts bytes
        "times": times_of(array),
        "rest": texts(array, "halorun_rest"),
        "items": listed(attribute(array, "halorun_items")),
        "colours": texts(array, "halorun_colours"),
        "position": floats(array, "halorun_position", 3),
        "palette": palette,
        "profile": base64.b64encode(attribute(array, "profile") or b"").decode(),
        "rgb": None if rgb is None else bool(rgb),
        "alpha": attribute(array, "alpha") is True,
        "labels": attribute(array, "labels") is True,
        "corrections": texts(array, "halorun_corrections"),
        "dropped": texts(array, "halorun_dropped"),
        "display": attribute(array, "halorun_display"),
        "hasvalid": attribute(array, "valid") is not None,
        "files": sum_of(files),
        "paths": [path for file in files for path in paths_in(file)],
        **{name: texts(array, name) for name in ("channels", "band_units", "notices")},
    }


def read(levels: list[Any], level: int, box: list[list[int]], order: list[int], valid: bool, window: dict[str, Any] | None = None) -> Any:
    array = levels[level].valid if valid else levels[level]
    spans = tuple(slice(*span) for span in box)
    if window:
        return numpy.ascontiguousarray(array.halorun_windowed(spans, **window).transpose(order), "<f4")
    found = array[spans]
    if hasattr(found, "mask") and isinstance(found, numpy.ma.MaskedArray):
        nodata = listed(attribute(levels[0], "nodata"))
        if len(nodata) == 1 or found.dtype.kind == "f":
            found = found.filled(nodata[0] if len(nodata) == 1 else numpy.nan)
        elif not valid and attribute(levels[0], "valid") is None and numpy.ma.is_masked(found):
            raise Refusal("a slice has masked integers; give the attribute nodata one value for them")
    found, shape = numpy.asarray(found), tuple(end - start for start, end in box)
    if found.shape != shape:
        raise Refusal(f"the slice {box} has the shape {found.shape} instead of {shape}; check the attribute shape")
    if valid:
        return numpy.ascontiguousarray((found != 0).transpose(order)).view("u1") * numpy.uint8(255)
    dtype = numpy.dtype(levels[0].dtype).newbyteorder("<")
    if not numpy.can_cast(found.dtype, dtype):
        raise Refusal(f"a slice has the type {found.dtype} instead of {dtype}; check the attribute dtype")
    return numpy.ascontiguousarray(found.transpose(order), dtype)


def as_json(value: Any) -> Any:
    return numpy.frombuffer(json.dumps(value).encode(), "u1")


def answer(load: Callable[[str], Any], question: dict[str, Any]) -> Any:
    """Returns an array of bytes."""
    halorun_files.served, halorun_files.copied = question["served"], question["copied"]
    halorun_files.directory = question["dir"]
    halorun_files.salvage = question.get("salvage", False)
    if "headers_of" in question:
        return as_json(headers_of(load, question["headers_of"]))
    if "files" in question:
        return as_json(group_files(load, question["files"], question.get("headers")))
    images = question.get("images", {})
    if images.get("All"):
        IMAGES[images["Sum"]] = images["All"]
    opened = load, question["name"], json.dumps(question["warp"]) if "warp" in question else "", images.get("Sum", ""), question["served"]
    levels = levels_of(*opened, question.get("series", 0))
    if "part" in question:
        return read(levels, **question["part"]).reshape(-1).view("u1")
    described = {**describe(levels), "series_count": len(series_of(*opened))}
    if question.get("descriptions") and hasattr(levels[0], "halorun_description"):
        described["series_name"] = levels[0].halorun_description()
    return as_json(described)
