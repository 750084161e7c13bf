"""The reader dicom: series, single images and slides, through pydicom 2 or 3 and its decoders.

Ranks read each header once, with halorun_header. group_files puts all that load needs into the
description of an image. So a rank reads only the pixels of its slices. Each of these steps imports
its own modules, since the head needs few of them.

Any text in a file may name the patient: a description, a UID, or a value that pydicom quotes in an
error or a warning. Only numbers, paths and the reader's own words may reach a header, a name or a message.
The exception is description_of, which is called only for {description} in the name of an output.
"""

from __future__ import annotations

import functools
import importlib.util
import warnings
from typing import Any

from halorun_dicom_common import DicomError, Plan, reading

if not importlib.util.find_spec("pydicom"):
    raise ModuleNotFoundError("No module named 'pydicom'", name="pydicom")

warnings.simplefilter("ignore")


def halorun_header(path: str) -> dict[str, Any]:
    """Returns what group_files needs of a file, for JSON. Raises OSError if the file cannot be read."""
    from halorun_dicom_header import header_of

    return header_of(path)


def own_header(path: str) -> dict[str, Any]:
    try:
        with reading(path):
            return halorun_header(path)
    except DicomError as error:
        return {"unread": str(error)}


def group_files(paths: list[str], headers: list[Any] | None = None) -> list[Plan]:
    from halorun_dicom_series import plans_of

    given = zip(paths, headers or [None] * len(paths))
    return plans_of({path: own_header(path) if header is None else header for path, header in given})


def description_of(path: str) -> str:
    from halorun_dicom_file import File
    from halorun_dicom_tags import words

    with reading(path):
        return " ".join(words(File(path).all_tags.get("SeriesDescription")))


def open_image(plan: Plan) -> Any:
    from halorun_dicom_slide import open_slide
    from halorun_dicom_volume import Volume

    if "error" in plan:
        raise DicomError(plan["error"])
    image: Any = open_slide(plan["files"]) if "slide" in plan else Volume(plan)
    if plan["name"].startswith("series-"):
        image.series_name = plan["name"]
    image.halorun_description = functools.partial(description_of, plan["files"][0])
    return image


def load(name: str, image: Plan | None = None) -> Any:
    images = [image] if image else group_files([name])
    if not images:
        raise DicomError("the file is no DICOM image; if it is a DICOMDIR or a report, name its folder")
    return [functools.partial(open_image, plan) for plan in images]
