"""What the reader bioio needs of a scene that it reads through a plugin's library.

The plugins' dask arrays open the file again for each chunk, and a chunk is often a whole stack.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

import numpy


class Planes:
    """A scene. Lengths are µm, in the order x, y, z."""

    sizes: dict[str, int]  # by bioio's letters, slowest first
    chunks: dict[str, int]  # 1 along the other dimensions
    dtype: Any
    names: Sequence[str] = ()
    colours: Sequence[str] = ()  # six hex digits, or ""
    steps: Sequence[float | None] = (None, None, None)
    position: Sequence[float] = ()  # of the stage; in a mosaic, for a tile in the upper left corner
    notices: Sequence[str] = ()
    corrections: Sequence[str] = ()

    def read(self, at: dict[str, int], y: slice, x: slice) -> Any:
        """Returns a window of one channel of one plane, along y, x and samples, with red first."""
        raise NotImplementedError

    def times(self) -> list[float]:
        """Returns seconds, for a scene whose plugin states no interval."""
        return []

    def stitch(self, boxes: Any, read: Callable[[int, slice, slice], Any], y: slice, x: slice) -> Any:
        """Returns a window of tiles. boxes has the top, left, bottom and right of each; later tiles cover earlier ones."""
        window = numpy.zeros((y.stop - y.start, x.stop - x.start, self.sizes.get("S", 1)), self.dtype)
        corner = (y.start, x.start)
        starts = numpy.maximum(boxes[:, :2], corner)
        stops = numpy.minimum(boxes[:, 2:], (y.stop, x.stop))
        for n in numpy.flatnonzero((starts < stops).all(axis=1)).tolist():
            in_tile = map(slice, starts[n] - boxes[n, :2], stops[n] - boxes[n, :2])
            in_window = map(slice, starts[n] - corner, stops[n] - corner)
            window[tuple(in_window)] = read(n, *in_tile)
        return window
