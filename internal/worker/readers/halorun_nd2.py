"""The scenes of an ND2. For each one, bioio-nd2 describes the frames of all scenes."""

from __future__ import annotations

import contextlib
import functools
from typing import Any

import nd2
import numpy
from halorun_planes import Planes


@functools.lru_cache(4)
def opened(reader: Any) -> Any:
    return nd2.ND2File(reader._path)


@functools.lru_cache(1)  # a frame has all channels
def frame_of(file: Any, number: int) -> Any:
    return file.read_frame(number).reshape([file.sizes.get(letter, 1) for letter in "CYXS"])


class Scene(Planes):
    def __init__(self, reader: Any) -> None:
        self.file, self.index = opened(reader), reader.current_scene_index
        if self.file.is_legacy:
            raise NotImplementedError
        self.sizes = {"Y": 1, "X": 1, **{letter: count for letter, count in self.file.sizes.items() if letter != "P"}}
        self.dtype, self.steps = self.file.dtype, self.file.voxel_size()
        rows = self.sizes["Y"] if self.file.attributes.compressionType else 256
        self.chunks = {"C": self.sizes.get("C", 1), "Y": rows, "X": self.sizes["X"]}

        channels = [c.channel for c in self.file.metadata.channels]
        self.names = [c.name for c in channels]
        self.colours = [bytes(c.color[:3]).hex() for c in channels]
        with contextlib.suppress(LookupError):  # the file lacks the times of its frames
            self.position = self.facts({}).position.stagePositionUm
        if self.sizes.get("S") == 3:
            self.corrections = ["RGB of ND2"]

    def number_of(self, at: dict[str, int]) -> int:
        number = 0
        for letter, count in self.file.sizes.items():
            if letter not in ("C", "Y", "X", "S"):
                number = number * count + (self.index if letter == "P" else at.get(letter, 0))
        return number

    def facts(self, at: dict[str, int]) -> Any:
        return self.file.frame_metadata(self.number_of(at)).channels[0]

    def times(self) -> list[float]:
        return [round(self.facts({"T": t}).time.relativeTimeMs, 6) * 0.001 for t in range(self.sizes["T"])]

    def read(self, at: dict[str, int], y: slice, x: slice) -> Any:
        window = frame_of(self.file, self.number_of(at))[at["C"], y, x]
        return numpy.flip(window, -1) if self.sizes.get("S") == 3 else window  # the library leaves blue first
