"""Turns what a function with returns=rows returns for a block into lines of package table.

The lines are a header and the rows. Each begins with x, y and in a volume z, which count from the block's corner.
"""

from __future__ import annotations

import base64
import datetime
import math
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import numpy

ADVICE = "return a vector, a dict, a list of dicts, a DataFrame or None"
FOR_MANY = "for several rows, return a list of dicts or a DataFrame"
VECTOR_TYPES = {"bool": "?", "int64": "<i8", "uint64": "<u8", "float32": "<f4", "float64": "<f8"}


class Column(NamedTuple):
    type: str
    length: int  # of its vectors, or 0
    cells: list[str]


def encode(result: Any, axes: Sequence[str]) -> bytes:
    values = columns_of(result)
    count = len(next(iter(values.values()), ()))
    if count == 0:
        return b""
    signs = {name: "+" for name in axes if name in values}  # for table.IsCentred
    corner = Column("int64", 0, ["0"] * count)
    columns = {name: place_column(name, values.pop(name)) if name in values else corner for name in axes}
    columns.update((name, column_of(name, own)) for name, own in values.items())
    check_names(columns)
    header = ",".join(f"{c.type} {c.length} {signs.get(name, '')}0 {escaped(name)}" for name, c in columns.items())
    rows = map(",".join, zip(*(c.cells for c in columns.values())))
    return "\n".join(["#" + header, *rows, ""]).encode(errors="backslashreplace")


def columns_of(result: Any) -> dict[str, Any]:
    """Returns the values of each column, as a list or an array."""
    if result is None:
        return {}
    if hasattr(result, "columns"):
        return frame_columns(result)
    if getattr(getattr(result, "dtype", None), "names", None):
        return {name: numpy.atleast_1d(result)[name] for name in result.dtype.names}
    if (row := as_dict(result)) is not None:
        return dict_columns([row])
    if isinstance(result, (list, tuple)) and any(as_dict(item) is not None for item in result):
        return dict_columns([as_dict(item) for item in result if item is not None])
    value = plain("the result", result)
    if value is None:
        return {}
    return {"v": [value if isinstance(value, str) else numpy.atleast_1d(value)]}


def as_dict(value: Any) -> Any:
    """Returns a row as a mapping, or None. A named tuple is one, and so is a Series with names."""
    if isinstance(value, Mapping):
        return value
    if hasattr(value, "_asdict"):
        return value._asdict()
    if hasattr(value, "iloc") and value.ndim == 1 and all(isinstance(name, str) for name in value.index):
        return value.to_dict()
    return None


def dict_columns(rows: Sequence[Any]) -> dict[str, Any]:
    for row in rows:
        if row is None:
            raise ValueError(f"returned a list in which only some items are dicts; {ADVICE}")
        if row.keys() != rows[0].keys():
            name = next(k for k in [*row, *rows[0]] if (k in row) != (k in rows[0]))
            raise ValueError(f"returned the column {name!r} only in some rows; return the same columns in all rows, with None for a missing value")
    return named([(key, [row[key] for row in rows]) for key in rows[0]])


def frame_columns(frame: Any) -> dict[str, Any]:
    """Returns the columns of a table of pandas, Polars or pyarrow."""
    if hasattr(frame, "iloc") and any(name is not None and name not in frame.columns for name in frame.index.names):
        frame = frame.reset_index()  # such as the keys of groupby
    return named([(key, series_values(frame[key])) for key in getattr(frame, "column_names", frame.columns)])


def series_values(series: Any) -> Any:
    values = numpy.asarray(series)
    if values.dtype.kind != "f" or "int" not in str(series.dtype if hasattr(series, "dtype") else getattr(series, "type", "")).lower():
        return values
    # NumPy has made floats of integers, since some are missing.
    return series.to_pylist() if hasattr(series, "to_pylist") else list(series)


def named(columns: list[tuple[Any, Any]]) -> dict[str, Any]:
    values: dict[str, Any] = {}
    for key, own in columns:
        name = "_".join(str(part) for part in key if part != "") if isinstance(key, tuple) else str(key)
        if name in values:
            raise ValueError(f"returned two columns with the name {name!r}; rename one")
        if not name:
            raise ValueError("returned a column without a name; give it one")
        values[name] = own
    return values


def check_names(columns: dict[str, Column]) -> None:
    """Refuses names that CSV also gives to the elements of a vector."""
    for vector, c in columns.items():
        for name in columns if c.length else ():
            number = name[len(vector) :]
            if name.startswith(vector) and number.isdecimal() and number[0] != "0" and int(number) <= c.length:
                raise ValueError(f"returned the column {name!r}, which is also the name of an element of the vector {vector!r}; rename one")


def place_column(name: str, values: Any) -> Column:
    """Returns x, y or z, in a type that can take the block's position, too."""
    kind, length, cells = column_of(name, values)
    if length or kind in ("bool", "text"):
        raise ValueError(f"returned {'a vector' if length else kind} as {name}, which must be a number of pixels from the block's corner; rename it, or {FOR_MANY}")
    return Column(kind.replace("float32", "float64").replace("uint", "int"), 0, cells)


def column_of(name: str, values: Any) -> Column:
    if type(values) is numpy.ndarray and values.ndim == 1 and values.dtype.kind in "biuf":
        kind = type_of(values.dtype)
        return Column(kind, 0, list(map(CELLS[kind], values.tolist())))
    what = f"the column {name!r}"
    values = [plain(what, value) for value in values]
    kinds = [kind_of(what, value) for value in values]
    if ("text", 0) in kinds or any(length for _, length in kinds):  # pandas has NaN for anything that is missing
        kinds = [NULL if k[0].startswith("float") and not k[1] and math.isnan(v) else k for k, v in zip(kinds, values)]
    found = sorted(set(kinds) - {NULL}) or [NULL]
    kind, length = found[0]
    for other, other_length in found[1:]:
        if other_length != length or {kind, other} & {"bool", "text"}:
            raise ValueError(f"returned {described(kind, length)} and {described(other, other_length)} in {what}; give it one type")
        kind = "float64"
    if length:
        return Column(kind, length, ["" if k == NULL else vector_cell(v, kind) for k, v in zip(kinds, values)])
    return Column(kind, 0, ["" if k == NULL else CELLS[kind if k[0] == "float32" else k[0]](v) for k, v in zip(kinds, values)])


def plain(what: str, value: Any) -> Any:
    """Returns None, a text, a number, or a vector of numbers."""
    if value is None or isinstance(value, (str, int, float, numpy.bool_, numpy.integer, numpy.floating)):
        return value
    if value is numpy.ma.masked or type(value).__name__ in ("NAType", "NaTType"):
        return None
    if isinstance(value, (datetime.date, datetime.time)):
        return value.isoformat()
    if isinstance(value, numpy.datetime64):
        return None if numpy.isnat(value) else str(value)
    if isinstance(value, (list, tuple)) and any(item is None for item in value):
        value = [numpy.nan if item is None else item for item in value]
    advice = ADVICE if what == "the result" else "use numbers, texts, bools, None or vectors of numbers"
    try:
        array = numpy.asanyarray(value)
    except ValueError:
        raise ValueError(f"returned sequences of different lengths as {what}; {advice}") from None
    if array.size == 0:
        return None
    if array.dtype.kind not in "biuf":
        items = f" of {type(array.flat[0]).__name__}" if array.ndim else ""
        raise ValueError(f"returned {type(value).__name__}{items} as {what}; {advice}")
    if array.size > max(array.shape, default=1):
        raise ValueError(f"returned an array of the shape {array.shape} as {what}; make it a vector with ravel(), or {FOR_MANY}")
    if numpy.ma.is_masked(array):
        array = numpy.ma.filled(array if array.dtype.kind == "f" else array.astype(float), numpy.nan)
    return numpy.asarray(array).ravel() if array.ndim else numpy.asarray(array)[()]


NULL = ("null", 0)
PLAIN_KINDS = {type(None): NULL, float: ("float64", 0), str: ("text", 0), bool: ("bool", 0)}


def kind_of(what: str, value: Any) -> tuple[str, int]:
    """Returns the type and the length of a plain value."""
    if kind := PLAIN_KINDS.get(type(value)):
        return kind
    if isinstance(value, str):
        return "text", 0
    if isinstance(value, int):
        if not -(1 << 63) <= value < 1 << 63:
            raise ValueError(f"returned a number in {what} that int64 cannot hold; return it as numpy.uint64, float or str")
        return "int64", 0
    array = numpy.asarray(value)
    return type_of(array.dtype), array.size if array.ndim else 0


def type_of(dtype: Any) -> str:
    if dtype.kind == "f":
        return "float32" if dtype.itemsize <= 4 else "float64"
    if dtype.kind == "b":
        return "bool"
    return "uint64" if dtype.kind == "u" and dtype.itemsize == 8 else "int64"


def described(kind: str, length: int) -> str:
    return f"a vector of {length} {kind}" if length else kind


def escaped(text: str) -> str:
    return text.replace("%", "%25").replace(",", "%2C").replace("\n", "%0A")


def vector_cell(vector: Any, kind: str) -> str:
    return "[" + base64.b64encode(vector.astype(VECTOR_TYPES[kind]).tobytes()).decode().rstrip("=")


def float64_cell(value: Any) -> str:
    text = repr(float(value))
    if "e" in text:
        return numpy.format_float_positional(float(value), trim="-")
    return "" if text == "nan" else text.rstrip("0").rstrip(".")


def float32_cell(value: Any) -> str:
    return "" if math.isnan(value) else numpy.format_float_positional(numpy.float32(value), trim="-")


CELLS: dict[str, Any] = {
    "bool": lambda value: "true" if value else "false",
    "int64": lambda value: str(int(value)),
    "uint64": lambda value: str(int(value)),
    "float32": float32_cell,
    "float64": float64_cell,
    "text": lambda value: "'" + escaped(value),
}
