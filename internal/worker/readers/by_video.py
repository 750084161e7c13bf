"""The reader video: the frames of a video as planes along t, through PyAV 10 or later.

The first process of a job that opens a file lists its packets for all. Each packet gets its number as its time stamp before it is decoded, so a frame
names its packet. A decoder that has begun at a key frame must deliver just the listed frames, in their order.
"""

from __future__ import annotations

import contextlib
import itertools
import json
import logging
import math
import re
import struct
import zlib
from array import array
from collections.abc import Iterator
from fractions import Fraction
from typing import Any, BinaryIO

import av
import av.filter
import av.logging
import halorun_files as files
import halorun_video_bytes as coded
import halorun_video_flaws as flaws
import numpy
from halorun_video_flaws import NONE

USUAL_RATE = 25
PROBED_FRAMES = 8
MOST_LEADING_FRAMES = 64
MOST_DELAYED_FRAMES = 20  # 16 B-frames, the frame after them, and the delay of the decoder
LONGEST_BOUNDARY = 80  # bytes, with its dashes and line ends; RFC 2046
LENIENT = {"metadata_errors": "replace"} if hasattr(av.container.Container, "metadata_errors") else {}  # as later versions are
ATTACHED_PICTURE, INTRA = 0x400, 1  # as FFmpeg numbers that disposition, and that type of picture
REPAIR = "--salvage takes the intact frames"
FEW_STRAYS = 0.05  # of the time stamps
WHITE, MANY_HIGHLIGHTS = 236, 0.02  # nominal white with a level of noise, and a share of a frame's pixels
FEW_PIXELS = 1e6  # of a whole video, which is then decoded as quickly as it is opened
SAMPLE_STEP = 250  # the least frames for each key frame that is searched for highlights
# The attributes of a Video in its index. The lists are stored as differences, which compress well.
FACTS = ("notices", "size", "alpha", "target", "dtype", "rgb", "turns", "shape", "chunks", "halorun_rest", "halorun_video", "halorun_corrections", "skips")
LISTS = ("pts", "dts", "positions", "sizes", "keys", "order", "starts", "runs", "firsts", "ends")
# The other containers have no time stamps for frames that are stored out of order.
STATE_TIMES = {"mov", "matroska", "mpegts", "flv", "nut", "mxf", "ivf", "ogg"}
HAVE_NO_TIMES = {"mjpeg", "mpjpeg", "h264", "hevc"}
SIDE_DATA = {  # as the summary of a stream and the types of a frame's side data have them
    "HDR mastering display": "mastering.display",
    "HDR light levels": "content.light",
    "dynamic HDR metadata": r"dynamic.hdr|\bdovi[ _]",
    "closed captions": "closed captions|a53_cc",
    "the spherical projection": r"spherical( mapping)?:",
    "stereo layout": "stereo ?3d",
}
# Tags that say only how the file was written, or that the reader heeds.
BOOKKEEPING = re.compile(
    r"(major_brand|minor_version|compatible_brands|encoder|software|handler_name|vendor_id|language|duration"
    r"|bps|number_of_\w+|_statistics_\w+|variant_bitrate|alpha_mode|rotate)(-\w+)?"
)
# The filters that make a frame upright, by the signs of a, b, c and d in its display matrix.
# vflip alone would leave the rows in their places, with a negative stride.
TURNS: dict[tuple[int, ...], list[Any]] = {
    (1, 0, 0, 1): [],
    (-1, 0, 0, 1): [("hflip", None)],
    (1, 0, 0, -1): [("vflip", None), ("copy", None)],
    (-1, 0, 0, -1): [("hflip", None), ("vflip", None), ("copy", None)],
    (0, 1, -1, 0): [("transpose", "clock")],
    (0, -1, 1, 0): [("transpose", "cclock")],
    (0, 1, 1, 0): [("transpose", "cclock_flip")],
    (0, -1, -1, 0): [("transpose", "clock_flip")],
}


class VideoError(Exception):
    """The file is damaged, or cannot be read as one stack."""


def boxes(file: BinaryIO, start: int, end: int, *path: bytes) -> Iterator[tuple[int, int]]:
    """Yields where the content of each box of an MP4 with the given path begins and ends."""
    while start + 8 <= end:
        file.seek(start)
        header = file.read(16)
        size, content = int.from_bytes(header[:4], "big") or end - start, start + 8
        if size == 1:
            size, content = int.from_bytes(header[8:], "big"), start + 16
        if size < 8:
            return
        if header[4:8] == path[0]:
            yield from boxes(file, content, min(end, start + size), *path[1:]) if path[1:] else [(content, start + size)]
        start += size


def track_matrix(name: str, track: int) -> tuple[int, ...] | None:
    """Returns the display matrix of a track of an MP4, which older versions of PyAV hide."""
    with files.open_file(name) as file:
        for start, _ in boxes(file, 0, files.size(name), b"moov", b"trak", b"tkhd"):
            file.seek(start)
            header = file.read(96).ljust(96, b"\0")
            number_at, matrix_at = (20, 52) if header[0] else (12, 40)
            if struct.unpack_from(">i", header, number_at)[0] == track:
                return struct.unpack_from(">9i", header, matrix_at)
    return None


def reason(error: Exception) -> str:
    return str(getattr(error, "strerror", None) or error)


class Video:
    axes, time_unit = "tyxc", "s"

    def __init__(self, name: str) -> None:
        self.name, self.container = name, None
        self.notices: list[str] = []
        self.frames: Iterator[tuple[int, Any]] = iter(())
        self.number, self.pixels = -1, None  # of the frame that was read last
        self.halorun_corrections: list[str] = []
        self.skips = False  # whether frames before the wanted one may stay undecoded
        self.wanted = 0
        self.is_unused = False  # the open MP4 has decoded nothing, so a seek is as good as opening it again
        self.skipped: set[int] = set()  # their packets
        self.graphs: dict[str, Any] = {}
        self.first: Any = None  # the frame, if this process has made the index and has read no other frame
        self.restore(files.once(name, self.make_index))

    def make_index(self) -> bytes:
        """Returns all that takes a pass over the file to know."""
        damaged, is_cut = self.list_packets()
        # The first frame, the first packet and the end of the packets of each run. Only a salvaged video has several.
        self.runs, self.firsts, self.ends = numpy.array([[0], [0], [len(self.sizes)]])
        self.first = self.salvage(damaged, is_cut) if files.salvage else self.list_frames()
        self.describe(self.first)
        index = {name: getattr(self, name) for name in FACTS}
        index.update({name: numpy.diff(getattr(self, name), prepend=0).tolist() for name in LISTS})
        index["times"] = numpy.diff(self.times.view("i8"), prepend=0).tolist()
        return zlib.compress(json.dumps(index).encode())

    def restore(self, packed: bytes) -> None:
        index = json.loads(zlib.decompress(packed))
        vars(self).update(index)
        vars(self).update({name: numpy.cumsum(index[name], dtype="i8") for name in LISTS})
        self.times = numpy.cumsum(index["times"], dtype="i8").view("f8")
        self.frame_of = numpy.full(len(self.sizes), len(self.order))
        self.frame_of[self.order] = numpy.arange(len(self.order))

    def open(self) -> None:
        if self.container:
            self.container.close()
        kind = None
        if files.is_file(self.name):
            with files.open_file(self.name) as file:
                kind = "mjpeg" if file.read(3) == b"\xff\xd8\xff" else None  # FFmpeg takes a .jpg for one frame
        options = {"fflags": "+sortdts"} if files.salvage else {}  # an AVI is then read by its index, and keeps its times
        source = files.Served(self.name) if files.served else self.name
        self.container = container = av.open(source, format=kind, container_options=options, **LENIENT)
        self.kind = container.format.name.split(",")[0]
        streams = [s for s in container.streams.video if not is_cover(s)]
        if not streams:
            raise VideoError("the file has no video stream")
        self.stream, self.streams = streams[0], len(streams)
        self.decoder = self.stream.codec_context
        if self.decoder is None:
            raise VideoError("PyAV has no decoder for this video; install a build of PyAV that has one")
        self.decoder.thread_count = 1
        self.decoder.options = {"err_detect": "explode"}  # instead of hiding damage

    def demux(self) -> Iterator[Any]:
        assert self.container
        end = 0
        try:
            for packet in self.container.demux(self.stream):
                if packet.size:
                    end = (packet.pos or 0) + packet.size
                    yield packet
        except IndexError:  # PyAV fails after the last packet if a stream has appeared on the way
            return
        except av.InvalidDataError:
            # FFmpeg fails at the boundary that ends a camera's multipart stream.
            if self.kind != "mpjpeg" or self.container.size - end > LONGEST_BOUNDARY:
                raise

    def list_packets(self) -> tuple[list[int], bool]:
        """Reads the file once without decoding it. Returns the damaged packets, and whether the end is missing."""
        facts, marked, complaints = array("q"), [], []
        with av.logging.Capture() as log:
            self.open()
            try:
                for number, packet in enumerate(self.demux()):
                    if packet.is_corrupt:
                        marked.append(number)
                    facts.extend([NONE if n is None else n for n in (packet.pts, packet.dts, packet.pos, packet.size, packet.is_keyframe)])
            except av.InvalidDataError as error:
                complaints.append(reason(error))
        if not facts:
            raise VideoError("the video has no frame that can be decoded")
        self.pts, self.dts, self.positions, self.sizes, keys = numpy.frombuffer(facts, "i8").reshape(-1, 5).T
        self.keys = keys > 0
        self.is_unused = self.kind == "mov"
        self.restarts = flaws.restarts(self)
        damaged = flaws.without_seams(self, marked)
        self.has_seams = bool(marked or self.restarts)

        assert self.container
        complaints += self.missing_end()
        logged = [text.strip() for _, source, text in log if source == self.container.format.name != self.decoder.name]
        if self.kind == "mpegts" and self.summary().count(": Video: ") > len(self.container.streams.video):
            self.notices.append("a video stream that begins later in the file is not read")
        if files.salvage:
            gives_up = bool(logged) and not self.reaches_end()
            if gives_up and not re.search("prematurely|partial file", logged[-1]):  # at damage, which may begin in the last packet
                damaged.append(len(keys) - 1)
            return damaged, bool(complaints or gives_up or (self.is_ragged() and not damaged))
        if self.kind == "avi" and self.dts[-1] + 2 == self.stream.frames:  # one frame is lost, or the header counts wrongly
            damaged += flaws.before_holes(self)
        if damaged:
            raise VideoError(f"the video is truncated or damaged near frame {damaged[0] + 1}; {REPAIR}")
        if complaints or logged:
            raise VideoError(f"the video is truncated or damaged ({(logged + complaints)[-1]}); {REPAIR}")
        if self.is_ragged():
            self.notices.append(f"the video may be truncated: it does not consist of whole packets; {REPAIR}")
        return [], False

    def is_ragged(self) -> bool:
        assert self.container
        return self.kind == "mpegts" and all(self.container.size % length for length in coded.TS_LENGTHS)

    def reaches_end(self) -> bool:
        """Reports whether the frames last as long as the file states."""
        assert self.container
        end = (int(self.pts.max()) + flaws.GAP * flaws.usual_step(self.pts)) * self.stream.time_base
        if stated := re.fullmatch(r"(\d+):(\d+):(\d+\.\d+)", self.stream.metadata.get("DURATION", "")):
            return bool(end >= int(stated[1]) * 3600 + int(stated[2]) * 60 + float(stated[3]))
        return bool(end * av.time_base >= (self.container.duration or math.inf))

    def is_unordered(self) -> bool:
        return bool(self.decoder.has_b_frames) and self.kind not in STATE_TIMES

    def missing_end(self) -> list[str]:
        complaints = []
        if self.kind == "avi" and self.dts[-1] + 1 < self.stream.frames - 1:
            complaints.append(f"{len(self.keys)} of {self.stream.frames} frames")
        if self.kind == "mov" and files.is_file(self.name):
            size = files.size(self.name)
            with files.open_file(self.name) as file:
                complaints += [f"{end - size} bytes are missing" for _, end in boxes(file, 0, size, b"mdat") if end > size]
        return complaints

    def packets_from(self, first: int) -> Iterator[Any]:
        """Returns the packets from a number on, for a decoder that has forgotten all earlier ones."""
        if first and not self.container:
            if self.firsts[0]:
                self.open()
            next(self.decode(self.firsts[0]))  # the first frame may have settings for all
        position, stamps = self.positions[first], [int(n) for n in (self.pts[first], self.dts[first]) if n != NONE]
        # Containers seek by different stamps, and some overshoot.
        targets = [(stamp, False) for stamp in [*stamps, min(stamps) - int(2 / self.stream.time_base)]] if stamps and (first or self.is_unused) else []
        self.is_unused = False
        if first and self.kind in ("mpegts", "h264", "hevc", "mjpeg"):  # their stamps may restart, or be missing
            targets.insert(0, (int(position), True))
        for target, in_bytes in targets if position != NONE else []:
            with contextlib.suppress(av.FFmpegError):
                assert self.container
                self.container.seek(target, stream=self.stream, unsupported_byte_offset=in_bytes)
                packets = self.demux()
                for packet in packets:
                    same_time = self.kind != "mov" or packet.pts == self.pts[first]  # edits may repeat a packet
                    if packet.pos == position and packet.size == self.sizes[first] and same_time:
                        return itertools.chain([packet], packets)
                    if packet.pos is not None and packet.pos > position:
                        break
        self.open()
        return itertools.islice(self.demux(), first, None)

    def decode(self, first: int) -> Iterator[tuple[int, Any]]:
        """Yields the frames from a packet to the end of its run, each with the number of its packet."""
        end = self.ends[numpy.searchsorted(self.ends, first, "right")]
        packets = itertools.chain(itertools.islice(self.packets_from(first), end - first if files.salvage else None), [None])
        started = False
        for number, packet in enumerate(packets, first):
            if packet is not None:
                if number >= len(self.sizes) or packet.size != self.sizes[number]:
                    raise VideoError("the packets differ from those that the head has found; give all hosts the same PyAV")
                if self.skips and started and self.wanted and self.frame_of[number] < self.wanted and coded.is_disposable(self.decoder, packet):
                    self.skipped.add(number)
                    continue
                packet.pts = packet.dts = number
            try:
                frames = coded.decode(self.decoder, packet)
            except av.FFmpegError:
                if started or number == 0 and self.keys[0]:
                    raise
                continue  # it may refer to frames before the first one; the callers notice a missing frame
            for frame in frames:
                started = True
                yield frame.pts, frame

    def salvage(self, damaged: list[int], is_cut: bool) -> Any:
        """Does the same as list_frames, for the intact frames alone."""
        runs = list(flaws.intact_runs(self, damaged, is_cut))
        if not runs:
            raise VideoError("the video has no intact frame")
        firsts, ends, orders = zip(*runs)
        self.firsts, self.ends, self.order = numpy.array(firsts), numpy.array(ends), numpy.concatenate(orders)
        self.runs = numpy.cumsum([0, *map(len, orders[:-1])])
        self.starts = numpy.concatenate([run + self.starts_in(numpy.array(order)) for run, order in zip(self.runs, orders)])
        self.times = self.seconds()
        if spans := flaws.left_out(self, is_cut):
            self.notices.append(f"{len(self.order)} intact frames salvaged; left out: {spans}")
        return next(self.decode(firsts[0]))[1]

    def list_frames(self) -> Any:
        """Sets the packet and the time of each frame, and returns the first frame."""
        frames = self.decode(0)
        packet, first = next(frames, (0, None))
        if first is None:
            raise VideoError("the video has no frame that can be decoded")
        order = self.order_by_stamps(packet)
        seen = [packet]
        if order is not None and self.decoder.has_b_frames and (numpy.diff(order) > 0).all() or first.interlaced_frame:
            # The stamps may follow the packets instead of the frames, or a packet may be half a frame.
            seen += [n for n, _ in itertools.islice(frames, PROBED_FRAMES)]
        if order is None or order[: len(seen)].tolist() != seen:
            order = numpy.array(seen + [n for n, _ in frames])
            self.notices.append("the whole video is decoded once more, since its packets do not say which frames it has")
        else:
            order = self.within_edits(order) if self.kind == "mov" else order
            self.skips = self.decoder.name == "h264" and not first.interlaced_frame
        if not self.keys[0] and packet:
            self.notices.append(f"the first {packet} frames dropped: the video does not begin with a key frame")
        self.order = order
        self.starts = self.starts_in(order)
        self.times = self.seconds()
        return first

    def starts_in(self, order: Any) -> Any:
        """Returns the frames at which decoding can begin."""
        # If FFmpeg 5 begins at an open group of H.264 shortly before the end, it loses the last frames.
        margin = MOST_DELAYED_FRAMES if self.decoder.name == "h264" and self.decoder.has_b_frames else 0
        return numpy.flatnonzero(numpy.append(True, self.keys[order[1 : max(0, len(order) - margin)]]))

    def order_by_stamps(self, first: int) -> Any:
        """Returns the packet of each frame, or None if only decoding can tell."""
        name, pts = self.decoder.name, flaws.continued(self, self.pts)
        stamped = numpy.flatnonzero(self.dts != NONE)
        goes_back = not set(stamped[1:][numpy.diff(self.dts[stamped]) < 0]) <= set(self.restarts)
        may_be_empty = name == "mpeg4" and self.sizes.min() < 8  # the size of a frame that is not coded
        if self.is_unordered() or may_be_empty or (pts == NONE).any() or goes_back or not self.keys[self.restarts].all():
            return None
        if any(pts[n : n + flaws.REORDERED].min() < pts[n] for n in self.restarts):  # an open group may lose its first frames
            return None
        order = numpy.argsort(pts, kind="stable")
        order = order[pts[order] >= pts[first]]
        steps = numpy.diff(pts[order])
        hides_frames = name in ("vp8", "libvpx") and len(steps) and steps.min() * 4 < numpy.median(steps)
        return None if (steps == 0).any() or hides_frames else order

    def within_edits(self, order: Any) -> Any:
        """Returns the frames without those after the end of an edit list. Only the decoder knows just where that is."""
        end = (self.stream.start_time or 0) + (self.stream.duration or math.inf)
        certain = numpy.searchsorted(self.pts[order], end)
        if certain == len(order):
            return order
        start = self.starts_in(order[:certain])[-1]
        shown = [packet for packet, _ in self.decode(order[start] if start else 0)]
        return order[(numpy.arange(len(order)) < certain) | numpy.isin(order, shown)]

    def seconds(self) -> Any:
        """Returns the time of each frame."""
        places = numpy.sort(self.order)
        for run, end, first in zip(self.runs, [*self.runs[1:], len(places)], self.firsts):
            if first and end - run > 1:  # the frames that lead an open group are missing
                places[run] = places[run + 1] - 1
        candidates = [flaws.continued(self, self.pts)[self.order]]
        if self.is_unordered():
            candidates.insert(0 if self.kind == "avi" else 1, flaws.continued(self, self.dts)[places])
        if self.restarts:
            self.halorun_corrections.append("times of joined videos")
            self.notices.append("the video's time stamps restart, as in joined files; each part's times go on from the part before")

        usable = [stamps for stamps in candidates if stamps.min() != NONE and self.kind not in HAVE_NO_TIMES]
        for stamps in sorted(usable, key=lambda stamps: bool((numpy.diff(stamps) <= 0).any())):
            mended = without_strays(stamps)
            strays = numpy.count_nonzero(mended != stamps)
            if strays > max(1, FEW_STRAYS * len(stamps)) or (len(stamps) > 1 and mended[0] == mended[-1]):
                continue
            if strays:
                self.notices.append(f"frames whose time stamps are out of order get the time of a neighbour: {strays} of {len(stamps)}")
            if (numpy.diff(mended) == 0).any():
                self.halorun_corrections.append("repeated times of videos")
            return mended * float(self.stream.time_base.numerator) / self.stream.time_base.denominator

        rate = Fraction(self.stream.guessed_rate or self.stream.average_rate or USUAL_RATE)
        self.notices.append(f"the video states no ascending times; {float(rate):g} frames a second are assumed")
        start = float((self.stream.start_time or 0) * self.stream.time_base)  # the sound counts from there
        counts = places if len(self.runs) > 1 else numpy.arange(len(self.order))
        return start + counts * float(rate.denominator) / rate.numerator

    def describe(self, first: Any) -> None:
        layout, self.size = first.format, (first.width, first.height)
        deep = max(component.bits for component in layout.components) > 8
        self.alpha = bool(re.match(r"yuva|gbrap|ya\d|ayuv|vuya|argb|abgr|rgba|bgra", layout.name))
        if self.alpha:
            bands, self.target = 4, "rgba64le" if deep else "rgba"
        elif re.match("gray|mono", layout.name):
            bands, self.target = 1, "gray16le" if deep else "gray"
        else:
            bands, self.target = 3, "rgb48le" if deep else "rgb24"
        self.dtype, self.rgb = "<u2" if deep else "u1", bands > 1

        self.turns = self.upright(first)
        transposed = self.turns and self.turns[0][0] == "transpose"
        sides = self.size if transposed else self.size[::-1]
        self.shape, self.chunks = (len(self.order), *sides, bands), (1, *sides, bands)

        if not self.alpha and "1" in map(self.stream.metadata.get, ("alpha_mode", "ALPHA_MODE")):
            decoder = "libvpx" if self.decoder.name == "vp8" else "libvpx-vp9"
            self.notices.append(f"the video's alpha dropped: PyAV's decoder ignores it; 'ffmpeg -c:v {decoder} -i FILE -c:v ffv1 new.mkv' keeps it")
        if self.streams > 1:
            self.notices.append(f"only the first of {self.streams} video streams is read")

        summary = self.summary()
        stated = re.search(rf"Stream #0:{self.stream.index}\b.*SAR ([1-9]\d*):([1-9]\d*)", summary)  # the container's is last
        aspect = Fraction(int(stated[1]), int(stated[2])) if stated else Fraction(1)
        if aspect != 1:
            self.notices.append(f"the video's pixels are not square ({aspect}); its frames are read as they are stored")
        matrix, primaries, transfer = self.colour_tags(summary)
        if transfer in ("smpte2084", "arib-std-b67"):
            self.notices.append("the video has a high dynamic range; its samples keep their curve, and look pale as images")
        is_yuv = len(layout.components) >= 3 and not layout.is_rgb
        self.halorun_rest = list(self.rest(first, summary))
        self.halorun_video = {
            "path": self.name,
            "keys": self.times[self.starts].tolist(),
            "colours": [matrix if is_yuv else "", primaries, transfer],
            "frames": len(self.times),
            "span": float(self.times[-1] - self.times[0]),
            "codec": "".join(re.findall(rf"Stream #0:{self.stream.index}\b.*?: Video: (\w+)", summary)[:1]),
            "sound": re.findall(r": Audio: (\w+)", summary),
            "aspect": float(1 / aspect if transposed else aspect),
        }
        if self.has_seams or files.salvage:  # encoder.py needs these for the sound
            slips = bool(self.restarts) or flaws.sound_slips(self)
            self.halorun_video["flaws"] = json.dumps({"joins": list(flaws.joins(self)), "salvaged": files.salvage, "slips": slips})

        is_full = re.search(rf"Stream #0:{self.stream.index}\b.*[( ]pc[,)]", summary)
        share = 0 if is_full else max(map(highlights, self.samples(first)))
        if share > MANY_HIGHLIGHTS:
            self.notices.append(f"highlights cut off: {share:.0%} of a frame's pixels are above nominal white, where RGB ends")

    def samples(self, first: Any) -> Iterator[Any]:
        """Yields some frames from all over the video, at a small share of the cost of all."""
        yield first
        with contextlib.suppress(av.FFmpegError, VideoError):  # damage counts only where frames are read
            if math.prod(self.shape[:3]) < FEW_PIXELS:
                yield from (frame for _, frame in itertools.islice(self.decode(self.firsts[0]), 4, None, 4))
                return
            count = min(1 + (len(self.order) - 1) // SAMPLE_STEP, 3 + len(self.order) // 500, 32)
            for start in sorted(set(self.starts[numpy.linspace(0, len(self.starts) - 1, count).astype(int)]))[1:]:
                yield from (frame for _, frame in itertools.islice(self.decode(self.order[start]), 1))

    def summary(self) -> str:
        """Returns what ffprobe prints. Older versions of PyAV give some facts only there."""
        assert self.container
        av.logging.set_level(av.logging.INFO)
        text: str = self.container.dumps_format()
        av.logging.set_level(av.logging.ERROR)
        return text

    def colour_tags(self, summary: str) -> list[str]:
        """Returns the matrix, the primaries and the transfer. The summary has one name if all are the same."""
        names = r"[\w-]+/[\w-]+/[\w-]+|bt\d\w+|smpte\w+"
        found = re.search(rf"Stream #0:{self.stream.index}\b.*?, \w+\((?:[\w ]+, )*({names})[,)]", summary)
        tags = found[1].replace("reserved", "unknown") if found else "unknown"
        return tags.split("/") if "/" in tags else [tags] * 3

    def rest(self, first: Any, summary: str) -> Iterator[str]:
        """Yields the names of all that the file has beside its frames."""
        assert self.container
        for stream in self.container.streams:
            if stream.type != "video":  # raster.Output.carryVideo knows the name of the sound
                yield {"audio": "the sound", "subtitle": "subtitles"}.get(stream.type, f"{stream.type} tracks")
            elif is_cover(stream):
                yield "the cover"
        if "Chapter #" in summary:
            yield "chapters"
        side_data = summary.partition("Stream #")[2]
        with contextlib.suppress(ValueError):  # PyAV does not know all kinds
            side_data += " ".join(str(getattr(data, "type", data)) for data in first.side_data)  # newer versions yield the types
        yield from (name for name, pattern in SIDE_DATA.items() if re.search(pattern, side_data, re.IGNORECASE))
        if first.interlaced_frame:
            yield "the mark of interlacing"
        for key in map(str.lower, [*self.container.metadata, *self.stream.metadata]):
            if not BOOKKEEPING.fullmatch(key):
                name = re.sub("-[a-z]{3}$", "", key)  # without its language
                yield f"tag {name[:60]!r}"

    def upright(self, frame: Any) -> list[Any]:
        """Returns the filters for the display matrix."""
        matrix = track_matrix(self.name, self.stream.id) if self.kind == "mov" and files.is_file(self.name) else None
        with contextlib.suppress(ValueError):  # PyAV does not know all kinds of side data
            if matrix is None and (data := frame.side_data.get("DISPLAYMATRIX")):
                matrix = struct.unpack("=9i", bytes(data))
        if matrix is None:
            if self.kind == "mov" and not hasattr(frame, "rotation"):
                self.notices.append("this version of PyAV cannot tell the rotation of a video at a URL; download it, or update PyAV")
            return []
        a, b, _, c, d = matrix[:5]
        signs = tuple(int(numpy.sign(n)) if abs(n) > math.hypot(a, b) / 100 else 0 for n in (a, b, c, d))
        if signs not in TURNS:
            self.notices.append(f"the video's rotation by {math.degrees(math.atan2(b, a)):.0f}° is ignored: it is not a right angle")
        return TURNS.get(signs, [])

    def convert(self, frame: Any) -> Any:
        """Returns the samples of a frame. Unlike reformat in older versions of PyAV, filters heed range and matrix."""
        if frame.format.name not in self.graphs:
            graph = self.graphs[frame.format.name] = av.filter.Graph()
            if hasattr(graph, "threads"):  # otherwise it has one for each core, which these filters leave idle
                graph.threads = 1
            nodes = [graph.add("buffer", f"video_size={frame.width}x{frame.height}:pix_fmt={frame.format.name}:time_base=1/1{colours(frame)}")]
            for name, arguments in [*self.turns, ("scale", "flags=bicubic"), ("format", self.target), ("buffersink", None)]:
                nodes.append(graph.add(name, arguments, threads="1") if arguments is None else graph.add(name, f"{arguments}:threads=1"))
                nodes[-2].link_to(nodes[-1])
            graph.configure()
        graph = self.graphs[frame.format.name]
        graph.push(frame)
        plane = graph.pull().planes[0]
        _, height, width, bands = self.shape
        rows = numpy.frombuffer(plane, self.dtype).reshape(height, -1)
        return rows[:, : width * bands].reshape(height, width, bands)

    def frames_from(self, start: int) -> Iterator[tuple[int, Any]]:
        """Yields the frames from a key frame to the end of its run, with their numbers."""
        key, run = self.order[start], self.run_of(start)
        end = self.runs[run + 1] if run + 1 < len(self.runs) else len(self.order)
        self.skipped.clear()
        if start == self.runs[run]:
            frames: Iterator[Any] = itertools.dropwhile(lambda pair: files.salvage and pair[0] != key, self.decode(self.firsts[run]))
        else:
            frames = self.decode(key)
            # The frames that lead an open group refer to the group before it.
            leading = set(self.order[max(0, start - MOST_LEADING_FRAMES) : start].tolist())
            packet, frame = next((pair for pair in frames if pair[0] not in leading), (None, None))
            if packet != key or frame is None or frame.is_corrupt or int(frame.pict_type) > INTRA:
                self.starts = self.runs  # the marks are wrong, or the picture is refreshed bit by bit
                yield from self.frames_from(int(self.runs[run]))
                return
            frames = itertools.chain([(key, frame)], frames)
        numbers = (n for n in range(start, end) if self.order[n] not in self.skipped)
        for (packet, frame), number in zip(itertools.chain(frames, [(None, None)]), numbers):
            if packet != self.order[number] or frame is None or frame.is_corrupt:
                raise VideoError(f"the video is damaged at frame {number + 1}; {REPAIR}")
            if (frame.width, frame.height) != tuple(self.size):
                raise VideoError(f"frame {number + 1} has {frame.width}×{frame.height} pixels, unlike the first; 'ffmpeg -i FILE new.mp4' scales it")
            yield number, frame

    def run_of(self, frame: int) -> int:
        return int(self.runs.searchsorted(frame, "right")) - 1

    def frame(self, wanted: int) -> Any:
        if wanted == self.number:
            return self.pixels
        if wanted == 0 and self.first is not None and not self.first.is_corrupt and not files.salvage:
            return self.convert(self.first)
        self.first = None
        start = self.starts[numpy.searchsorted(self.starts, wanted, "right") - 1]
        goes_on = 0 <= self.number < wanted and start <= self.number + 1 and self.runs[self.run_of(wanted)] <= self.number
        self.wanted = wanted
        self.number = -1  # after an error, decoding begins again
        if not goes_on:
            self.frames = self.frames_from(int(start))
        try:
            self.pixels = self.convert(next(frame for number, frame in self.frames if number == wanted))
        except av.FFmpegError as error:
            raise VideoError(f"the video is damaged near frame {wanted + 1} ({reason(error)}); {REPAIR}") from None
        self.number = wanted
        return self.pixels

    def __getitem__(self, box: tuple[slice, ...]) -> Any:
        frames = [self.frame(number)[box[1:]] for number in range(box[0].start, box[0].stop)]
        return frames[0][None] if len(frames) == 1 else numpy.stack(frames)


def without_strays(stamps: Any) -> Any:
    """Returns stamps that never go back. Either the early ones or the late ones are moved, whichever are fewer."""
    ways = numpy.maximum.accumulate(stamps), numpy.minimum.accumulate(stamps[::-1])[::-1]
    return min(ways, key=lambda way: numpy.count_nonzero(way != stamps))


def highlights(frame: Any) -> float:
    """Returns the share of the pixels whose luma lies above the limited range."""
    if not re.fullmatch(r"yuva?\d+p(\d+le)?|nv12|nv21|yuyv422|uyvy422", frame.format.name):
        return 0
    bits = frame.format.components[0].bits
    rows = numpy.frombuffer(frame.planes[0], "<u2" if bits > 8 else "u1").reshape(frame.height, -1)
    luma = rows if frame.format.is_planar else rows[:, frame.format.name.index("y") :: 2]
    above = luma[::3, : frame.width] > WHITE << (bits - 8)
    return float(numpy.count_nonzero(above) / above.size)


def is_cover(stream: Any) -> bool:
    if hasattr(stream, "disposition"):
        return bool(int(getattr(stream.disposition, "value", stream.disposition)) & ATTACHED_PICTURE)
    return len(stream.container.streams) > 1 and not stream.average_rate and stream.codec_context.name in ("mjpeg", "png")


def colours(frame: Any) -> str:
    """Returns the options with which FFmpeg 7 and later must be told of a frame's range and matrix."""
    return f":range={int(frame.color_range)}:colorspace={int(frame.colorspace)}" if av.library_versions["libavfilter"][0] >= 10 else ""


def advice(name: str) -> str:
    """Returns the remedy for a file that fails before its first frame."""
    if files.is_file(name) and coded.read(name, 4, 4) == b"ftyp":
        size = files.size(name)
        with files.open_file(name) as file:
            if not any(end <= size for _, end in boxes(file, 0, size, b"moov")):
                return "even --salvage needs the index (moov) that this MP4 lacks; a tool such as untrunc may rebuild it"
    return "nothing can be salvaged" if files.salvage else f"{REPAIR}, if it has any"


def load(name: str) -> Any:
    logging.disable()  # FFmpeg complains about the frames that lead an open group
    av.logging.set_level(av.logging.ERROR)
    av.logging.set_skip_repeated(False)
    try:
        return Video(name)
    except av.error.ProtocolNotFoundError:
        raise VideoError("FFmpeg cannot read this kind of URL; download the file") from None
    except av.FFmpegError as error:
        raise VideoError(f"the file is damaged, truncated or not a video ({reason(error)}); {advice(name)}") from None
