"""A user's reader that makes all files the bands of one image."""

from __future__ import annotations

from typing import Any

import numpy


def group_files(paths: list[str]) -> list[dict[str, Any]]:
    return [{"name": "a", "files": sorted(paths)}]


def load(_name: str, image: dict[str, Any]) -> Any:
    return numpy.dstack([numpy.load(path) for path in image["files"]])
