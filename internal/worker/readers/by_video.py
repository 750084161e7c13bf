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
import numpy

NONE = -(1 << 63)  # an unknown time stamp or position
USUAL_RATE = 25
PROBED_FRAMES = 8
MOST_LEADING_FRAMES = 64
MOST_DELAYED_FRAMES = 20  # 16 B-frames, the frame after them, and the delay of the decoder
LONGEST_BOUNDARY = 80  # bytes, with its dashes and line ends; RFC 2046
LENIENT = {"metadata_errors": "replace"} if hasattr(av.container.Container, "metadata_errors") else {}  # as later versions are
ATTACHED_PICTURE, INTRA = 0x400, 1  # as FFmpeg numbers that disposition, and that type of picture
REPAIR = "'ffmpeg -i FILE new.mp4' saves what is left"
# The attributes of a Video in its index. The lists are stored as differences, which compress well.
FACTS = ("notices", "size", "alpha", "target", "dtype", "rgb", "turns", "shape", "chunks", "halorun_rest", "halorun_video")
LISTS = ("pts", "dts", "positions", "sizes", "keys", "order", "starts")
# The other containers have no time stamps for frames that are stored out of order.
STATE_TIMES = {"mov", "matroska", "mpegts", "flv", "nut", "mxf", "ivf", "ogg"}
HAVE_NO_TIMES = {"mjpeg", "mpjpeg", "h264", "hevc"}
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
        self.graphs: dict[str, Any] = {}
        self.restore(files.once(name, self.make_index))

    def make_index(self) -> bytes:
        """Returns all that takes a pass over the file to know."""
        self.list_packets()
        self.describe(self.list_frames())
        index = {name: getattr(self, name) for name in FACTS}
        index.update({name: numpy.diff(getattr(self, name), prepend=0).tolist() for name in LISTS})
        index["times"] = numpy.diff(self.times.view("i8"), prepend=0).tolist()
        return zlib.compress(json.dumps(index).encode())

    def restore(self, packed: bytes) -> None:
        index = json.loads(zlib.decompress(packed))
        vars(self).update(index)
        vars(self).update({name: numpy.cumsum(index[name], dtype="i8") for name in LISTS})
        self.times = numpy.cumsum(index["times"], dtype="i8").view("f8")

    def open(self) -> None:
        if self.container:
            self.container.close()
        kind = None
        if files.is_file(self.name):
            with files.open_file(self.name) as file:
                kind = "mjpeg" if file.read(3) == b"\xff\xd8\xff" else None  # FFmpeg takes a .jpg for one frame
        self.container = container = av.open(files.Served(self.name) if files.served else self.name, format=kind, **LENIENT)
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
        except av.InvalidDataError:
            # FFmpeg fails at the boundary that ends a camera's multipart stream.
            if self.kind != "mpjpeg" or self.container.size - end > LONGEST_BOUNDARY:
                raise

    def list_packets(self) -> None:
        """Reads the file once without decoding it."""
        facts = array("q")
        with av.logging.Capture() as log:
            self.open()
            for packet in self.demux():
                if packet.is_corrupt:
                    raise VideoError(f"the video is truncated or damaged near frame {len(facts) // 5 + 1}; {REPAIR}")
                facts.extend(NONE if n is None else n for n in (packet.pts, packet.dts, packet.pos, packet.size, packet.is_keyframe))
        self.pts, self.dts, self.positions, self.sizes, keys = numpy.frombuffer(facts, "i8").reshape(-1, 5).T
        self.keys = keys > 0

        assert self.container
        complaints = [text.strip() for _, source, text in log if source == self.container.format.name != self.decoder.name]
        if self.kind == "avi" and len(keys) and self.dts[-1] + 1 < self.stream.frames - 1:
            complaints.append(f"{len(keys)} of {self.stream.frames} frames")
        if self.kind == "mov" and files.is_file(self.name):
            size = files.size(self.name)
            with files.open_file(self.name) as file:
                complaints += [f"{end - size} bytes are missing" for _, end in boxes(file, 0, size, b"mdat") if end > size]
        if self.kind == "mpegts" and all(self.container.size % length for length in (188, 192, 204)):
            self.notices.append("the video may be truncated: it does not consist of whole packets")
        if complaints:
            raise VideoError(f"the video is truncated or damaged ({complaints[-1]}); {REPAIR}")

    def packets_from(self, first: int) -> Iterator[Any]:
        """Returns the packets from a number on, for a decoder that has forgotten all earlier ones."""
        if first and not self.container:
            next(self.decode(0))  # the first frame may have settings for all
        position, stamps = self.positions[first], [int(n) for n in (self.pts[first], self.dts[first]) if n != NONE]
        # Containers seek by different stamps, and some overshoot.
        for stamp in [*stamps, min(stamps) - int(2 / self.stream.time_base)] if first and stamps and position != NONE else []:
            with contextlib.suppress(av.FFmpegError):
                assert self.container
                self.container.seek(stamp, stream=self.stream)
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
        """Yields the frames from a packet on, each with the number of its packet."""
        packets = itertools.chain(self.packets_from(first), [None])
        started = False
        for number, packet in enumerate(packets, first):
            if packet is not None:
                if number >= len(self.sizes) or packet.size != self.sizes[number]:
                    raise VideoError("the packets differ from those that the head has found; give all hosts the same PyAV")
                packet.pts = packet.dts = number
            try:
                frames = self.decoder.decode(packet)
            except av.FFmpegError:
                if started or number == 0 and self.keys[0]:
                    raise
                continue  # it may refer to frames before the first one; the callers notice a missing frame
            for frame in frames:
                started = True
                yield frame.pts, frame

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
        elif self.kind == "mov":
            order = self.within_edits(order)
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
        return numpy.union1d([0], numpy.flatnonzero(self.keys[order[: max(0, len(order) - margin)]]))

    def order_by_stamps(self, first: int) -> Any:
        """Returns the packet of each frame, or None if only decoding can tell."""
        name, known = self.decoder.name, self.dts[self.dts != NONE]
        unordered = self.decoder.has_b_frames and self.kind not in STATE_TIMES
        may_be_empty = name == "mpeg4" and self.sizes.min() < 8  # the size of a frame that is not coded
        if unordered or may_be_empty or (self.pts == NONE).any() or (numpy.diff(known) < 0).any():
            return None
        order = numpy.argsort(self.pts, kind="stable")
        order = order[self.pts[order] >= self.pts[first]]
        steps = numpy.diff(self.pts[order])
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
        candidates = [self.pts[self.order]]
        if self.decoder.has_b_frames and self.kind not in STATE_TIMES:
            candidates.insert(0 if self.kind == "avi" else 1, self.dts[numpy.sort(self.order)])
        for stamps in candidates if self.kind not in HAVE_NO_TIMES else []:
            if stamps.min() != NONE and (numpy.diff(stamps) > 0).all():
                return stamps * float(self.stream.time_base.numerator) / self.stream.time_base.denominator
        rate = Fraction(self.stream.guessed_rate or self.stream.average_rate or USUAL_RATE)
        self.notices.append(f"the video states no ascending times; {float(rate):g} frames a second are assumed")
        start = float((self.stream.start_time or 0) * self.stream.time_base)  # the sound counts from there
        return start + numpy.arange(len(self.order)) * float(rate.denominator) / rate.numerator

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
            "aspect": float(1 / aspect if transposed else aspect),
        }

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
            nodes = [graph.add("buffer", f"video_size={frame.width}x{frame.height}:pix_fmt={frame.format.name}:time_base=1/1{colours(frame)}")]
            for name, arguments in [*self.turns, ("scale", "flags=bicubic"), ("format", self.target), ("buffersink", None)]:
                nodes.append(graph.add(name, arguments))
                nodes[-2].link_to(nodes[-1])
            graph.configure()
        graph = self.graphs[frame.format.name]
        graph.push(frame)
        plane = graph.pull().planes[0]
        _, height, width, bands = self.shape
        rows = numpy.frombuffer(plane, self.dtype).reshape(height, -1)
        return rows[:, : width * bands].reshape(height, width, bands)

    def frames_from(self, start: int) -> Iterator[tuple[int, Any]]:
        """Yields the frames from a key frame on, with their numbers."""
        key = self.order[start]
        frames = self.decode(key if start else 0)
        if start:
            # The frames that lead an open group refer to the group before it.
            leading = set(self.order[max(0, start - MOST_LEADING_FRAMES) : start].tolist())
            packet, frame = next((pair for pair in frames if pair[0] not in leading), (None, None))
            if packet != key or frame is None or frame.is_corrupt or int(frame.pict_type) > INTRA:
                self.starts = self.starts[:1]  # the marks are wrong, or the picture is refreshed bit by bit
                yield from self.frames_from(0)
                return
            frames = itertools.chain([(key, frame)], frames)
        for number in range(start, len(self.order)):
            packet, frame = next(frames, (None, None))
            if packet != self.order[number] or frame is None or frame.is_corrupt:
                raise VideoError(f"the video is damaged at frame {number + 1}; {REPAIR}")
            if (frame.width, frame.height) != tuple(self.size):
                raise VideoError(f"frame {number + 1} has {frame.width}×{frame.height} pixels, unlike the first; 'ffmpeg -i FILE new.mp4' scales it")
            yield number, frame

    def frame(self, wanted: int) -> Any:
        if wanted == self.number:
            return self.pixels
        start = self.starts[numpy.searchsorted(self.starts, wanted, "right") - 1]
        goes_on = 0 <= self.number < wanted and start <= self.number + 1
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


def is_cover(stream: Any) -> bool:
    if hasattr(stream, "disposition"):
        return bool(int(getattr(stream.disposition, "value", stream.disposition)) & ATTACHED_PICTURE)
    return len(stream.container.streams) > 1 and not stream.average_rate and stream.codec_context.name in ("mjpeg", "png")


def colours(frame: Any) -> str:
    """Returns the options with which FFmpeg 7 and later must be told of a frame's range and matrix."""
    return f":range={int(frame.color_range)}:colorspace={int(frame.colorspace)}" if av.library_versions["libavfilter"][0] >= 10 else ""


def load(name: str) -> Any:
    logging.disable()  # FFmpeg complains about the frames that lead an open group
    av.logging.set_level(av.logging.ERROR)
    av.logging.set_skip_repeated(False)
    try:
        return Video(name)
    except av.error.ProtocolNotFoundError:
        raise VideoError("FFmpeg cannot read this kind of URL; download the file") from None
    except av.FFmpegError as error:
        raise VideoError(f"the file is damaged, truncated or not a video ({reason(error)})") from None
