"""What the bytes of a video say about its packets, where FFmpeg does not tell."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

import halorun_files as files
import numpy

START_CODES = (b"\0\0\1", b"\0\0\0\1")
TS_LENGTHS, TS_SYNC = (188, 192, 204), 0x47
H264_SLICES, H264_SEI, H264_UNSPECIFIED, HEVC_SEI, HEVC_UNSPECIFIED = range(1, 6), 6, 30, 39, 50


def length_bytes(decoder: Any) -> int:
    """Returns the size of the length before each NAL unit of H.264 or HEVC, or 0 if they have start codes."""
    extra, at = decoder.extradata or b"", 4 if decoder.name == "h264" else 21
    return (extra[at] & 3) + 1 if len(extra) > at and not extra.startswith(START_CODES) else 0


def units(decoder: Any, data: Any) -> Iterator[int]:
    """Yields where each NAL unit begins."""
    at = width = length_bytes(decoder)
    if not width:
        yield from (found.end() for found in re.finditer(b"(?s)\0\0\1(?=.)", data))
    while width and at < len(data):
        yield at
        at += int.from_bytes(data[at - width : at], "big") + width


def is_disposable(decoder: Any, packet: Any) -> bool:
    """Reports whether a packet of H.264 has nothing that others refer to: nal_ref_idc is 0 throughout."""
    data = memoryview(packet)
    headers = [data[at] for at in units(decoder, data)]
    return any(header in H264_SLICES for header in headers) and max(headers) < 0x20


def decode(decoder: Any, packet: Any) -> Any:
    """Returns the frames that are due. A strict decoder also fails at a faulty message (SEI) before an intact picture."""
    try:
        return decoder.decode(packet)
    except Exception:
        if packet is None or decoder.name not in ("h264", "hevc"):
            raise
        data = bytearray(packet)
        message, ignored = (H264_SEI, H264_UNSPECIFIED) if decoder.name == "h264" else (HEVC_SEI << 1, HEVC_UNSPECIFIED << 1)
        messages = [at for at in units(decoder, data) if data[at] == message]
        if not messages:
            raise
    for at in messages:
        data[at] = ignored
    packet.update(bytes(data))
    return decoder.decode(packet)


def begins_well(decoder: Any, data: bytes) -> bool | None:
    """Reports whether a packet begins as those of its codec do. None stands for a codec without such a mark."""
    if decoder.name in ("h264", "hevc"):
        width = length_bytes(decoder)
        return data.startswith(START_CODES) or 0 < int.from_bytes(data[:width], "big") <= len(data) - width
    if decoder.name in ("mpeg4", "mpeg2video"):
        return len(data) < 8 or data.startswith(START_CODES)  # a short one is not coded
    return data.startswith(b"\xff\xd8") if decoder.name == "mjpeg" else None


def is_blanked(decoder: Any, data: bytes) -> bool:
    """Reports whether a packet has zeros that its codec forbids. Decoders may take them for a picture."""
    return decoder.name in ("h264", "hevc") and re.search(bytes(16) + b"[\2-\xff]", data) is not None


def read(name: str, start: int, size: int) -> bytes:
    with files.open_file(name) as file:
        file.seek(start)
        return bytes(file.read(size))


def transport_flags(video: Any, number: int) -> Any:
    """Returns the fourth byte of each transport packet of a frame, and of the first one of the next frame.

    It is empty if bytes in between are out of step. Its low half counts the packets (ISO 13818-1, 2.4.3.2).
    """
    start, is_last = int(video.positions[number]), number + 1 == len(video.sizes)
    size = (files.size(video.name) if is_last else int(video.positions[number + 1])) - start
    data = read(video.name, start, size + max(TS_LENGTHS)) if start >= 0 and size > 0 else b""
    for length in TS_LENGTHS:
        count = min(size // length + 1, len(data) // length)
        rows = numpy.frombuffer(data, "u1", count * length).reshape(count, length)[:, length - TS_LENGTHS[0] :]
        if count and (rows[:, 0] == TS_SYNC).all() and (is_last or size % length == 0):
            stream = (rows[:, 1] & 0x1F).astype(int) << 8 | rows[:, 2]
            has_payload = rows[:, 3] & 0x10 > 0
            return rows[(stream == stream[0]) & has_payload, 3]
    return numpy.zeros(0, "u1")


def counts_on(flags: Any) -> bool:
    return bool(len(flags) and (numpy.diff(flags) % 16 == 1).all())
