"""All that the reader dicom asks of pydicom 2 or 3. Its import is slow, and most files do not need it."""

from __future__ import annotations

import contextlib
import logging
import os
import re
import struct
import tempfile
from collections.abc import Iterator
from typing import Any

import numpy
import pydicom
import pydicom.encaps
from halorun_dicom_common import DicomError
from halorun_dicom_fragments import CODESTREAM_STARTS
from halorun_dicom_tags import BIG_ENDIAN, DEFLATED, UNDEFINED_LENGTH

logging.getLogger("pydicom").disabled = True

IS_PYDICOM_2 = pydicom.__version__.startswith("2.")
if IS_PYDICOM_2:
    from pydicom.pixel_data_handlers import util as pixels
else:
    from pydicom import pixels

PALETTE_TABLES = range(0x00281201, 0x00281205)
DECODER_ERRORS = rb"Error: In|Corrupt JPEG data: (?!\d extraneous)|Premature end"  # some devices pad their JPEGs


def parse(start: Any) -> tuple[Any, Any]:
    """Does what scan does, for any file. The data set of a deflated file includes the pixels."""
    start.seek(0)
    data = pydicom.dcmread(start, stop_before_pixels=True, force=True)
    if data.file_meta.get("TransferSyntaxUID") == DEFLATED:
        start.seek(0)
        data = pydicom.dcmread(start)
    if data.file_meta.get("TransferSyntaxUID") == BIG_ENDIAN:
        for table in (data[tag] for tag in PALETTE_TABLES if tag in data):
            if table.VR == "OW" and table.value:  # pydicom takes these words as little-endian
                table.value = numpy.frombuffer(table.value, "u2").byteswap().tobytes()
    return data.file_meta, data


def is_image_class(sop_class: str) -> bool:
    return "Image Storage" in pydicom.uid.UID(sop_class).name


@contextlib.contextmanager
def checked_stderr() -> Iterator[None]:
    """Raises an error if a decoder prints one. GDCM reports damage only there, and returns undefined samples."""
    with tempfile.TemporaryFile() as printed:
        saved = os.dup(2)
        os.dup2(printed.fileno(), 2)
        try:
            yield
        finally:
            os.dup2(saved, 2)
            os.close(saved)
        printed.seek(0)
        if re.search(DECODER_ERRORS, printed.read()):
            raise ValueError("a decoder has failed")


def decode(file: Any, content: bytes) -> Any:
    """Returns the samples of a frame, with RGB in place of YCbCr."""
    if file.length == UNDEFINED_LENGTH:
        if content.startswith(CODESTREAM_STARTS):
            check_codestream(content, file.data.Columns)
        content = pydicom.encaps.encapsulate([content])
    else:
        content += bytes(len(content) % 2)

    one = pydicom.Dataset()
    one.file_meta = pydicom.dataset.FileMetaDataset()
    one.file_meta.TransferSyntaxUID = file.syntax
    if IS_PYDICOM_2:
        one.is_little_endian, one.is_implicit_VR = file.syntax != pydicom.uid.ExplicitVRBigEndian, False
    one.SamplesPerPixel, one.PhotometricInterpretation, one.PlanarConfiguration = 1, "MONOCHROME2", 0
    one.BitsStored, one.PixelRepresentation = file.data.BitsAllocated, 0
    one.update(file.pixel_tags())
    one.HighBit = one.BitsStored - 1
    one.add_new(file.element, "OB" if file.swaps_bytes() else file.vr, content)
    one[file.element].is_undefined_length = file.length == UNDEFINED_LENGTH
    try:
        with checked_stderr() if file.length == UNDEFINED_LENGTH else contextlib.nullcontext():
            array = one.pixel_array
    except Exception as error:
        if isinstance(error, NotImplementedError) or re.search("missing.* dependencies|not support|not a known", str(error)):
            raise DicomError(advice_for(pydicom.uid.UID(file.syntax))) from None
        raise
    if IS_PYDICOM_2 and one.PhotometricInterpretation in ("YBR_FULL", "YBR_FULL_422"):
        return pixels.convert_color_space(array, "YBR_FULL", "RGB")
    return array


def check_codestream(content: bytes, width: int) -> None:
    """Finds two kinds of damage about which GDCM is silent: an end that was never written, and a missing header."""
    if content.endswith(bytes(64)) and not content.rstrip(b"\0").endswith(b"\xff\xd9"):
        raise ValueError("no end")
    frame_header = rb"\xff[\xc0-\xcf\xf7].{5}" + re.escape(struct.pack(">H", width))
    if content.startswith(b"\xff\xd8") and not re.search(frame_header, content, re.DOTALL):
        raise ValueError("no header")


def advice_for(syntax: Any) -> str:
    if re.fullmatch(r"1\.2\.840\.10008\.1\.2\.4\.20[123]", syntax):
        return "needs a decoder for HTJ2K (High-Throughput JPEG 2000); install pydicom 3, pylibjpeg and pylibjpeg-openjpeg"
    if re.fullmatch(r"1\.2\.840\.10008\.1\.2(\.\d{1,3}){1,3}", syntax.name):
        return f"has the standard transfer syntax {syntax}, which this pydicom does not know; update pydicom, or export it without compression"
    if syntax.name == syntax:
        return "has a private transfer syntax; export it as standard DICOM"
    if "JPEG" not in syntax.name or "XL" in syntax.name:
        return f"has the transfer syntax {syntax.name}, which pydicom cannot decode; export it without compression"
    plugin = "pylibjpeg-openjpeg" if "2000" in syntax.name else "pylibjpeg-libjpeg"
    return f"needs a decoder for {syntax.name}; install pylibjpeg and {plugin}, or GDCM (python3-gdcm of Debian)"
