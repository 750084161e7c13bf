"""Encodes the segments of videos, and joins them with the sound. encoder.go is the other side.

Each order is a line of JSON (videoOrder in video.go). Raw frames follow one with Stamps, and the
answer is their segment, as NUT. While it joins, this script asks for the bytes that it needs.
Each other message begins with its length.
"""

from __future__ import annotations

import sys

# Files in the working folder must not replace the modules below.
sys.path[:] = [folder for folder in sys.path if folder]

import heapq
import io
import itertools
import json
import logging
import os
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


STDIN = open(0, "rb", buffering=1 << 16)  # noqa: SIM115
UNFINISHED = []  # PyAV 10 may crash when it frees an output that has no packets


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


def read_frame(frame: Any) -> None:
    plane, row = frame.planes[0], frame.width * frame.format.bits_per_pixel // 8
    memory = memoryview(plane)
    for part in [memory] if plane.line_size == row else (memory[y * plane.line_size :][:row] for y in range(frame.height)):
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

    for stamp in video["Stamps"]:
        read_frame(frame)
        frame.pts, frame.time_base = stamp + LEAD, TICK
        graph.push(frame)
        output.mux(stream.encode(graph.pull()))
    output.mux(stream.encode(None))
    output.close()
    return segment.getvalue()


def silence(samples: int, layout: str, rate: int) -> Iterator[Any]:
    for left in range(samples, 0, -rate):
        frame = av.AudioFrame("flt", layout, min(left, rate))
        frame.sample_rate = rate
        frame.planes[0].update(bytes(frame.planes[0].buffer_size))
        yield frame


def resampled(packet: Any, resampler: Any) -> Iterator[Any]:
    for frame in packet.decode():
        frame.pts = None
        yield from resampler.resample(frame)


class Writer:
    def __init__(self, video: dict[str, Any], target: Any) -> None:
        self.video, self.is_mp4 = video, video["Format"] == "mp4"
        self.first, self.last = video["First"], video["Last"]
        self.origin, self.end = self.first, float("inf")  # of the result, on the clock of the source
        self.offsets = [0.0]  # seconds to add to the source's time stamps, at first and after each restart
        self.notices: list[str] = []
        options = {"fflags": "+bitexact"}
        if self.is_mp4 and isinstance(target, str):
            options.update(movflags="+faststart", movie_timescale=str(1 / TICK))
        self.output = av.open(target, "w", format="mp4" if self.is_mp4 else "matroska", container_options=options)
        self.pictures, _ = add_pictures(self.output, video)
        self.source = self.open_source() if video["Source"] else None

    def open_source(self) -> Any:
        name, size = self.video["Source"], self.video["SourceBytes"]
        return av.open(Source(name, size) if size else name, **LENIENT)

    def demux(self, source: Any, stream: Any) -> Iterator[Any]:
        """Yields the packets of a stream, with time stamps that go on where those of joined files restart.

        The frames are listed first and set the offsets, so the sound stays beside them.
        """
        part = 0
        latest, duration = float("-inf"), 0  # of the previous packet
        has_edits = source.format.name.startswith("mov")  # whose hidden packets go back in time
        for packet in source.demux(stream):
            if packet.dts is not None and not has_edits:
                time = packet.dts * stream.time_base
                if time < latest - SLIP:
                    part += 1
                if part == len(self.offsets):
                    self.offsets.append(self.offsets[-1] + latest + duration - time)
                latest, duration = time, (packet.duration or 0) * stream.time_base

                offset = round(self.offsets[part] / stream.time_base)
                packet.dts += offset
                if packet.pts is not None:
                    packet.pts += offset
            yield packet

    def find_range(self) -> None:
        """Finds the part of the source's sound that belongs to the frames."""
        assert self.source
        stream = self.source.streams.video[0]
        start = float((stream.start_time or 0) * stream.time_base)
        if self.first < start + MOMENT:  # the sound may begin before the first frame, and end after the last one
            self.origin = min(self.first, max(0, (self.source.start_time or 0) / av.time_base))
        stamps = (p.dts if p.pts is None or self.source.format.name == "avi" else p.pts for p in self.demux(self.source, stream))
        times = (float(stamp * stream.time_base) for stamp in stamps if stamp is not None)
        self.end = min((time for time in times if time > self.last + MOMENT), default=self.end)

    def add_sound(self) -> list[Iterator[Any]]:
        """Adds the streams, and returns the packets of each."""
        if not self.source:
            return []
        tracks = []
        for index, stream in enumerate(self.source.streams.audio):
            if stream.codec_context is None:
                self.notices.append(f"sound track {index + 1} dropped: PyAV does not know its codec")
                continue
            name, rate = stream.codec_context.name, stream.codec_context.sample_rate
            if name not in (MP4_SOUND if self.is_mp4 else MKV_SOUND):
                self.notices.append(f"the sound becomes AAC: it cannot stay {name} in this format")
                track = self.output.add_stream("aac", rate=rate if rate in AAC_RATES else AAC_RATES[-1])
                channels = len(stream.codec_context.layout.channels)
                track.codec_context.layout = AAC_LAYOUTS.get(channels, "stereo")
                if channels not in AAC_LAYOUTS:
                    self.notices.append(f"the sound's {channels} channels become stereo")
                tracks.append(self.encoded(index, track))
            else:
                copy = getattr(self.output, "add_stream_from_template", self.output.add_stream)
                track = copy(template=stream)
                tracks.append(self.copied(index, track))
            track.metadata.update({key: text for key, text in stream.metadata.items() if key in ("language", "title")})
        return tracks

    def packets(self, index: int) -> Iterator[Any]:
        """Yields the packets of a sound track that lie beside the frames, on the clock of the result."""
        with self.open_source() as source:
            stream, latest = source.streams.audio[index], None
            shift = round(self.origin / stream.time_base)
            for packet in self.demux(source, stream):
                if packet.pts is None or latest is not None and packet.pts < latest:
                    continue
                if packet.pts * stream.time_base >= self.end:
                    return
                latest = packet.pts
                packet.pts = packet.dts = latest - shift
                # Decoders need the packet before the first one. An MP4 hides it, but Matroska would delay all frames.
                if packet.pts >= (-2 * (packet.duration or 0) if self.is_mp4 else 0):
                    yield packet

    def copied(self, index: int, track: Any) -> Iterator[Any]:
        latest = None
        for packet in self.packets(index):
            if packet.pts != latest or not self.is_mp4:  # only Matroska allows equal stamps, as TrueHD has
                latest = packet.pts
                packet.stream = track
                yield packet

    def encoded(self, index: int, track: Any) -> Iterator[Any]:
        layout, rate = track.codec_context.layout.name, track.codec_context.sample_rate

        def frames() -> Iterator[Any]:
            resampler, at = av.AudioResampler("flt", layout, rate), None
            for packet in self.packets(index):
                due = round(packet.pts * packet.time_base * rate)
                if at is None:
                    at = due
                if at - due > SLIP * rate:  # it overlaps earlier packets
                    continue
                gap = due - at if due - at > SLIP * rate else 0
                for frame in itertools.chain(silence(gap, layout, rate), resampled(packet, resampler)):
                    frame.pts, frame.time_base = at, Fraction(1, rate)
                    at += frame.samples
                    yield frame
            yield None

        return (packet for frame in frames() for packet in track.encode(frame) if self.is_mp4 or packet.pts >= 0)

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
    writer.output.start_encoding()
    if video["Target"]:
        if tracks:
            writer.find_range()
        for packet in heapq.merge(writer.frames(), *tracks, key=lambda p: p.dts * float(p.time_base)):
            writer.output.mux(packet)
        writer.output.close()
    else:
        UNFINISHED.append(writer)
    return json.dumps({"Notices": writer.notices}).encode()


def main() -> None:
    logging.disable()
    try:
        for video in map(json.loads, STDIN):
            send(encode_segment(video) if video["Stamps"] else join(video))
    except Exception as error:  # noqa: BLE001 (the user gets one line)
        print(f"PyAV: {getattr(error, 'strerror', None) or error}", file=sys.stderr, flush=True)
        os._exit(1)
    os._exit(0)


main()
