"""Sorts the slices of DICOM files into images, and places them. It runs on the head, so it must be cheap."""

from __future__ import annotations

import math
import os
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable
from dataclasses import dataclass, field, replace
from typing import Any, TypeVar

import numpy
from halorun_dicom_common import (
    COMPONENTS,
    NOTICES,
    DicomError,
    Plan,
    Slice,
    are_copies,
    base_name,
    normal_of,
    series_key,
    unpack,
)

T = TypeVar("T")

DAY = 86400  # seconds
MOST_SHEAR = 5e-5  # half of what SimpleITK accepts
MOST_SLICES = 1 << 16  # of a segmentation, with those that it omits
LPS_TO_RAS = numpy.diag([-1.0, -1, 1, 1])


@dataclass
class Series:
    name: str
    slices: list[Slice] = field(default_factory=list)
    slide: list[str] = field(default_factory=list)
    damaged: dict[str, str] = field(default_factory=dict)  # the reason, by path


def grouped(items: Iterable[T], key: Callable[[T], Hashable]) -> list[list[T]]:
    groups = defaultdict(list)
    for item in items:
        groups[key(item)].append(item)
    return list(groups.values())


def add_file(found: dict[str, Series], path: str, header: dict[str, Any]) -> bool:
    """Adds a file to its series if it is an image. Reports whether it could be read as DICOM."""
    error = f"{base_name(path)} {header['fault']}" if "fault" in header else header.get("unread")
    if not error and "series" not in header:
        return "foreign" not in header
    key, name = header.get("series") or (series_key(path), "")
    if key not in found:
        found[key] = Series(name)

    if error:
        found[key].damaged[path] = error
    elif "slices" in header:
        found[key].slices += unpack(path, header["slices"])
    elif "slide" in header:
        found[key].slide.append(path)
    return not error


def order_of(part: list[Slice]) -> tuple[Any, ...]:
    first = part[0]
    kind = {**first.kind, "stack": (first.stack_order, first.kind["stack"])}
    return kind["echo"], min(one.order for one in part), tuple(kind.values())


def parts_of(slices: list[Slice]) -> list[list[Slice]]:
    """Splits slices by their kind and orientation."""
    known: dict[tuple[float, ...], tuple[float, ...]] = {}
    recent: list[tuple[float, ...]] = []
    for own in sorted({one.orientation for one in slices}):
        known[own] = next((other for other in recent[-64:] if math.dist(own, other) < 1e-3), own)
        if known[own] is own:
            recent.append(own)
    for one in slices:
        one.kind["orientation"] = known[one.orientation]
    parts = grouped(slices, lambda one: tuple(one.kind.values()))
    return sorted(parts, key=order_of)


def name_of(one: Slice) -> str:
    return base_name(one.path) + (f" (frame {one.index + 1})" if one.index else "")


def along_time(slices: list[Slice], notices: list[str]) -> list[Slice]:
    """Sorts the slices at one position, and leaves out those from copies of a file."""
    of_pet = [name for name in ("time", "index") if all(name in one.facts for one in slices)]

    def when(one: Slice) -> tuple[Any, ...]:
        return [one.facts[name] for name in of_pet], one.order, one.index

    kept: list[Slice] = []
    for one in sorted(slices, key=lambda one: (when(one), one.path)):
        if not kept or when(one) != when(kept[-1]):
            kept.append(one)
        elif are_copies(one.path, kept[-1].path):
            notices.append("files that are copies of others were left out")
        else:
            raise DicomError(f"{name_of(kept[-1])} and {name_of(one)} are doubles, with the same position and time; remove one")
    return kept


def arrange(slices: list[Slice], notices: list[str]) -> list[list[Slice]]:
    """Returns the slices by z and t."""
    if slices[0].position is None:
        return [slices]
    normal, tolerance = normal_of(slices[0].kind["orientation"]), min(slices[0].spacing) / 50
    places: list[list[Slice]] = []
    for one in sorted(slices, key=lambda one: one.position @ normal):
        if not places or (one.position - places[-1][0].position) @ normal > tolerance:
            places.append([])
        places[-1].append(one)
    places = [along_time(place, notices) for place in places]

    usual = Counter(map(len, places)).most_common(1)[0][0]
    odd = next((place for place in places if len(place) != usual), None)
    if odd and usual == 1:
        raise DicomError(f"{name_of(odd[0])} and {name_of(odd[1])} are doubles, with the same position; remove one")
    if odd:
        raise DicomError(f"the position of {name_of(odd[0])} has {len(odd)} of {usual} slices; add the missing files, or remove the doubles")
    return places


def with_empty_slices(places: list[list[Slice]]) -> list[list[Slice]]:
    """Adds the slices that a segmentation omits, if all of its own lie on one grid. Their rescale makes them 0."""
    first = places[0][0]
    if "step" not in first.facts or len(places) < 2:
        return places
    normal = normal_of(first.kind["orientation"])
    gaps = numpy.diff([place[0].position @ normal for place in places])
    for step in [first.facts["step"]] if first.facts["step"] else [first.thickness or gaps.min(), gaps.min()]:
        counts = (gaps / step).round()
        if counts.min() >= 1 and abs(gaps / step - counts).max() <= 0.1 and counts.sum() <= MOST_SLICES:
            break
    else:
        return places

    filled = places[:1]
    for count, place in zip(counts, places[1:]):
        before, way = filled[-1], place[0].position - filled[-1][0].position
        for n in range(1, int(count)):
            filled.append([replace(one, position=one.position + way * n / count, rescale=(0.0, 0.0)) for one in before])
        filled.append(place)
    return filled


def rounding_of(positions: Any, normal: Any) -> float:
    """Returns by how many millimetres rounding may have moved one oblique slice against another."""
    if numpy.count_nonzero(abs(normal) > 1e-6) == 1:
        return 0.0
    return next((math.sqrt(3) / 10**digits for digits in (1, 2) if abs(positions - positions.round(digits)).max() < 1e-4), 0.0)


def place_of(places: list[list[Slice]], notices: list[str], corrections: list[str]) -> Plan:
    """Returns the attributes pixel_size and affine. Uneven slices get their mean step, so that left and right stay true."""
    first = places[0][0]
    if first.position is None:
        return {"pixel_size": list(first.spacing)}
    orientation = first.kind["orientation"]
    normal, count = normal_of(orientation), len(places)
    positions = numpy.array([[one.position for one in place] for place in places])
    step = (positions[-1, 0] - positions[0, 0]) / (count - 1) if count > 1 else normal * (first.thickness or 1)
    distance = float(step @ normal)
    even = positions[0, 0] + numpy.arange(count)[:, None, None] * step
    error = numpy.linalg.norm(positions - even, axis=2).max()
    rounding = rounding_of(positions, normal)
    noise = min(rounding, distance / 4)
    if error > max(noise, distance / 10):
        notices.append(f"{unevenness(places, positions[:, 0] @ normal)}; they were stacked with their mean step, and lie up to {error:.3g} mm off")
    elif error > max(noise, distance / 100):
        notices.append(f"the steps between slices are uneven: slices lie up to {error:.2g} mm off their places in the result")

    shift = float(numpy.linalg.norm(step - distance * normal))
    if shift * (count - 1) > max(rounding, min(first.spacing) / 10):
        tilt = math.degrees(math.atan2(shift, distance))
        notices.append(f"gantry tilt of {tilt:.3g}°: only the affine of a NIfTI has the shear, unless the scan is resliced, as to RAS,1mm")
    elif shift > MOST_SHEAR * distance:
        step = distance * normal
        corrections.append("shear of rounded DICOM positions")

    directions = numpy.array(orientation, float).reshape(2, 3)
    if MOST_SHEAR < abs(directions[0] @ directions[1]) < 2e-3:  # as from three decimals
        directions[1] = numpy.cross(normal, directions[0])
        corrections.append("shear of rounded DICOM directions")
    affine = numpy.eye(4)
    affine[:3] = numpy.column_stack([*(directions * numpy.reshape(first.spacing, (2, 1))), step, first.position])
    depth = [float(f"{distance:.9g}")] if count > 1 or first.thickness else []
    return {"pixel_size": [*first.spacing, *depth], "affine": (LPS_TO_RAS @ affine + 0.0).tolist()}


def unevenness(places: list[list[Slice]], depths: Any) -> str:
    steps = numpy.diff(depths)
    if len(steps) < 2 or steps.max() < 1.001 * steps.min():
        return "the slices are shifted against each other"
    usual = numpy.sort(steps)[(len(steps) - 1) // 2]
    at = int(numpy.argmax(abs(steps - usual)))
    what = "a gap" if steps[at] > 1.5 * usual else "a step"
    between = f"between {name_of(places[at][0])} and {name_of(places[at + 1][0])}"
    return f"the slices have uneven steps, with {what} of {steps[at]:.4g} mm instead of {usual:.4g} {between}"


def type_of(slices: list[Slice]) -> str:
    """Returns the smallest type that holds all that the rescales can give."""
    kinds = {(one.rescale, one.limits) for one in slices}
    ends = [slope * limit + intercept for (slope, intercept), limits in kinds for limit in limits]
    if all(number.is_integer() for rescale, _ in kinds for number in rescale):
        for name in ("u1", "u2", "i2", "i4", "u4"):
            if numpy.iinfo(name).min <= min(ends) and max(ends) <= numpy.iinfo(name).max:
                return name
    return "f8" if math.isinf(max(ends)) else "f4"


def times_of(slices: list[Slice]) -> list[float] | None:
    repeated = numpy.arange(len(slices)) * slices[0].repetition  # more exact than the clock, as in fMRI
    for clock in numpy.transpose([one.clocks for one in slices]):
        clock[1:] += DAY * numpy.cumsum(numpy.diff(clock) < -DAY / 2)  # after midnight
        if len(clock) > 1 and (numpy.diff(clock) > 0).all():
            is_repeated = numpy.allclose(numpy.diff(clock), slices[0].repetition, rtol=0.02)
            return (repeated if is_repeated else clock - clock[0]).round(6).tolist()
    return repeated.round(6).tolist() if repeated.any() else None


def pet_times(slices: list[Slice]) -> list[float] | None:
    times = numpy.array([one.facts.get("time", math.nan) for one in slices])
    return (times - times[0]).round(6).tolist() if len(times) > 1 and (numpy.diff(times) > 0).all() else None


def display_of(slices: list[Slice], inverts: bool, dtype: str) -> Plan:
    """Returns the type Display of reader.go."""
    padding = []
    for one in slices if slices[0].kind["size"][2] == 1 else ():
        slope, intercept = one.rescale
        for value in one.facts.get("padding", ()):
            padding.append(sum(one.limits) - value if inverts and "inverted" in one.notices else value * slope + intercept)
    ends = numpy.array([min(padding), max(padding)] if padding else []).astype(dtype)
    return {
        "bits": max(one.facts["bits"] for one in slices),
        "window": next((one.window for one in slices if one.window), None),
        "lacking": any(one.window is None for one in slices),
        "varies": any(one.window != slices[0].window for one in slices),
        "padding": [str(end) for end in numpy.unique(ends)],
    }


def plan_of(name: str, slices: list[Slice], notices: list[str]) -> Plan:
    files = sorted({one.path for one in slices})
    corrections = ["big-endian DICOM"] if any("swapped" in one.facts for one in slices) else []

    # MONOCHROME1 concerns only the display (PS3.3, C.7.6.3.1.2), so real values must stay.
    inverts = not any("inverted" in one.notices and (one.rescale != (1, 0) or "table" in one.facts) for one in slices)
    texts = NOTICES
    if not inverts:
        texts = {**NOTICES, "inverted": NOTICES["rescaled"]}
        corrections.append("MONOCHROME1 with a rescale")
    notices = [*notices, *(texts[notice] for one in slices for notice in one.notices)]
    try:
        places = arrange(slices, notices)
    except DicomError as error:
        return {"name": name, "files": files, "error": str(error)}
    stored, places = len(places), with_empty_slices(places)
    if len(places) > stored:
        corrections.append("empty slices of a segmentation")
    times = len(places[0])
    if times > 1 and (len(files) > 1 or len(places) > 1):
        notices.append(f"each position has {times} slices, which lie along t")
    elif times > 1 and not times_of(places[0]):
        notices.append("the frames have neither positions nor times, and lie along t")
    if numpy.diff([one.order[0] for one in places[0]]).max(initial=0) > 1:
        notices.append("the temporal positions have a gap; later times take the place of the missing ones")

    seconds = times_of(places[0]) or pet_times(places[0])
    is_reordered = any(place[t - 1].order > place[t].order for place in places for t in range(1, times))
    if is_reordered or seconds != times_of(places[0]):
        corrections.append("frames of PET")

    ordered, dtype = [one for volume in zip(*places) for one in volume], type_of(slices)
    display = display_of(ordered, inverts, dtype)
    attributes = place_of(places, notices, corrections)
    attributes.update(times=seconds, notices=list(dict.fromkeys(notices)), halorun_corrections=corrections, halorun_display=display)
    number = {path: n for n, path in enumerate(files)}
    planes = [[number[one.path], one.index, *one.rescale] for one in ordered]
    kind = slices[0].kind
    shape = [times, len(places), *kind["size"]]
    return {
        "name": name, "files": files, "shape": shape, "dtype": dtype, "mosaic": kind["mosaic"], "planes": planes, "attributes": attributes,
        "inverts": inverts, "windows": [one.window for one in ordered] if display["varies"] else None,
    }  # fmt: skip


def plan_with_components(name: str, slices: list[Slice], notices: list[str]) -> Plan:
    """Returns the plan of the first component, such as the magnitude. Its key "others" has those of the rest."""
    parts = sorted(grouped(slices, lambda one: one.component), key=lambda part: COMPONENTS.index(part[0].component))
    if len(parts) == 1 or len({tuple(one.position.round(1)) for one in slices}) == len(slices):
        return plan_of(name, slices, notices)
    notices = [*notices, f"a series was split into its components: {', '.join(part[0].component for part in parts)}"]
    plans = [plan_of(part[0].component, part, notices) for part in parts]
    for plan in plans:
        if "error" not in plan:
            plan["attributes"]["halorun_corrections"].append("magnitude and phase")
    return {**plans[0], "name": name, "others": plans[1:]}


def with_others(image: Plan) -> list[Plan]:
    return [image, *image.get("others", ())]


def file_name(path: str) -> str:
    """Adds an extension to a name such as a UID, whose last number would count as one."""
    return re.sub(r"\.\d+$", r"\g<0>.dcm", base_name(path))


def images_of(series: Series) -> list[Plan]:
    images: list[Plan] = [{"name": series.name, "files": series.slide, "slide": True}] if series.slide else []
    parts = parts_of([one for one in series.slices if one.position is not None])
    differences = [what for what in parts[0][0].kind if len({part[0].kind[what] for part in parts}) > 1] if parts else []
    notices = [f"a series was split, since its slices differ in {' and '.join(differences)}"] if differences else []
    for n, part in enumerate(parts, 1):
        images.append(plan_with_components(f"{series.name}-{n}" if differences else series.name, part, notices))

    for image in images if series.damaged else ():  # any of them may lack a slice
        for plan in with_others(image):
            plan.update(files=[*plan["files"], *series.damaged], error=next(iter(series.damaged.values())))
    if not images:
        images = [{"name": base_name(path), "files": [path], "error": error} for path, error in series.damaged.items()]

    loose = grouped((one for one in series.slices if one.position is None), lambda one: one.path)
    notices = ["files without a position or a pixel size are not stacked; each is an image of its own"] if len(loose) + len(parts) > 1 else []
    return images + [plan_of(file_name(slices[0].path), slices, notices) for slices in loose]


def note_lost_slices(images: list[Plan], unreadable: set[str]) -> None:
    """Names a file without a series that is called like the slices of one. At either end it leaves no gap."""

    def pattern(path: str) -> tuple[str, str]:
        return os.path.dirname(path), re.sub(r"\d+", "", base_name(path))

    volumes = [image for image in images if "planes" in image and len(image["files"]) > 1]
    strays = {pattern(path): path for path in sorted(unreadable.difference(*(image["files"] for image in volumes)))}
    for image in volumes:
        if stray := strays.get(pattern(image["files"][0])):
            image["attributes"]["notices"].append(f"{image['name']} may lack a slice: {base_name(stray)} cannot be read; get a new copy")


def add_layouts(plan: Plan, headers: dict[str, Any]) -> None:
    """Says where the pixels of each file lie. Most files of an image share their encoding."""
    encodings: list[Any] = []
    layouts = []
    for path in plan["files"]:
        layout = headers[path].get("layout")
        if layout and layout[0] not in encodings:
            encodings.append(layout[0])
        layouts.append(layout and [encodings.index(layout[0]), *layout[1:]])
    plan.update(encodings=encodings, layouts=layouts)


def plans_of(headers: dict[str, Any]) -> list[Plan]:
    found: dict[str, Series] = {}
    unreadable = {path for path, header in headers.items() if not add_file(found, path, header)}
    images = [(key, image) for key, series in found.items() for image in images_of(series)]

    def place(image: Plan) -> tuple[str, str]:
        folders = {path.rpartition("/")[0] for plan in with_others(image) for path in plan["files"]}
        common = os.path.commonprefix([folder.split("/") for folder in folders])
        return "/".join(common), image["name"]

    # A checksum tells series apart without showing their UIDs. A count would depend on the other files.
    for same in grouped(images, lambda pair: place(pair[1])):
        for key, image in same if len(same) > 1 else ():
            image["name"] += "-" + (key[:8] if "planes" in image else key[16:24])
    plans = sorted((image for _, image in images), key=place)

    # Further components come last, so that they change the number of no other series.
    plans += [{**other, "name": f"{plan['name']}-{other['name']}"} for plan in plans for other in plan.pop("others", ())]
    note_lost_slices(plans, unreadable)
    for plan in plans:
        if "planes" in plan:
            add_layouts(plan, headers)
    return plans
