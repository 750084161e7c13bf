"""Reads the tags that the reader dicom needs, and skips all others (PS3.5, chapter 7).

The values equal those of pydicom, except that "US or SS" is always unsigned.
The scanner takes only regular little-endian files, and raises ValueError for all others, which
pydicom then reads.
"""

from __future__ import annotations

import io
import math
import os
import re
import struct
from typing import Any

import halorun_files

IMPLICIT = "1.2.840.10008.1.2"
EXPLICIT = "1.2.840.10008.1.2.1"
BIG_ENDIAN = "1.2.840.10008.1.2.2"
DEFLATED = "1.2.840.10008.1.2.1.99"
UNDEFINED_LENGTH = 0xFFFFFFFF
ITEM, ITEM_END, SEQUENCE_END = 0xFFFEE000, 0xFFFEE00D, 0xFFFEE0DD
PIXELS = {0x7FE00008, 0x7FE00009, 0x7FE00010}
AFTER_META = range(0x00030000, 1 << 32)
LONG_VRS = set(b"OB OD OF OL OV OW SQ SV UC UN UR UT UV".split())
SHORT_VRS = set(b"AE AS AT CS DA DS DT FD FL IS LO LT PN SH SL SS ST TM UI UL US".split())
BINARY = {b"US": "<H", b"SS": "<h", b"US or SS": "<H", b"UL": "<I", b"SL": "<i", b"FD": "<d"}
PLAIN_TEXT = re.compile(rb"(?! )[ -~]*")
ELEMENT, LENGTH = struct.Struct("<HH2sH"), struct.Struct("<I")
NEEDED = {
    0x00020002: (b"UI", "MediaStorageSOPClassUID"),
    0x00020010: (b"UI", "TransferSyntaxUID"),
    0x00080008: (b"CS", "ImageType"),
    0x00080016: (b"UI", "SOPClassUID"),
    0x00080022: (b"DA", "AcquisitionDate"),
    0x00080032: (b"TM", "AcquisitionTime"),
    0x00080060: (b"CS", "Modality"),
    0x00089007: (b"CS", "FrameType"),
    0x00089208: (b"CS", "ComplexImageComponent"),
    0x00180050: (b"DS", "SliceThickness"),
    0x00180080: (b"DS", "RepetitionTime"),
    0x00180081: (b"DS", "EchoTime"),
    0x00180086: (b"IS", "EchoNumbers"),
    0x00180088: (b"DS", "SpacingBetweenSlices"),
    0x00181060: (b"DS", "TriggerTime"),
    0x00181063: (b"DS", "FrameTime"),
    0x00181065: (b"DS", "FrameTimeVector"),
    0x00181164: (b"DS", "ImagerPixelSpacing"),
    0x00189074: (b"DT", "FrameAcquisitionDateTime"),
    0x00189082: (b"FD", "EffectiveEchoTime"),
    0x00189112: (b"SQ", "MRTimingAndRelatedParametersSequence"),
    0x00189114: (b"SQ", "MREchoSequence"),
    0x00189118: (b"SQ", "CardiacSynchronizationSequence"),
    0x00189226: (b"SQ", "MRImageFrameTypeSequence"),
    0x00189329: (b"SQ", "CTImageFrameTypeSequence"),
    0x0020000D: (b"UI", "StudyInstanceUID"),
    0x0020000E: (b"UI", "SeriesInstanceUID"),
    0x00200011: (b"IS", "SeriesNumber"),
    0x00200012: (b"IS", "AcquisitionNumber"),
    0x00200013: (b"IS", "InstanceNumber"),
    0x00200032: (b"DS", "ImagePositionPatient"),
    0x00200037: (b"DS", "ImageOrientationPatient"),
    0x00200100: (b"IS", "TemporalPositionIdentifier"),
    0x00209056: (b"SH", "StackID"),
    0x00209111: (b"SQ", "FrameContentSequence"),
    0x00209113: (b"SQ", "PlanePositionSequence"),
    0x00209116: (b"SQ", "PlaneOrientationSequence"),
    0x00209128: (b"UL", "TemporalPositionIndex"),
    0x00209153: (b"FD", "NominalCardiacTriggerDelayTime"),
    0x00209157: (b"UL", "DimensionIndexValues"),
    0x00209228: (b"UL", "ConcatenationFrameOffsetNumber"),
    0x00209311: (b"CS", "DimensionOrganizationType"),
    0x00280002: (b"US", "SamplesPerPixel"),
    0x00280004: (b"CS", "PhotometricInterpretation"),
    0x00280006: (b"US", "PlanarConfiguration"),
    0x00280008: (b"IS", "NumberOfFrames"),
    0x00280010: (b"US", "Rows"),
    0x00280011: (b"US", "Columns"),
    0x00280030: (b"DS", "PixelSpacing"),
    0x00280100: (b"US", "BitsAllocated"),
    0x00280101: (b"US", "BitsStored"),
    0x00280103: (b"US", "PixelRepresentation"),
    0x00280120: (b"US or SS", "PixelPaddingValue"),
    0x00280121: (b"US or SS", "PixelPaddingRangeLimit"),
    0x00280301: (b"CS", "BurnedInAnnotation"),
    0x00281050: (b"DS", "WindowCenter"),
    0x00281051: (b"DS", "WindowWidth"),
    0x00281052: (b"DS", "RescaleIntercept"),
    0x00281053: (b"DS", "RescaleSlope"),
    0x00281056: (b"CS", "VOILUTFunction"),
    0x00282000: (b"OB", "ICCProfile"),
    0x00283000: (b"SQ", "ModalityLUTSequence"),
    0x00283002: (b"US or SS", "LUTDescriptor"),
    0x00283010: (b"SQ", "VOILUTSequence"),
    0x00289110: (b"SQ", "PixelMeasuresSequence"),
    0x00289132: (b"SQ", "FrameVOILUTSequence"),
    0x00289145: (b"SQ", "PixelValueTransformationSequence"),
    0x0040074A: (b"DS", "ZOffsetInSlideCoordinateSystem"),
    0x00430010: (b"LO", "GECreator"),
    0x0043102F: (b"SS", "GEImageType"),
    0x00480006: (b"UL", "TotalPixelMatrixColumns"),
    0x00480007: (b"UL", "TotalPixelMatrixRows"),
    0x00480008: (b"SQ", "TotalPixelMatrixOriginSequence"),
    0x00480105: (b"SQ", "OpticalPathSequence"),
    0x00480106: (b"SH", "OpticalPathIdentifier"),
    0x00480207: (b"SQ", "OpticalPathIdentificationSequence"),
    0x0048021A: (b"SQ", "PlanePositionSlideSequence"),
    0x0048021E: (b"SL", "ColumnPositionInTotalImagePixelMatrix"),
    0x0048021F: (b"SL", "RowPositionInTotalImagePixelMatrix"),
    0x00480303: (b"UL", "TotalPixelMatrixFocalPlanes"),
    0x00540022: (b"SQ", "DetectorInformationSequence"),
    0x00540080: (b"US", "SliceVector"),
    0x00541000: (b"CS", "SeriesType"),
    0x00541300: (b"DS", "FrameReferenceTime"),
    0x00541330: (b"US", "ImageIndex"),
    0x0062000A: (b"SQ", "SegmentIdentificationSequence"),
    0x0062000B: (b"US", "ReferencedSegmentNumber"),
    0x3004000C: (b"DS", "GridFrameOffsetVector"),
    0x3004000E: (b"DS", "DoseGridScaling"),
    0x52009229: (b"SQ", "SharedFunctionalGroupsSequence"),
    0x52009230: (b"SQ", "PerFrameFunctionalGroupsSequence"),
    0x7FE00001: (b"OV", "ExtendedOffsetTable"),
}
# These are private, so only in a mosaic do they have this meaning.
NEEDED_IN_MOSAIC = {**NEEDED, 0x00290010: (b"LO", "CSACreator"), 0x00291010: (b"OB", "CSAHeader")}


class Tags(dict):
    """Values by their keywords, as in a Dataset of pydicom."""

    __getattr__ = dict.__getitem__


class Start(io.RawIOBase):
    """A file that keeps its start as far as it was read, so that pydicom need not fetch it again."""

    def __init__(self, file: Any, size: int) -> None:
        self.file, self.size = file, size
        self.content, self.at = bytearray(), 0

    def fetch(self, end: int) -> None:
        have = len(self.content)
        if have < min(end, self.size):
            ahead = max(halorun_files.BUFFER, have // 2)
            self.content += self.file.read(min(max(end, have + ahead), self.size) - have)

    def read(self, size: int = -1) -> bytes:
        end = self.size if size < 0 else self.at + size
        self.fetch(end)
        data = bytes(self.content[self.at : end])
        self.at += len(data)
        return data

    def seek(self, offset: int, whence: int = os.SEEK_SET) -> int:
        self.at = max(0, offset + (0, self.at, self.size)[whence])
        return self.at


def value_of(vr: bytes, raw: bytes) -> Any:
    if vr in (b"OB", b"OV"):
        return raw or None
    if vr in BINARY:
        values = [value for (value,) in struct.iter_unpack(BINARY[vr], raw)]
    elif vr in (b"DS", b"IS"):
        values = list(map(float if vr == b"DS" else int, raw.rstrip(b" \0").split(b"\\"))) if raw else []
    else:
        raw = raw.rstrip(b" \0")
        values = raw.decode().split("\\")
        if not PLAIN_TEXT.fullmatch(raw) or (len(values) > 1 and vr != b"CS"):
            raise ValueError("odd text")
    return values[0] if len(values) == 1 else values or None


class Scanner:
    def __init__(self, start: Start) -> None:
        self.start, self.is_implicit = start, False

    def elements(self, at: int, end: int, needed: dict[int, Any], stops: Any = ()) -> tuple[Tags, int]:
        """Reads up to end, or up to a tag in stops. Returns that offset, too."""
        found, last = Tags(), 0
        content, is_implicit = self.start.content, self.is_implicit
        while at < end:
            if at + 12 > len(content):
                self.start.fetch(at + 12)
            group, element, vr, length = ELEMENT.unpack_from(content, at)
            tag = group << 16 | element
            if tag in stops:
                break
            if not last < tag < ITEM:
                raise ValueError("tags out of order")
            last = tag

            at += 8
            if is_implicit:
                vr, length = None, LENGTH.unpack_from(content, at - 4)[0]
            elif vr in LONG_VRS:
                length = LENGTH.unpack_from(content, at)[0]
                at += 4
            elif vr not in SHORT_VRS:
                raise ValueError("unknown VR")

            if tag in needed:
                usual, name = needed[tag]
                if vr and vr not in usual:
                    raise ValueError("unusual VR")
                found[name], at = self.items(at, length, needed) if usual == b"SQ" else self.value(at, length, usual)
                if name == "ImageType" and "MOSAIC" in found[name]:
                    needed = NEEDED_IN_MOSAIC
            elif length == UNDEFINED_LENGTH:
                at = self.items(at, length, {})[1]
            else:
                at += length
        if at > end:
            raise ValueError("an element is too long")
        return found, at

    def value(self, at: int, length: int, vr: bytes) -> tuple[Any, int]:
        end = at + length
        self.start.fetch(end)
        return value_of(vr, bytes(self.start.content[at:end])), end

    def items(self, at: int, length: int, needed: dict[int, Any]) -> tuple[list[Tags], int]:
        found: list[Tags] = []
        end = math.inf if length == UNDEFINED_LENGTH else at + length
        while at < end:
            self.start.fetch(at + 8)
            group, element, size = struct.unpack_from("<HHI", self.start.content, at)
            tag = group << 16 | element
            at += 8
            if tag == SEQUENCE_END and length == UNDEFINED_LENGTH:
                break
            if tag != ITEM:
                raise ValueError("not an item")
            if size == UNDEFINED_LENGTH:
                item, at = self.elements(at, self.start.size, needed, (ITEM_END,))
                if LENGTH.unpack_from(self.start.content, at + 4)[0]:
                    raise ValueError("a delimiter has a length")
                at += 8
            else:
                item, at = self.elements(at, at + size, needed)
            found.append(item)
        if at > end:
            raise ValueError("an item is too long")
        return found, at


def scan(start: Start) -> tuple[Tags, Tags]:
    """Returns the meta information and the data set, and leaves the file at the element of the pixels."""
    start.seek(128)
    if start.read(4) != b"DICM":
        raise ValueError("no preamble")
    scanner = Scanner(start)
    try:
        meta, at = scanner.elements(132, start.size, NEEDED, AFTER_META)
        syntax = meta.get("TransferSyntaxUID", "")
        scanner.is_implicit = syntax == IMPLICIT
        is_standard = re.fullmatch(r"1\.2\.840\.10008\.1\.2(\.[145](\.\d{1,3})?)?", syntax)
        has_vr = start.content[at + 4 : at + 6].isalpha()
        if not is_standard or syntax == DEFLATED or has_vr == scanner.is_implicit:
            raise ValueError("another encoding")
        data, at = scanner.elements(at, start.size, NEEDED, PIXELS)
    except struct.error:
        raise ValueError("cut off") from None

    if data.get("ModalityLUTSequence") or data.get("PhotometricInterpretation") == "PALETTE COLOR":
        raise ValueError("pydicom applies tables")
    if "MOSAIC" in data.get("ImageType", "") and data.get("CSACreator") != "SIEMENS CSA HEADER":
        raise ValueError("the private block is elsewhere")
    start.seek(at)
    return meta, data


def numbers(value: Any) -> tuple[float, ...]:
    """Returns the numbers of an element, which may be missing or empty."""
    if value is None or isinstance(value, str) and not value.strip():
        return ()
    found = tuple(map(float, [value] if isinstance(value, (str, int, float)) else value))
    if not all(map(math.isfinite, found)):
        raise ValueError("not finite")
    return found


def hint(value: Any) -> float:
    """Returns the first number of an element that only orders or names, or 0."""
    try:
        return (*numbers(value), 0.0)[0]
    except (TypeError, ValueError):
        return 0.0


def words(value: Any) -> list[str]:
    return [value] if isinstance(value, str) else [str(word) for word in value or ()]


def first_item(data: Any, sequence: str) -> Any:
    return (data.get(sequence) or [{}])[0]
