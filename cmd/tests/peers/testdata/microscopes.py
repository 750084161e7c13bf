"""Writes small files of Leica, Nikon and Zeiss, with pixels of 0.5 µm and the channels blue and green."""

import struct

import numpy
from pylibCZIrw import czi


def write_lif(name, scenes):
    """A scene has samples, a letter for each of their dimensions, and the XML of its attachments."""
    elements, blocks = "", b""
    for n, (samples, letters, attachments) in enumerate(scenes):
        samples = numpy.ascontiguousarray(samples)
        strides = dict(zip(letters, samples.strides))
        numbers = {"X": 1, "Y": 2, "Z": 3, "L": 5, "M": 10}
        dimensions = "".join(
            f'<DimensionDescription DimID="{numbers[letter]}" NumberOfElements="{count}" Origin="0" Length="{(count - 1) * 5e-7}" '
            f'Unit="m" BytesInc="{strides[letter]}" BitInc="0"/>'
            for letter, count in zip(letters, samples.shape) if letter in numbers
        )
        tables = {"Blue": 3, "Green": 2, "Red": 1} if "S" in letters else {"Blue": 0, "Green": 0}
        channels = "".join(
            f'<ChannelDescription DataType="0" ChannelTag="{tag}" Resolution="{8 * samples.itemsize}" NameOfMeasuredQuantity="" Min="0" '
            f'Max="255" Unit="" LUTName="{table}" IsLUTInverted="0" BytesInc="{c * strides["S" if tag else "C"]}" BitInc="0"/>'
            for c, (table, tag) in enumerate(tables.items())
        )
        elements += (
            f'<Element Name="s{n}"><Data><Image><ImageDescription><Channels>{channels}</Channels><Dimensions>{dimensions}</Dimensions>'
            f'</ImageDescription>{attachments}</Image></Data><Memory Size="{samples.nbytes}" MemoryBlockID="MemBlock_{n}"/></Element>'
        )
        label = f"MemBlock_{n}".encode("utf-16-le")
        blocks += struct.pack("<IIBQBI", 0x70, 14 + len(label), 42, samples.nbytes, 42, len(label) // 2) + label + samples.tobytes()
    xml = f'<LMSDataContainerHeader Version="2"><Element Name="all"><Children>{elements}</Children></Element></LMSDataContainerHeader>'
    with open(name, "wb") as file:
        file.write(struct.pack("<IIBI", 0x70, 5 + 2 * len(xml), 42, len(xml)) + xml.encode("utf-16-le") + blocks)


def tile_scan(corners, flip_x, flip_y, swap):
    """Returns the attachment that puts pixel 0, 0 at x = 100 µm and y = 200 µm."""
    tiles = ""
    for top, left in corners:
        place = (-1) ** flip_x * (100 + left / 2) / 1e6, (-1) ** flip_y * (200 + top / 2) / 1e6
        tiles += f'<Tile PosX="{place[swap]}" PosY="{place[1 - swap]}"/>'
    return f'<Attachment Name="TileScanInfo" FlipX="{flip_x}" FlipY="{flip_y}" SwapXY="{swap}">{tiles}</Attachment>'


def variant(name, value):
    """Encodes metadata of an ND2."""
    label = bytes([len(name) + 1]) + f"{name}\0".encode("utf-16-le")
    if isinstance(value, dict):
        body = b"".join(variant(*item) for item in value.items())
        return b"\x0b" + label + struct.pack("<IQ", len(value), 13 + len(label) + len(body)) + body + bytes(8 * len(value))
    if isinstance(value, str):
        return b"\x08" + label + f"{value}\0".encode("utf-16-le")
    kind, form = (b"\x06", "<d") if isinstance(value, float) else (b"\x03", "<I")
    return kind + label + struct.pack(form, value)


def write_nd2(name, samples):
    """samples lie along scenes, z, y, x and either two channels or blue, green and red. Scene n is at x = 100 + n and y = 200."""
    scenes, depth, height, width, bands = samples.shape
    frames, bits = samples.reshape(-1, height, width, bands), 8 * samples.itemsize
    colours = {"DAPI": 0xFF0000, "FITC": 0x00FF00} if bands == 2 else {"RGB": 0}
    planes = {
        f"a{n}": {"sDescription": stain, "uiColor": colour, "uiCompCount": bands // len(colours), "pFluorescentProbe": {"m_sName": stain}}
        for n, (stain, colour) in enumerate(colours.items())
    }
    points = {f"p{n}": {"dPosX": 100.0 + n, "dPosY": 200.0} for n in range(scenes)}
    along_z = {"eType": 4, "uLoopPars": {"uiCount": depth, "dZStep": 2.0}}
    chunks = {
        "ImageAttributesLV!": variant("SLxImageAttributes", {
            "uiWidth": width, "uiWidthBytes": frames[0, 0].nbytes, "uiHeight": height, "uiComp": bands,
            "uiBpcInMemory": bits, "uiBpcSignificant": bits, "uiSequenceCount": len(frames),
        }),
        "ImageMetadataSeqLV|0!": variant("SLxPictureMetadata", {
            "bCalibrated": 1, "dCalibration": 0.5, "sPicturePlanes": {"uiCount": len(planes), "sPlaneNew": planes},
        }),
        "ImageMetadataLV!": variant("SLxExperiment", {"eType": 2, "uLoopPars": {"Points": points}, "ppNextLevelEx": {"z": along_z}}),
        "CustomData|AcqTimesCache!": bytes(8 * len(frames)),
        **{f"ImageDataSeq|{n}!": bytes(8) + frame.tobytes() for n, frame in enumerate(frames)},
    }

    def chunk(label, data):
        return struct.pack("<IIQ", 0x0ABECEDA, len(label), len(data)) + label.encode() + data

    with open(name, "wb") as file:
        file.write(chunk("ND2 FILE SIGNATURE CHUNK NAME01!", b"Ver3.0".ljust(64, b"\0")))
        index = b""
        for label, data in chunks.items():
            index += label.encode() + struct.pack("<QQ", file.tell(), len(data))
            file.write(chunk(label.ljust(4072, "\0"), data))
        file.write(chunk("ND2 FILEMAP SIGNATURE NAME 0001!", index + b"ND2 CHUNK MAP SIGNATURE 0000001!" + struct.pack("<Q", file.tell())))


def write_czi(name, scenes, corners, compression=None):
    """A scene has samples along tiles, channels, y, x and colours. All scenes have their centre at x = 100 and y = 200."""
    with czi.create_czi(name, compression_options=compression) as file:
        for n, tiles in enumerate(scenes):
            for (top, left), tile in zip(corners, tiles):
                for c, plane in enumerate(tile):
                    file.write(numpy.ascontiguousarray(plane), location=(left - 7, top + n), plane={"C": c}, scene=n)

    # The library writes no list of scenes, so this replaces its metadata.
    listed = "".join(f'<Scene Index="{n}" Name="s{n}"><CenterPosition>100,200</CenterPosition></Scene>' for n in range(len(scenes)))
    channels = '<Channel Name="DAPI"><Color>#FF0000FF</Color></Channel><Channel Name="FITC"><Color>#FF00FF00</Color></Channel>'
    steps = "".join(f'<Distance Id="{axis}"><Value>5e-7</Value></Distance>' for axis in "XY")
    xml = (
        f"<ImageDocument><Metadata><Information><Image><Dimensions><Channels>{channels}</Channels><S><Scenes>{listed}</Scenes></S>"
        f"</Dimensions></Image></Information><Scaling><Items>{steps}</Items></Scaling></Metadata></ImageDocument>"
    ).encode()
    with open(name, "r+b") as file:
        end = file.seek(0, 2)
        file.write(struct.pack("<16sqqi252x", b"ZISRAWMETADATA", 256 + len(xml), 256 + len(xml), len(xml)) + xml)
        file.seek(92)
        file.write(struct.pack("<q", end))
