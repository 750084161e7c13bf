"""Keeps the bytecode of the environment's own modules, and of no others.

Wheels have none, and workers run with -B. So each rank of each job would compile PyTorch again.
"""

import sys
from importlib.machinery import SourceFileLoader

store = SourceFileLoader.set_data


def store_own(self: SourceFileLoader, path: str, data: bytes, **options: int) -> None:
    if path.startswith(sys.prefix + "/"):
        store(self, path, data, **options)


SourceFileLoader.set_data = store_own  # type: ignore[method-assign, assignment]
sys.dont_write_bytecode = False
