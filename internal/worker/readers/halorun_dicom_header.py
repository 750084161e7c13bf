"""Reduces the tags of one DICOM file to what group_files needs."""

from __future__ import annotations

import contextlib
import json
import math
import os
import re
import struct
from dataclasses import replace
from typing import Any

import halorun_files
import numpy
from halorun_dicom_common import (
    DicomError,
    Slice,
    checksum,
    fault_of,
    normal_of,
    pack,
    series_key,
)
from halorun_dicom_file import File, library
from halorun_dicom_tags import Start, Tags, first_item, hint, numbers, words
from halorun_dicom_window import window_of

SLIDE_CLASS = "1.2.840.10008.5.1.4.1.1.77.1.6"
MODALITIES = {"CR", "CT", "DX", "MG", "MR", "NM", "OCT", "OPT", "OT", "PT", "RF", "RTDOSE", "RTIMAGE", "SEG", "SM", "US", "XA"}
# The words of ImageType that tell the images of a series apart.
CONTRASTS = {"LOCALIZER", "DERIVED", "ADC", "P", "PHASE", "R", "REAL", "I", "IMAGINARY", "W", "WATER", "F", "FAT", "IP", "OP", "IN_PHASE", "OUT_PHASE"}
# These tell apart slices that would otherwise lie along t.
PHILIPS_COMPONENTS = {"SW_M": "swi", "SW_P": "phase", "SW_R": "real", "SW_I": "imaginary", "PHASE MAP": "phase", "B0": "fieldmap"}
GE_COMPONENTS = {1: "phase", 2: "real", 3: "imaginary"}


def is_dicom(start: bytes) -> bool:
    lacks_preamble = re.match(rb"[\x02\x08]\0[\0-\x18]\0([A-Z]{2}|[\x02-\x40]\0\0\0)", start)
    return start[128:] == b"DICM" or bool(lacks_preamble)


def seconds(time: Any) -> float:
    """Returns the seconds since midnight of a TM, or of the end of a DT."""
    found = re.match(r"(?:\d{8})?(\d\d):?(\d\d):?(\d\d(?:\.\d+)?)", str(time or ""))
    return 3600 * int(found[1]) + 60 * int(found[2]) + float(found[3]) if found else 0.0


def optional(data: Any, name: str, tag: int = 0) -> Any:
    """Returns None for a missing or damaged element. pydicom knows a private one only by its tag."""
    with contextlib.suppress(Exception):  # pydicom raises all kinds
        return data.get(name) if isinstance(data, Tags) else data[tag or name].value
    return None


def component_of(data: Any, image_type: list[str]) -> str:
    """Returns one of COMPONENTS."""
    for word in image_type:
        if component := PHILIPS_COMPONENTS.get(word.replace("_FFE", "")):
            return component
    if data.get("Modality") != "MR" or optional(data, "GECreator", 0x00430010) not in (None, "GEMS_PARM_01"):
        return "magnitude"
    code = optional(data, "GEImageType", 0x0043102F)
    return GE_COMPONENTS.get(int(hint(code)), "magnitude")


def padding_of(file: File) -> list[int]:
    """Returns the ends of the range of padding, after a modality LUT but before a rescale or an inversion."""
    values = [optional(file.data, name) for name in ("PixelPaddingValue", "PixelPaddingRangeLimit")]
    if not isinstance(values[0], int) or file.element != "PixelData":
        return []
    low, high = file.stored_range()
    ends = numpy.array([value for value in values if isinstance(value, int)]).astype("i2" if low < 0 else "u2").astype(int)
    if ends.max() < low or ends.min() > high:
        return []
    return list(map(int, file.through_modality_lut(ends.clip(low, high))))


def facts_of(file: File) -> dict[str, Any]:
    """Returns what holds for all slices of a file."""
    data = file.data
    facts: dict[str, Any] = {"bits": int(hint(data.get("BitsStored") or data.get("BitsAllocated")))}
    if padding := padding_of(file):
        facts["padding"] = padding
    if data.get("ModalityLUTSequence"):
        facts["table"] = True
    if file.swaps_bytes() or file.swaps_palette():
        facts["swapped"] = True
    if data.get("Modality") == "SEG":
        measures = first_item(first_item(data, "SharedFunctionalGroupsSequence"), "PixelMeasuresSequence")
        facts["step"] = abs(hint(measures.get("SpacingBetweenSlices") or data.get("SpacingBetweenSlices")))
    if data.get("Modality") == "PT":
        time, index = optional(data, "FrameReferenceTime"), optional(data, "ImageIndex")
        if time is not None and "GATED" not in words(optional(data, "SeriesType")):
            facts["time"] = hint(time) / 1000
        if index is not None:
            facts["index"] = hint(index)
    return facts


def slice_of(file: File, index: int) -> Slice:
    data = file.data
    groups = []
    if "SharedFunctionalGroupsSequence" in data or "PerFrameFunctionalGroupsSequence" in data:
        own = data.get("PerFrameFunctionalGroupsSequence")
        groups = [own[index] if own else {}, first_item(data, "SharedFunctionalGroupsSequence")]

    def get(name: str, sequence: str) -> Any:
        for item in (*(first_item(group, sequence + "Sequence") for group in groups), data):
            if (value := item.get(name)) is not None:
                return value
        return None

    detector = first_item(data, "DetectorInformationSequence") if data.get("SliceVector") else {}  # of nuclear medicine
    position = numbers(get("ImagePositionPatient", "PlanePosition") or detector.get("ImagePositionPatient"))
    orientation = numbers(get("ImageOrientationPatient", "PlaneOrientation") or detector.get("ImageOrientationPatient"))
    spacing = numbers(get("PixelSpacing", "PixelMeasures") or data.get("ImagerPixelSpacing"))[::-1]
    if len(spacing) != 2 or min(spacing) <= 0:
        spacing = ()
    is_placed = len(position) == 3 and len(orientation) == 6 and bool(spacing) and normal_of(orientation) is not None

    is_colour = data.get("SamplesPerPixel", 1) > 1 or data.get("PhotometricInterpretation") == "PALETTE COLOR"
    slope = (*numbers(get("RescaleSlope", "PixelValueTransformation") or data.get("DoseGridScaling")), 1.0)[0]
    intercept = (*numbers(get("RescaleIntercept", "PixelValueTransformation")), 0.0)[0]
    is_rescaled = not is_colour and not data.get("ModalityLUTSequence")

    image_type = words(get("FrameType", "MRImageFrameType") or get("FrameType", "CTImageFrameType") or data.get("ImageType"))
    kind = {
        "echo": (hint(get("EffectiveEchoTime", "MREcho") or data.get("EchoTime")), hint(data.get("EchoNumbers"))),
        "image type": tuple(sorted(CONTRASTS.intersection(image_type + words(get("ComplexImageComponent", "MRImageFrameType"))))),
        "size": (int(data.Rows), int(data.Columns), 3 if is_colour else 1),
        "mosaic": 1,  # tiles along each side
        "pixel size": tuple(float(f"{size:.4g}") for size in spacing),
        "stack": str(get("StackID", "FrameContent")),
        "segment": hint(get("ReferencedSegmentNumber", "SegmentIdentification")),
    }

    trigger = hint(get("NominalCardiacTriggerDelayTime", "CardiacSynchronization") or data.get("TriggerTime"))
    acquired = seconds(get("FrameAcquisitionDateTime", "FrameContent") or data.get("AcquisitionTime"))
    phase = hint(get("TemporalPositionIndex", "FrameContent") or data.get("TemporalPositionIdentifier"))
    when = (hint(data.get("AcquisitionDate")), acquired if not groups else 0)
    indexes = numbers(get("DimensionIndexValues", "FrameContent"))
    order = (phase, hint(data.get("AcquisitionNumber")), trigger, when, hint(data.get("InstanceNumber")), indexes, acquired)

    notices = []
    if data.get("PhotometricInterpretation") == "MONOCHROME1":
        notices.append("inverted")
    if data.get("BurnedInAnnotation") == "YES":
        notices.append("text")
    return Slice(
        path=file.path, index=index, kind=kind, position=numpy.array(position) if is_placed else None, orientation=orientation, spacing=spacing,
        thickness=abs(hint(get("SpacingBetweenSlices", "PixelMeasures")) or hint(get("SliceThickness", "PixelMeasures"))),
        rescale=(slope or 1.0, intercept) if is_rescaled else (1.0, 0.0), limits=(0, 0), order=order, clocks=(trigger / 1000, acquired), notices=notices,
        repetition=hint(get("RepetitionTime", "MRTimingAndRelatedParameters")) / 1000,
        window=None if is_colour else window_of(data, index), component=component_of(data, image_type),
    )  # fmt: skip


def csa_numbers(data: Any, name: bytes, count: int) -> list[float]:
    """Returns a field of the image header of Siemens. https://nipy.org/nibabel/dicom/siemens_csa.html"""
    header = data["CSAHeader"] if isinstance(data, Tags) else data.private_block(0x29, "SIEMENS CSA HEADER")[0x10].value
    at, found = header.index(name + b"\0") + 84, []
    for _ in range(count):
        length = struct.unpack_from("<4i", header, at)[1]
        found.append(float(header[at + 16 :][:length].split(b"\0")[0]))
        at += 16 + (length + 3) // 4 * 4
    return found


def tiles_of(data: Any, whole: Slice) -> list[Slice]:
    """Returns the slices of a Siemens mosaic. https://nipy.org/nibabel/dicom/dicom_mosaic.html"""
    try:
        count, normal = int(csa_numbers(data, b"NumberOfImagesInMosaic", 1)[0]), numpy.array(csa_numbers(data, b"SliceNormalVector", 3))
    except (KeyError, ValueError):
        raise DicomError("is a mosaic without the private tags that place its slices; export it with those of Siemens") from None
    side = math.isqrt(count - 1) + 1
    rows, columns = data.Rows // side, data.Columns // side
    if data.Rows % side or data.Columns % side or count > 4096:
        raise ValueError("the tiles do not fit")
    margins = numpy.array([data.Columns - columns, data.Rows - rows]) / 2 * whole.spacing
    first = whole.position + margins @ numpy.reshape(whole.orientation, (2, 3))
    kind = {**whole.kind, "size": (rows, columns, 1), "mosaic": side}
    return [replace(whole, index=n, kind=kind, position=first + n * whole.thickness * normal) for n in range(count)]


def slices_of(file: File) -> list[Slice]:
    data = file.data
    if data.get("SamplesPerPixel", 1) not in (1, 3) or str(data.get("PhotometricInterpretation")).startswith("YBR_PARTIAL"):
        raise DicomError("has colours that pydicom cannot convert; export it as RGB")
    first, limits = slice_of(file, 0), file.sample_range()
    if data.get("PerFrameFunctionalGroupsSequence"):
        slices = [first, *(slice_of(file, index) for index in range(1, file.count))]
    elif "MOSAIC" in words(data.get("ImageType")) and first.position is not None:
        slices = tiles_of(data, first)
    else:
        slices = frames_like(first, data, file.count)
    facts = facts_of(file)
    for one in slices:
        one.limits, one.facts = limits, facts
    return slices


def frames_like(first: Slice, data: Any, count: int) -> list[Slice]:
    """Returns the frames of a file that describes only the first."""
    if count == 1:
        return [first]
    steps = numbers(data.get("FrameTimeVector")) or (0, *numbers(data.get("FrameTime")) * (count - 1))
    times = numpy.cumsum(steps) / 1000 if len(steps) == count else numpy.zeros(count)
    depths = numbers(data.get("GridFrameOffsetVector"))
    if not depths and not times.any():
        indexes = numbers(data.get("SliceVector")) or range(count)
        depths = tuple(n * hint(data.get("SpacingBetweenSlices")) for n in indexes)
    frames = [replace(first, index=n, clocks=(float(times[n]), 0)) for n in range(count)]
    for n, frame in enumerate(frames if first.position is not None and depths else ()):
        frame.position = first.position + (depths[n] - depths[0]) * normal_of(first.orientation)
    return frames


def hide_stacks(slices: list[Slice]) -> None:
    """Hashes each StackID that is not a small number, since it is free text."""
    stacks = {one.kind["stack"] for one in slices}
    texts = sorted(stack for stack in stacks if not re.fullmatch(r"None|\d{0,4}", stack))
    for one in slices:
        if (stack := one.kind["stack"]) in texts:
            one.kind = {**one.kind, "stack": checksum(stack)}
            one.stack_order = 1 + texts.index(stack)


def describe(path: str, start: Start, header: dict[str, Any]) -> None:
    """Fills a header step by step, so that a damaged file keeps its series."""
    if not is_dicom(start.read(132)):
        if path.lower().endswith(".dcm") and start.size < 132:
            raise DicomError("is cut off; get a new copy")
        header["foreign"] = True
        return
    file = File(path).parse(start)
    data = file.data
    if not file.element and file.sop_class and not library().is_image_class(file.sop_class):
        return

    modality = str(data.get("Modality"))
    name = f"series-{int(hint(data.get('SeriesNumber'))):03d}" + (f"-{modality}" if modality in MODALITIES else "")
    identity = [data.get(tag) for tag in ("StudyInstanceUID", "SeriesInstanceUID")]
    key = f"{identity} {name}" if identity[1] else f"{identity} {name} {os.path.dirname(path)}"
    header["series"] = [series_key(key), name]

    if not file.element:
        raise DicomError("is cut off or damaged: it has no pixels; get a new copy")
    file.check_length()
    if file.sop_class != SLIDE_CLASS:
        slices = slices_of(file)
        hide_stacks(slices)
        columns = pack(slices)
        json.dumps(columns, allow_nan=False)  # refuses positions and times that have overflowed
        header.update(slices=columns, layout=file.layout())
    elif "VOLUME" in words(data.get("ImageType")):  # the label and the overview may show the patient's name
        header["slide"] = True


def header_of(path: str) -> dict[str, Any]:
    header: dict[str, Any] = {}
    with halorun_files.open_file(path) as file:
        start = Start(file, halorun_files.size(path))
        try:
            describe(path, start, header)
        except Exception as error:  # noqa: BLE001 (pydicom raises all kinds)
            header["fault"] = fault_of(error)
    return header
