"""How a DICOM file wants its samples shown: by a window or a table (PS3.3, C.11.2)."""

from __future__ import annotations

import contextlib
from typing import Any

import numpy
from halorun_dicom_tags import first_item, numbers

TABLE = "TABLE"


def item_of(data: Any, frame: int) -> Any:
    """Returns the part of a data set that has the window or the table of a frame."""
    own = data.get("PerFrameFunctionalGroupsSequence")
    groups = own[frame] if own else {}, first_item(data, "SharedFunctionalGroupsSequence")
    items = (first_item(group, "FrameVOILUTSequence") for group in groups)
    return next((item for item in items if "WindowWidth" in item or item.get("VOILUTSequence")), data)


def window_of(data: Any, frame: int) -> dict[str, Any] | None:
    """Returns the first window, or None unless it is valid. A table wins, as in pydicom."""
    with contextlib.suppress(Exception):  # pydicom raises all kinds, and the samples need no window
        item = item_of(data, frame)
        if first_item(item, "VOILUTSequence").get("LUTDescriptor"):
            return {"function": TABLE}
        center, width = numbers(item.get("WindowCenter"))[0], numbers(item.get("WindowWidth"))[0]
        function = str(item.get("VOILUTFunction") or "LINEAR").upper()
        if function == "LINEAR" and width < 1:  # not allowed, but usual for small real values
            function = "LINEAR_EXACT"
        if width > 0 and function in ("LINEAR", "LINEAR_EXACT", "SIGMOID"):
            return {"function": function, "center": center, "width": width}
    return None


def through_window(values: Any, function: str, center: float, width: float) -> Any:
    """Returns 0 for black and 1 for white. Values beyond a linear window are not cut off."""
    if function == "SIGMOID":
        return 0.5 + numpy.tanh(2 * (values - center) / width) / 2
    if function == "LINEAR":
        center, width = center - 0.5, width - 1
    return (values - center) / width + 0.5 if width else (values > center).astype(float)


def through_table(values: Any, table: Any, byte_order: str, is_signed: bool) -> Any:
    """Returns 0 for black and 1 for white. is_signed says whether values can be negative."""
    count, first, bits = table.LUTDescriptor
    count = count % 0x10000 or 0x10000
    if is_signed and first >= 0x8000:  # an implicit VR does not state the sign
        first -= 0x10000

    entries = table.LUTData
    entries = numpy.frombuffer(entries, byte_order + "u2") if isinstance(entries, bytes) else numpy.array(entries, ndmin=1)
    entries = entries.astype("<u2")
    if bits == 8 and len(entries) < count:  # two in each word
        entries = entries.view("u1")
    if len(entries) < count:
        raise ValueError("the table is too short")

    white = 2 ** max(bits, int(entries.max()).bit_length()) - 1
    return (entries / white)[numpy.clip(values - first, 0, count - 1).astype(int)]
