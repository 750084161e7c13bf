"""Turns Python's values into the words of a command line."""

import difflib
import functools
import numbers
import os
import re
from collections.abc import Mapping
from typing import Any

import numpy

from ._program import Call, UsageError

REPEATED = ("with", "with-nodata", "x", "send", "ssh-arg", "exclude")  # all other lists have commas
KINDS = {"boolean": (bool, numpy.bool_), "integer": numbers.Integral}


@functools.lru_cache(maxsize=1)
def schema() -> dict[str, Any]:
    keys = Call().answer(["schema"])["properties"]
    return {key: rule for key, rule in keys.items() if key not in ("$schema", "input", "output", "ops")}


def by_key(flags: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the flags that are not None, by the keys of job files."""
    return {name.rstrip("_").replace("_", "-"): value for name, value in flags.items() if value is not None}


def checked(flags: Mapping[str, Any]) -> dict[str, Any]:
    """Is by_key for the flags of a job. The program checks ranges, and what depends on other flags."""
    result = by_key(flags)
    for key, value in result.items():
        name, rule = key.replace("-", "_"), schema().get(key)
        if rule is None:
            names = ["with_" if known == "with" else known.replace("-", "_") for known in schema()]
            near = " or ".join(difflib.get_close_matches(name, names))
            raise UsageError(f"unknown flag {name}; " + (f"did you mean {near}?" if near else "see 'halorun help run'"))
        kind = str(rule.get("type"))
        if kind in KINDS and not isinstance(value, KINDS[kind]):  # type: ignore[arg-type]
            raise UsageError(f"{name}={value!r}: use {'True or False' if kind == 'boolean' else 'a whole number'}")
        if isinstance(value, bool) and "'boolean'" not in str(rule):
            raise UsageError(f"{name}={value}: this flag takes a value; see 'halorun help run'")
        if "enum" in rule and text(name, value) not in rule["enum"]:
            choices = ", ".join(choice for choice in rule["enum"] if isinstance(choice, str))
            raise UsageError(f"{name}={value!r}: use one of {choices}")
        if isinstance(value, numbers.Real) and "|ms|s|" in rule.get("pattern", ""):  # a time
            result[key] = f"{float(value):f}s"
    return result


def text(name: str, value: Any) -> str:
    if isinstance(value, (bool, numpy.bool_)):
        return str(value).lower()
    if isinstance(value, (str, numbers.Real, os.PathLike)):
        return os.fsdecode(value) if isinstance(value, os.PathLike) else str(value)
    raise UsageError(f"{name}: expected a text, a path or a number, not {type(value).__name__}")


def words(flags: Mapping[str, Any]) -> list[str]:
    result = []
    for key, value in flags.items():
        if isinstance(value, Mapping) and key in REPEATED:
            value = [f"{name}={text(key, item)}" for name, item in value.items()]
        many = isinstance(value, (list, tuple, range, numpy.ndarray))
        items = [text(key, item) for item in (value if many else [value])]
        result += [f"--{key}={item}" for item in (items if key in REPEATED else [",".join(items)])]
    return result


def operation(name: str, parameters: Mapping[str, Any]) -> str:
    """Quotes all values but plain words, so that any text stays as it is."""
    pairs = []
    for key, value in by_key(parameters).items():
        escaped = re.sub(r'["\\\x00-\x1f]', lambda match: f"\\x{{{ord(match[0]):02X}}}", text(key, value))
        pairs.append(f"{key}={escaped}" if re.fullmatch(r"[\w.+-]+", escaped) else f'{key}="{escaped}"')
    return f"{name}:{','.join(pairs)}"


def path(name: Any, placeholders: bool = False) -> str:
    """Returns a file's name or a URL. @LIST and {placeholders} keep their meaning only in a str that names no file."""
    if not isinstance(name, (str, os.PathLike)):
        raise UsageError(f"expected a file's name, a URL or, as an image, a NumPy array, not {type(name).__name__}")
    result = os.path.expanduser(os.fsdecode(name))
    literal = isinstance(name, os.PathLike) or os.path.exists(result)
    if result == "-" or literal and result.startswith("@"):
        result = "./" + result
    return result.replace("{", "{{").replace("}", "}}") if literal and placeholders else result
