"""Finds the joins and the damage of a recording, for the index of by_video.Video.

A run is a range of packets that decodes without damage, from a key frame on.
"""

from __future__ import annotations

import contextlib
import itertools
import re
from collections.abc import Iterator
from typing import Any

import av
import halorun_files as files
import halorun_video_bytes as coded
import numpy

NONE = -(1 << 63)  # an unknown time stamp or position
REORDERED = 17  # packets within which frames change places
GAP = 1.5  # usual steps between frames
LONGEST_FRAMING = 64  # bytes that a container puts between two packets
SLIP = 0.05  # seconds by which sound may be out of step unnoticed
MOST_NAMED = 100


def usual_step(stamps: Any) -> float:
    steps = numpy.diff(numpy.unique(stamps[stamps != NONE]))
    return float(numpy.median(steps)) if len(steps) else 0


def known(stamps: Any) -> Any:
    return numpy.sort(stamps[stamps != NONE])


def restarts(video: Any) -> list[int]:
    """Returns the packets at which the clock is set back. One stray stamp does not count."""
    if video.kind in ("mov", "avi"):  # they store durations
        return []
    stamped = numpy.flatnonzero(video.dts != NONE)
    steps = numpy.diff(video.dts[stamped])
    # FFmpeg takes a step far back for an overflow of the 33 bits of MPEG.
    wraps = stamped[1:][steps > 1 << 32] if video.kind in ("mpegts", "mpeg") else stamped[:0]
    leaps = stamped[1:][steps < -int(1 / video.stream.time_base)]
    is_behind = (video.pts != NONE) & (video.pts < numpy.maximum.accumulate(video.pts))

    found = [0]
    for n in sorted({*numpy.flatnonzero(video.keys & is_behind), *leaps, *wraps}):
        before, after = known(video.pts[max(found[-1], n - REORDERED) : n]), known(video.pts[n + 1 : n + REORDERED])
        if len(before) > 1 and len(after) and video.pts[n] != NONE:
            goes_back = video.pts[n] <= before[-2] and video.pts[n] < before[-1] and after[0] <= before[-1]
            if goes_back or (n in wraps and after[0] - before[-1] > 1 << 32):
                found.append(int(n))
    return found[1:]


def continued(video: Any, stamps: Any) -> Any:
    """Returns time stamps that go on after each restart."""
    stamps, shift = stamps.copy(), 0
    bounds = [0, *video.restarts, len(stamps)]
    for earlier, start, end in zip(bounds, bounds[1:], bounds[2:]):
        before, part = known(video.pts[earlier:start]), stamps[start:end]
        shift += before[-1] + round(usual_step(before)) - known(video.pts[start:end])[0]
        part[part != NONE] += shift
    return stamps


def joins(video: Any) -> Iterator[dict[str, float]]:
    """Yields for each restart the positions around it, its time, and the seconds to add to the stamps after it."""
    stamped = video.pts[video.order] != NONE
    for start, end in zip(video.restarts, [*video.restarts[1:], len(video.pts)]):
        for frame in numpy.flatnonzero(stamped & (video.order >= start) & (video.order < end))[:1]:
            offset = video.times[frame] - float(int(video.pts[video.order[frame]]) * video.stream.time_base)
            time = float(int(known(video.pts[start:end])[0]) * video.stream.time_base) + offset
            yield {"after": int(video.positions[:start].max()), "before": int(video.positions[start]), "time": time, "offset": offset}


def sound_slips(video: Any) -> bool:
    """Reports whether a player that counts the samples of the sound gets out of step with its stamps."""
    video.open()
    streams = [stream for stream in video.container.streams.audio if stream.codec_context]
    due: dict[int, float] = {}
    with contextlib.suppress(av.FFmpegError, IndexError):
        for packet in video.container.demux(streams) if streams else []:
            with contextlib.suppress(av.FFmpegError):
                if packet.pts is not None and (frames := packet.decode()):
                    time = packet.pts * float(packet.time_base)
                    if abs(due.setdefault(packet.stream.index, time) - time) > SLIP:
                        return True
                    due[packet.stream.index] += sum(frame.samples / frame.sample_rate for frame in frames)
    return False


def without_seams(video: Any, marked: list[int]) -> list[int]:
    """Returns the damaged packets. FFmpeg also marks the end of an MPEG-TS that another follows, and often a packet too early."""
    if video.kind != "mpegts" or not marked:
        return marked
    if not files.is_file(video.name):
        return [n for n in marked if not video.keys[n + 1 : n + 3].any()]
    damaged, step, last = [], usual_step(video.dts), len(video.sizes) - 1
    for mark in marked:
        near = {n: coded.transport_flags(video, n) for n in range(max(0, mark - 1), min(mark + 2, last + 1))}
        broken = [n for n, flags in near.items() if not coded.counts_on(flags)]
        damaged += [] if broken else [mark]
        for n in broken:
            if n == last or not video.keys[n + 1] or not coded.counts_on(near[n][:-1]):
                damaged.append(n)
                continue
            begins_file = near[n][-1] % 16 == 0 or n + 1 in video.restarts
            lacks_nothing = is_padded(near[n][:-1]) and int(video.dts[n + 1]) - int(video.dts[n]) < GAP * step
            if not begins_file and not lacks_nothing:
                damaged.append(n)
    return damaged


def is_padded(flags: Any) -> bool:
    """Reports whether the last transport packet is filled up, as at the end of nearly every frame."""
    return bool(len(flags) and flags[-1] & 0x20)


def before_holes(video: Any) -> list[int]:
    """Returns the packets after which the demuxer has passed over something in silence. The damage may begin within them."""
    if video.kind == "mpegts" and files.is_file(video.name):
        last = len(video.sizes) - 1
        pauses = numpy.flatnonzero(numpy.diff(video.dts) > GAP * usual_step(video.dts))
        flags = coded.transport_flags(video, last)
        is_cut = not len(flags) or (video.is_ragged() and not is_padded(flags))
        return [n for n in pauses if not len(coded.transport_flags(video, n))] + [last] * is_cut
    lacks_frames = video.kind == "avi" and video.dts[-1] + 1 != video.stream.frames
    if video.kind not in ("matroska", "flv") and not lacks_frames:
        return []

    found, stamps, step = [], known(video.pts), usual_step(video.pts)
    for start in unread_places(video):
        n = int(numpy.searchsorted(video.positions, start)) - 1
        if video.kind != "avi":
            near = video.pts[max(0, n - 2) : n + 3]
            between = stamps[numpy.searchsorted(stamps, near.min()) : numpy.searchsorted(stamps, near.max(), "right")]
            found += [n] if (numpy.diff(between) > GAP * step).any() else []
        elif files.is_file(video.name) and not re.search(rb"ix\d\d|idx1|JUNK|LIST|RIFF|\d\d[a-z]{2}", coded.read(video.name, start, 13)):
            found.append(n)
            if len(found) == 1 and n + 1 < len(video.sizes):
                video.notices.append(f"the times after the damage near frame {n + 1} may be too early: the AVI has no index")
    return [n for n in found if n >= 0]


def unread_places(video: Any) -> Iterator[int]:
    """Yields where bytes begin that belong to no packet of any stream."""
    video.open()
    sizes: dict[int, int] = {}  # laced packets share a position
    position = 0
    with contextlib.suppress(av.FFmpegError, IndexError):
        for packet in video.container.demux():
            position = packet.pos or position
            sizes[position] = sizes.get(position, 0) + packet.size
    starts = sorted(sizes) + ([video.container.size] if video.kind == "avi" else [])
    ends = (start + sizes[start] for start in starts[:-1])
    return (end for end, following in zip(ends, starts[1:]) if following - end > LONGEST_FRAMING)


def try_run(video: Any, first: int, end: int) -> tuple[list[int], int]:
    """Returns the packet of each frame and end, or else nothing and the first packet that may be damaged."""
    shown: list[int] = []
    packets = itertools.islice(video.packets_from(first), end - first)

    def leads(n: int) -> bool:
        return bool(first and n < end and NONE != video.pts[n] < video.pts[first])

    for number, packet in enumerate(itertools.chain(packets, [None]), first):
        suspect = min(number, end - 1)
        if packet is not None:
            packet.pts = packet.dts = number
            data = bytes(packet)
            begins_well = coded.begins_well(video.decoder, data)
            if not begins_well:  # damage may then have begun unnoticed, in the packet before
                suspect -= 1
            if begins_well is False or coded.is_blanked(video.decoder, data):
                return [], suspect
        try:
            frames = [frame for frame in coded.decode(video.decoder, packet) if frame.pts is not None and not leads(frame.pts)]
        except av.FFmpegError:
            if leads(number):
                continue
            return [], suspect
        for frame in frames:
            if frame.is_corrupt:
                return [], min(frame.pts, end - 1)
            shown.append(frame.pts)
    return shown[shown.index(first) :] if first and first in shown else shown, end


def intact_runs(video: Any, damaged: list[int], is_cut: bool) -> Iterator[tuple[int, int, list[int]]]:
    """Decodes the video, and yields the bounds of each run with the packets of its frames."""
    count, end = len(video.sizes), 0
    stops = numpy.unique([*damaged, *before_holes(video), *(n for n in video.restarts if not video.keys[n]), count])
    for first in numpy.flatnonzero(video.keys).tolist() or [0]:
        if first < end:
            continue
        tried, end = -1, int(stops[numpy.searchsorted(stops, first)])
        shown: list[int] = []
        while first < end != tried:
            tried = end
            shown, end = try_run(video, first, end)

        ends_early = is_cut if end == count else not video.keys[end]
        if shown and ends_early and video.is_unordered():  # the times of the last frames depend on how many B-frames are lost
            end = shown[-1]
            shown = [n for n in shown if n < end]
        if shown:
            yield first, end, shown


def left_out(video: Any, is_cut: bool) -> str:
    """Names the times that lack their frames."""
    times, step = video.times, usual_step(video.times)
    spans = [f"before {seconds(times[0])} s"] if video.firsts[0] else []
    for start, end, last_packet in zip(video.runs, [*video.runs[1:], len(times)], video.ends):
        if last_packet == len(video.sizes) and end == len(times) and not is_cut:
            break
        # B-frames are stored after the frames that follow them.
        tail = range(max(start + 1, end - video.decoder.has_b_frames * 2), end)
        for n in [*(n for n in tail if times[n] - times[n - 1] > GAP * step), end]:
            until = f"{seconds(times[n])} s" if n < len(times) else "the end"
            spans.append(f"from {seconds(times[n - 1] + step)} s to {until}")
    if len(spans) > MOST_NAMED:
        spans[MOST_NAMED - 1 : -1] = [f"in {len(spans) - MOST_NAMED} more places"]
    return ", ".join(spans)


def seconds(time: float) -> str:
    return f"{time:.3f}".rstrip("0").rstrip(".")
