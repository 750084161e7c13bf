"""Writes the inputs of a page in docs/jobs into the working folder, small but in their real layouts."""

import os
import sys

import nibabel
import numpy as np
import tifffile
from osgeo import gdal

gdal.UseExceptions()
random = np.random.default_rng(1)


def balls(shape: tuple[int, ...], step: int, radius: int) -> np.ndarray:
    """Returns a mask with a ball in each cube of the side step."""
    return sum((axis % step - step // 2) ** 2 for axis in np.indices(shape, sparse=True)) <= radius**2


def noise(shape: tuple[int, ...], low: int, high: int) -> np.ndarray:
    return random.integers(low, high, shape, dtype="u2")


def multiplex(height: int = 160, width: int = 320) -> None:
    """A cell lies in each square of 32 pixels. CD3 is around the nuclei."""
    nuclei, cells = balls((height, width), 32, 6), balls((height, width), 32, 9)
    channels = noise((3, height, width), 100, 200)
    channels[0][nuclei] += 3000
    channels[1][cells & ~nuclei] += 800
    names = {"Name": ["DAPI", "CD3", "PanCK"]}
    description = {"axes": "CYX", "Channel": names, "PhysicalSizeX": 0.5, "PhysicalSizeY": 0.5}
    tifffile.imwrite("panel.ome.tif", channels, photometric="minisblack", tile=(128, 128), metadata=description)


def slices(shape: tuple[int, int, int] = (16, 64, 96)) -> None:
    """A ball lies in each cube of 16 voxels. The names have no leading zeros."""
    os.mkdir("slices")
    for z, plane in enumerate(balls(shape, 16, 5)):
        tifffile.imwrite(f"slices/z{z}.tif", noise(plane.shape, 100, 900) + plane * np.uint16(2000))


def jpeg2000(name: str, samples: np.ndarray, metres: int) -> None:
    """Like those of ESA, the file has a place, but no nodata value, scale or offset."""
    os.makedirs(os.path.dirname(name), exist_ok=True)
    kind = gdal.GDT_Byte if samples.dtype == "u1" else gdal.GDT_UInt16
    image = gdal.GetDriverByName("MEM").Create("", samples.shape[1], samples.shape[0], 1, kind)
    image.SetGeoTransform([399960, metres, 0, 5000040, 0, -metres])
    image.SetProjection("EPSG:32632")
    image.WriteRaster(0, 0, samples.shape[1], samples.shape[0], samples.tobytes())
    gdal.GetDriverByName("JP2OpenJPEG").CreateCopy(name, image, options=["REVERSIBLE=YES", "QUALITY=100"])


def sentinel() -> None:
    """At the top left, two of five dates have a cloud or no data. The median of the others is 0.08, 0.06 and 0.04."""
    for day, (scene_class, change) in enumerate([(4, -100), (9, 7000), (4, 0), (0, None), (5, 300)], 11):
        time = f"202406{day}T101031"
        product = f"S2A_MSIL2A_{time}_N0510_R022_T32TMQ_202406{day}T170000.SAFE"
        folder = f"{product}/GRANULE/L2A_T32TMQ_A0468{day}_{time}/IMG_DATA"
        classes = np.full((32, 32), 4, "u1")
        classes[:16, :16] = scene_class
        jpeg2000(f"{folder}/R20m/T32TMQ_{time}_SCL_20m.jp2", classes, 20)
        for band, value in {"B04": 1800, "B03": 1600, "B02": 1400}.items():
            samples = noise((64, 64), value, value + 500)
            samples[:32, :32] = 0 if change is None else value + change
            jpeg2000(f"{folder}/R10m/T32TMQ_{time}_{band}_10m.jp2", samples, 10)


def scan(shape: tuple[int, int, int] = (16, 16, 32)) -> None:
    """A CT with thick slices, whose header has the offset to Hounsfield units, and its labels."""
    affine, organs = np.diag([0.7, 0.7, 2.5, 1]), balls(shape, 16, 5).astype("u1")
    ct = nibabel.Nifti1Image(noise(shape, 900, 1100) + organs * np.uint16(300), affine)
    ct.header.set_slope_inter(1, -1024)
    organs[:, :, 16:] *= 2
    nibabel.save(ct, "ct.nii.gz")
    nibabel.save(nibabel.Nifti1Image(organs, affine), "organs.nii.gz")


def masks() -> None:
    """The liver has 480 voxels. The model finds 360 of them, 120 beside them, and a speck of 15."""
    liver, tumour, model = np.zeros((3, 20, 16, 12), "u1")
    liver[4:14, 3:11, 4:10] = 1
    tumour[12:16, 5:8, 6:8] = 1
    model[4:14, 5:13, 4:10] = 255
    model[:5, :3, 0] = 255
    for name, mask in {"liver": liver, "tumour": tumour, "model": model}.items():
        nibabel.save(nibabel.Nifti1Image(mask, np.diag([0.7, 0.7, 2.5, 1])), f"{name}.nii.gz")


if __name__ == "__main__":
    page = sys.argv[1]
    if page == "microscopy":
        multiplex()
        slices()
    elif page == "radiology":
        scan()
        masks()
    elif page == "maps":
        sentinel()
