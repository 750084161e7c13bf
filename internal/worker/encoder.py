"""Encodes the segments of videos, and joins them with the sound. encoder.go is the other side.

Each order is a line of JSON (videoOrder in video.go). Raw frames follow one with Stamps, or lie in shared
memory, and the answer is their segment, as NUT. While it joins, this script asks for the bytes that it needs.
Each other message begins with its length.
"""

from __future__ import annotations

import sys

# Files in the working folder must not replace the modules below.
sys.path[:] = [folder for folder in sys.path if folder]

import contextlib
import heapq
import io
import itertools
import json
import logging
import mmap
import os
import re
from collections.abc import Iterator
from fractions import Fraction
from typing import Any

LACKS_PYAV = 3

try:
    import av
    import av.filter
    import av.logging

    av.Codec("libx264", "w")
except (ImportError, ValueError):
    print(f"{sys.executable} lacks PyAV with libx264; install it, as with 'pip install av', or use --python", file=sys.stderr)
    sys.exit(LACKS_PYAV)

TICK = Fraction(1, 360000)
DELAY = 2  # frames by which decoding is ahead, for x264's pyramid of B-frames
LEAD = 1 << 40  # is added to the time stamps in a segment, since NUT has no negative ones
MOMENT = 1e-4  # seconds; more than rounding, and less than a frame
SLIP = 0.1  # seconds; more than the jitter of time stamps
TIGHT_SLIP = 0.025  # seconds, where the sound is known to have gaps and overlaps
LEAP = 600  # seconds; a time stamp that is so far off belongs to another clock, or is damaged
LENIENT = {"metadata_errors": "replace"} if hasattr(av.container.Container, "metadata_errors") else {}  # as later versions are
MP4_SOUND = {"aac", "mp3", "mp3float", "ac3", "eac3", "alac", "opus", "libopus"}
MKV_SOUND = MP4_SOUND | {"vorbis", "flac", "mp2", "dca", "truehd", "pcm_u8", "pcm_s16le", "pcm_s16be", "pcm_s24le", "pcm_s32le", "pcm_f32le"}
AAC_RATES = (8000, 16000, 22050, 24000, 32000, 44100, 48000)
AAC_LAYOUTS = {1: "mono", 2: "stereo", 6: "5.1", 8: "7.1"}
# What the filter scale calls the matrices. It decodes a video without a tag as BT.601.
MATRICES = {
    "unknown": "bt601",
    "bt470bg": "bt601",
    "smpte170m": "bt601",
    "bt709": "bt709",
    "fcc": "fcc",
    "smpte240m": "smpte240m",
    "bt2020nc": "bt2020",
    "bt2020c": "bt2020",
}
TRANSFERS = {"bt470m": "gamma22", "bt470bg": "gamma28"}  # the encoder has other names for these


STDIN = io.BufferedReader(io.FileIO(0), 1 << 16)
UNFINISHED: list[Writer] = []  # PyAV 10 may crash when it frees an output that has no packets


def send(message: bytes) -> None:
    sys.stdout.buffer.write(len(message).to_bytes(8, "little") + message)
    sys.stdout.buffer.flush()


def fetch(size: int, at: int = -1) -> bytes:
    """Returns bytes of the source, or else the next ones of the segments."""
    send(json.dumps({"At": at, "Bytes": size}).encode())
    return STDIN.read(int.from_bytes(STDIN.read(8), "little"))


class Source:
    """The source, if this host lacks its file."""

    def __init__(self, name: str, size: int) -> None:
        self.name, self.size, self.at = name, size, 0

    def read(self, size: int) -> bytes:
        data = fetch(size, self.at)
        self.at += len(data)
        return data

    def seek(self, offset: int, whence: int) -> int:
        self.at = max(0, offset + (0, self.at, self.size)[whence])
        return self.at

    def tell(self) -> int:
        return self.at


def add_pictures(output: Any, video: dict[str, Any]) -> tuple[Any, str]:
    """Returns a new stream for the frames, and the name of its matrix for the filter scale."""
    stream = output.add_stream("libx264", rate=Fraction(video["Step"]).limit_denominator(60000) ** -1)
    encoder = stream.codec_context
    encoder.width, encoder.height, encoder.pix_fmt = video["Width"], video["Height"], video["Pixels"]
    encoder.time_base = stream.time_base = TICK
    encoder.thread_count, encoder.thread_type, encoder.bit_rate = 1, "FRAME", 0
    options = {"crf": video["CRF"], "x264-params": video["Parameters"], "colorspace": video["Matrix"], "color_range": "tv"}
    decoded_by, primaries, transfer = video["Colours"]
    if primaries:
        options.update(color_primaries=primaries, color_trc=TRANSFERS.get(transfer, transfer))
    if decoded_by in MATRICES:
        options["colorspace"] = decoded_by
    if video["Aspect"]:
        encoder.sample_aspect_ratio = Fraction(video["Aspect"]).limit_denominator(200)
    encoder.options = dict(options)
    return stream, MATRICES[options["colorspace"]]


def can_share(file: dict[str, Any]) -> bytes:
    with contextlib.suppress(OSError):
        if os.stat(file["path"]).st_ino == file["inode"]:
            return b"yes"
    return b""


def fill_frames(video: dict[str, Any], frame: Any) -> Iterator[None]:
    """Yields whenever the frame has the next samples."""
    while not video["Frame"]:
        read_frame(frame)
        yield

    with open(video["Shared"]["path"], "rb") as file:
        place = video["Frame"]
        shared = memoryview(mmap.mmap(file.fileno(), place["bytes"], offset=place["offset"] + place["at"], access=mmap.ACCESS_READ))
    while STDIN.read(1):
        for n, part in enumerate(parts_of(frame)):
            part[:] = shared[n * len(part) :][: len(part)]
        send(b"")
        yield
    raise EOFError("a frame is missing")


def parts_of(frame: Any) -> list[memoryview]:
    plane, row = frame.planes[0], frame.width * frame.format.bits_per_pixel // 8
    memory = memoryview(plane)
    return [memory] if plane.line_size == row else [memory[y * plane.line_size :][:row] for y in range(frame.height)]


def read_frame(frame: Any) -> None:
    for part in parts_of(frame):
        if STDIN.readinto(part) < len(part):
            raise EOFError("a frame is incomplete")


def encode_segment(video: dict[str, Any]) -> bytes:
    segment = io.BytesIO()
    output = av.open(segment, "w", format="nut")
    stream, matrix = add_pictures(output, video)

    frame, graph = av.VideoFrame(video["Width"], video["Height"], video["Raw"]), av.filter.Graph()
    nodes = [graph.add("buffer", f"video_size={frame.width}x{frame.height}:pix_fmt={video['Raw']}:time_base={TICK}")]
    for name, arguments in [("scale", f"{video['Scale']}{matrix}:threads=1"), ("format", video["Pixels"]), ("buffersink", None)]:
        nodes.append(graph.add(name, arguments))
        nodes[-2].link_to(nodes[-1])
    graph.configure()

    for stamp, _ in zip(video["Stamps"], fill_frames(video, frame)):
        frame.pts, frame.time_base = stamp + LEAD, TICK
        graph.push(frame)
        output.mux(stream.encode(graph.pull()))
    output.mux(stream.encode(None))
    output.close()
    return segment.getvalue()


def silence(samples: int, layout: str, rate: int) -> Iterator[Any]:
    for left in range(samples, 0, -rate):
        frame = av.AudioFrame("s32", layout, min(left, rate))
        frame.sample_rate = rate
        frame.planes[0].update(bytes(frame.planes[0].buffer_size))
        yield frame


class Track:
    """Takes the packets of a sound track that lie beside the frames, and copies them."""

    def __init__(self, writer: Writer, source: Any, target: Any) -> None:
        self.writer, self.target, self.tick = writer, target, float(source.time_base)
        self.shift = -round(writer.origin / source.time_base)  # from the source's stamps to those of the result
        self.joins = writer.flaws.get("joins", [])[::-1]  # the next one is last
        self.previous = self.latest = float("-inf")  # the last stamp of the source, and of the result
        self.ended = False

    def follow_joins(self, packet: Any) -> None:
        """Between the frames of two files, only its stamp says which of them a packet belongs to."""
        restarts = not 0 <= (packet.pts - self.previous) * self.tick < LEAP and self.previous > float("-inf")
        while self.joins and (packet.pos or 0) > self.joins[-1]["after" if restarts else "before"]:
            self.shift = round((self.joins.pop()["offset"] - self.writer.origin) / self.tick)
            restarts = False
        self.previous = packet.pts

    def take(self, packet: Any) -> Iterator[Any]:
        writer = self.writer
        if self.joins:
            self.follow_joins(packet)
        stamp = packet.pts + self.shift
        time = stamp * self.tick + writer.origin
        outlasts_part = self.joins and time >= self.joins[-1]["time"]
        if stamp < self.latest or outlasts_part or (writer.is_mended and time > writer.last + LEAP):
            return
        self.ended = time >= writer.end
        # Decoders need the packet before the first one. An MP4 hides it, but Matroska would delay all frames.
        if not self.ended and stamp >= (-2 * (packet.duration or 0) if writer.is_mp4 else 0):
            packet.pts = packet.dts = stamp
            yield from self.convert(packet)
            self.latest = stamp

    def convert(self, packet: Any) -> Iterator[Any]:
        if packet.pts == self.latest and self.writer.is_mp4:  # only Matroska allows equal stamps, as TrueHD has
            return
        if self.writer.flaws.get("salvaged") and decoded(packet) is None:
            return
        packet.stream = self.target
        yield packet

    def finish(self) -> list[Any]:
        return []


class EncodedTrack(Track):
    """Encodes the sound again, with silence in its gaps."""

    at: int | None = None  # the next sample
    form: Any = None  # of the frames that the resampler takes

    def convert(self, packet: Any) -> Iterator[Any]:
        layout, rate = self.target.codec_context.layout.name, self.target.codec_context.sample_rate
        due, slip = round(packet.pts * self.tick * rate), (TIGHT_SLIP if self.writer.is_mended else SLIP) * rate
        if self.at is None:
            self.at = min(due, 0) if self.writer.is_mended else due
        if self.at - due > slip:  # it overlaps earlier packets
            return
        gap = due - self.at if due - self.at > slip else 0
        for frame in itertools.chain(silence(gap, layout, rate), self.resampled(packet, layout, rate)):
            frame.pts, frame.time_base = self.at, Fraction(1, rate)
            self.at += frame.samples
            yield from self.encode(frame)

    def resampled(self, packet: Any, layout: str, rate: int) -> Iterator[Any]:
        for frame in decoded(packet) or []:
            form = frame.format.name, frame.layout.name, frame.sample_rate
            if form != self.form:
                # Integers cannot hold the huge values of damaged sound, at which the encoder fails.
                self.form, self.resampler = form, av.AudioResampler("s32", layout, rate)
            frame.pts = None
            yield from self.resampler.resample(frame)

    def encode(self, frame: Any) -> list[Any]:
        return [packet for packet in self.target.encode(frame) if self.writer.is_mp4 or packet.pts >= 0]

    def finish(self) -> list[Any]:
        return self.encode(None)


def decoded(packet: Any) -> Any:
    """Returns the frames of a packet of sound, or None if it is damaged."""
    try:
        return packet.decode()
    except av.FFmpegError:
        return None


class Writer:
    def __init__(self, video: dict[str, Any], target: Any) -> None:
        self.video, self.is_mp4 = video, video["Format"] == "mp4"
        self.first, self.last = video["First"], video["Last"]
        self.origin, self.end = self.first, video.get("End") or float("inf")  # of the result, on the clock of the source
        self.flaws = json.loads(video.get("Flaws") or "{}")  # as by_video.py has found them
        # Players ignore gaps and overlaps in the stamps of sound, so a copy would fall out of step.
        self.is_mended = bool(self.flaws.get("slips"))
        self.notices: list[str] = []
        options = {"fflags": "+bitexact"}
        if self.is_mp4 and isinstance(target, str):
            options.update(movflags="+faststart", movie_timescale=str(1 / TICK))
        self.output = av.open(target, "w", format="mp4" if self.is_mp4 else "matroska", container_options=options)
        self.pictures, _ = add_pictures(self.output, video)
        self.source = self.open_source() if video["Source"] else None

    def open_source(self) -> Any:
        name, size = self.video["Source"], self.video["SourceBytes"]
        options = {"fflags": "+sortdts"} if self.flaws.get("salvaged") else {}  # as in by_video.py
        return av.open(Source(name, size) if size else name, container_options=options, **LENIENT)

    def add_sound(self) -> dict[int, Track]:
        """Adds the streams, and returns their tracks by the index in the source."""
        if not self.source or not self.source.streams.audio:
            return {}
        pictures = self.source.streams.video[0]
        if self.first < (pictures.start_time or 0) * pictures.time_base + MOMENT:  # the sound may begin before the first frame
            self.origin = min(self.first, max(0, (self.source.start_time or 0) / av.time_base))

        tracks: dict[int, Track] = {}
        for index, stream in enumerate(self.source.streams.audio):
            if stream.codec_context is None:
                self.notices.append(f"sound track {index + 1} dropped: PyAV does not know its codec")
                continue
            name, rate = stream.codec_context.name, stream.codec_context.sample_rate
            if self.is_mended or name not in (MP4_SOUND if self.is_mp4 else MKV_SOUND):
                why = "a copy would fall out of step at joins and gaps" if self.is_mended else f"it cannot stay {name} in this format"
                self.notices.append(f"the sound becomes AAC: {why}")
                track = self.output.add_stream("aac", rate=rate if rate in AAC_RATES else AAC_RATES[-1])
                channels = len(stream.codec_context.layout.channels)
                track.codec_context.layout = AAC_LAYOUTS.get(channels, "stereo")
                if channels not in AAC_LAYOUTS:
                    self.notices.append(f"the sound's {channels} channels become stereo")
                tracks[stream.index] = EncodedTrack(self, stream, track)
            else:
                copy = getattr(self.output, "add_stream_from_template", self.output.add_stream)
                track = copy(template=stream)
                tracks[stream.index] = Track(self, stream, track)
            track.metadata.update({key: text for key, text in stream.metadata.items() if key in ("language", "title")})
            if hasattr(av.stream.Stream, "disposition"):
                track.disposition = stream.disposition.value
        if not hasattr(av.stream.Stream, "disposition") and self.has_marks():
            self.notices.append("the marks of the sound tracks dropped, so the first is the default; a newer PyAV keeps them")
        return tracks

    def has_marks(self) -> bool:
        """Reports whether a sound track has a disposition, other than the first one's being the default."""
        assert self.source
        av.logging.set_level(av.logging.INFO)
        first, *others = re.findall(r": Audio: .*", self.source.dumps_format()) or [""]
        av.logging.set_level(av.logging.ERROR)
        marks = r"\((default|dub|original|comment|lyrics|karaoke|forced|\w+ impaired|clean effects|descriptions)\)"
        return bool(re.search(marks, first.replace("(default)", "") + "".join(others)))

    def sound(self, tracks: dict[int, Track]) -> Iterator[Any]:
        """Yields the packets of all tracks, in one pass over the source."""
        if not self.source or not tracks:
            return
        for packet in self.demux([self.source.streams[index] for index in tracks]):
            track = tracks[packet.stream.index]
            yield from track.take(packet)
            if track.ended and all(other.ended for other in tracks.values()):
                break
        for track in tracks.values():
            yield from track.finish()

    def demux(self, streams: list[Any]) -> Iterator[Any]:
        assert self.source
        # The reader has judged the damage. PyAV fails after the last packet if a stream has appeared on the way.
        with contextlib.suppress(av.InvalidDataError, IndexError):
            yield from (packet for packet in self.source.demux(streams) if packet.pts is not None)

    def frames(self) -> Iterator[Any]:
        """Yields the packets of all segments. Each is decoded at the time of an earlier frame, also across segments."""
        shift, step = round((self.first - self.origin) / TICK), round(self.video["Step"] / TICK)
        times = [shift - n * step for n in range(DELAY, 0, -1)]
        while size := int.from_bytes(fetch(8), "little"):
            unparsed = {"fflags": "+nofillin+noparse", "probesize": "32", "codec_whitelist": "none"}
            with av.open(io.BytesIO(fetch(size)), format="nut", container_options=unparsed) as segment:
                if segment.streams[0].codec_context.extradata != self.pictures.codec_context.extradata:
                    raise ValueError("a segment comes from another encoder; start the job again")
                packets = [packet for packet in segment.demux() if packet.size]
                for packet in packets:
                    packet.pts += shift - LEAD
                times = times[-DELAY:] + sorted(packet.pts for packet in packets)
                for packet, time in zip(packets, times):
                    packet.dts, packet.stream = time, self.pictures
                    yield packet


def join(video: dict[str, Any]) -> bytes:
    writer = Writer(video, video["Target"] or io.BytesIO())
    tracks = writer.add_sound()
    if video["Target"] or not UNFINISHED:  # each trial would keep an encoder
        writer.output.start_encoding()
    if video["Target"]:
        for packet in heapq.merge(writer.frames(), writer.sound(tracks), key=lambda p: p.dts * float(p.time_base)):
            try:
                writer.output.mux(packet)
            except av.FFmpegError as error:
                if isinstance(error, OSError) or packet.stream.type != "audio":
                    raise
                raise ValueError(f"the sound cannot be copied ({error.strerror}); if it is damaged, --salvage takes what is intact") from None
        writer.output.close()
    else:
        UNFINISHED.append(writer)
    if writer.source:
        writer.source.close()
    return json.dumps({"Notices": writer.notices}).encode()


def main() -> None:
    logging.disable()
    try:
        for video in map(json.loads, STDIN):
            if not video["Width"]:
                send(can_share(video["Shared"]))
                continue
            send(encode_segment(video) if video["Stamps"] else join(video))
    except Exception as error:  # noqa: BLE001 (the user gets one line)
        print(f"PyAV: {getattr(error, 'strerror', None) or error}", file=sys.stderr, flush=True)
        os._exit(1)
    os._exit(0)


main()
