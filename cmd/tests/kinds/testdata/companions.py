"""A user's reader whose INPUT has only the name of the file with the samples."""

import pathlib
from typing import Any

import numpy


def load(name: str) -> Any:
    link = pathlib.Path(name)
    companion = link.with_name(link.read_text().strip())

    class Image(numpy.ndarray):
        files = (name, str(companion))

    return numpy.load(companion).view(Image)
