"""Laws of the reader video for recordings with flaws. It makes its files in the working folder."""

from __future__ import annotations

import random
import subprocess
from pathlib import Path
from typing import Any

import av
import by_video
import halorun_files
import numpy


def load(data: bytes, salvage: bool = False) -> Any:
    """Returns the video as a rank has it, from the index of another process."""
    Path("video").write_bytes(data)
    index = []
    halorun_files.salvage = salvage
    halorun_files.ask = lambda _, content: index.append(content)
    by_video.load("video")
    halorun_files.ask = lambda *_: index[-1]
    return by_video.load("video")


def frames(video: Any) -> list[tuple[float, bytes]]:
    """Returns the times and the samples, which must not depend on the frames that were read before."""
    numbers = range(video.shape[0])
    some = {n: video.frame(n).tobytes() for n in [*numbers[::-13], *numbers[::7]]}
    found = [(round(video.times[n], 3), video.frame(n).tobytes()) for n in numbers]
    assert all(found[n][1] == samples for n, samples in some.items())
    return found


def refusal(data: bytes) -> str:
    try:
        frames(load(data))
    except by_video.VideoError as error:
        return str(error)
    return ""


OPEN = "-x264-params open-gop=1:keyint=15:scenecut=0:b-adapt=0"
FILES = {
    "a.mp4": f"{OPEN} -movflags faststart",
    "a.mkv": "-g 15 -cluster_time_limit 200",
    "a.ts": "-g 15 -c:v libx264",
    "a.avi": "-g 15 -bf 2",
    "later.ts": "-g 15 -c:v libx264 -output_ts_offset 3.08",
    "far.ts": "-g 15 -c:v libx264 -output_ts_offset 500",
    "repeat.mkv": r"-bf 0 -bsf:v setts=ts=if(eq(N\,9)\,PREV_INPTS\,PTS*(1+gt(N\,30)))",
    "bright.mkv": "-vf lutyuv=y=250:enable=gt(n\\,40)",
}
outputs = " ".join(f"-threads 1 -preset veryfast {options} {name}" for name, options in FILES.items())
subprocess.run(f"ffmpeg -v error -y -f lavfi -i testsrc2=s=96x64:r=25:d=3 {outputs}".split(), check=True)
DATA = {name: Path(name).read_bytes() for name in FILES}

# Salvaged frames have the times and samples of the whole file, and damage costs only the groups that it touches.
for name in "a.mp4", "a.mkv", "a.ts", "a.avi":
    data = DATA[name]
    video = load(data)
    whole, at = frames(video), int(video.positions[34] + video.sizes[34] // 2)
    assert not video.halorun_corrections, name
    assert "highlights" not in str(video.notices), name
    video = load(data, True)
    assert frames(video) == whole, name
    assert "left out" not in str(video.notices), (name, video.notices)

    noise = bytes(random.Random(1).choices(range(256), k=900))
    for flawed, least in (data[:at], 30), (data[:at] + bytes(900) + data[at + 900 :], 57), (data[:at] + noise + data[at + 900 :], 57):
        assert "--salvage" in refusal(flawed) or "--salvage" in str(load(flawed).notices), name
        video = load(flawed, True)
        saved = frames(video)
        assert set(saved) <= set(whole), (name, video.notices)
        assert len(saved) >= least, (name, video.notices)
        assert f"left out: from {min(set(whole) - set(saved))[0]:g} s" in str(video.notices), (name, video.notices)

# Joined files are intact, and their times go on.
part = [samples for _, samples in frames(load(DATA["a.ts"]))]
for names in ("a.ts", "later.ts"), ("a.ts", "a.ts", "a.ts"), ("far.ts", "a.ts"):
    for salvage in False, True:
        video = load(b"".join(DATA[name] for name in names), salvage)
        assert [samples for _, samples in frames(video)] == part * len(names), names
        assert numpy.allclose(numpy.diff(video.times), 0.04), names
        assert bool(video.halorun_corrections) == ("later.ts" not in names), names

# Frames that are lost just before a key frame are not a join.
video = load(DATA["a.ts"])
assert "--salvage" in refusal(DATA["a.ts"][: video.positions[28]] + DATA["a.ts"][video.positions[30] :])

# A faulty message does not harm the picture after it.
assert [samples for _, samples in frames(load(DATA["a.ts"].replace(b"\0\0\1\6\5\xff\xff", b"\0\0\1\6\5\1\xff", 1)))] == part

video = load(DATA["repeat.mkv"])
assert video.times[8] == video.times[9]
assert numpy.allclose(video.times, [frame.time for frame in av.open("repeat.mkv").decode()])
assert video.halorun_corrections

assert "highlights" in str(load(DATA["bright.mkv"]).notices)
