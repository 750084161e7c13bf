"""Writes noise into the working folder, in a format that Halorun only reads.

Usage: draw.py czi|series|video
"""

import importlib
import sys

import numpy

PLANES = numpy.random.default_rng(1).integers(0, 256, (12, 256, 256), "u1")


def czi() -> None:
    with importlib.import_module("pylibCZIrw.czi").create_czi("a.czi") as file:
        file.write(PLANES.reshape(1024, -1, 1))


def series() -> None:
    pydicom = importlib.import_module("pydicom")
    for z, plane in enumerate(PLANES):
        d = pydicom.Dataset()
        d.SOPClassUID = pydicom.uid.CTImageStorage
        d.SOPInstanceUID = f"2.25.1.1.{z}"
        d.SeriesInstanceUID = "2.25.1.1"
        d.ImagePositionPatient = [0, 0, z]
        d.ImageOrientationPatient = [1, 0, 0, 0, 1, 0]
        d.PixelSpacing = [1, 1]

        d.Rows, d.Columns = plane.shape
        d.SamplesPerPixel = 1
        d.PhotometricInterpretation = "MONOCHROME2"
        d.BitsAllocated = d.BitsStored = 8
        d.HighBit = 7
        d.PixelRepresentation = 0
        d.PixelData = plane.tobytes()

        d.file_meta = pydicom.dataset.FileMetaDataset()
        d.file_meta.TransferSyntaxUID = pydicom.uid.ImplicitVRLittleEndian
        d.is_little_endian = d.is_implicit_VR = True
        d.save_as(f"{z}.dcm", write_like_original=False)


def video() -> None:
    av = importlib.import_module("av")
    with av.open("a.mp4", "w") as file:
        stream = file.add_stream("libx264", 25, options={"g": "2", "crf": "5", "preset": "ultrafast"})
        stream.height, stream.width = PLANES.shape[1:]
        for plane in PLANES:
            file.mux(stream.encode(av.VideoFrame.from_ndarray(plane, "gray")))
        file.mux(stream.encode())


{"czi": czi, "series": series, "video": video}[sys.argv[1]]()
