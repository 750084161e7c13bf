"""Encodes what a function with returns=rows returns for a block."""

from typing import Any


def encode(result: Any) -> bytes:
    return repr(result).encode()
