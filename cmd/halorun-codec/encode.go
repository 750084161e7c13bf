package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"

	"halorun/internal/codec/libwebp"
	"halorun/internal/raster/codec"
)

// encode encodes the rows of an image as a WebP. args are its width, height, channels and quality.
func encode(from, to *os.File, args []string) error {
	if len(args) != 4 {
		return fmt.Errorf("%d arguments instead of 4", len(args))
	}
	var numbers [4]int
	for i, arg := range args {
		var err error
		if numbers[i], err = strconv.Atoi(arg); err != nil && arg != codec.Lossless {
			return err
		}
	}
	width, height, channels, quality, lossless := numbers[0], numbers[1], numbers[2], numbers[3], uint64(0)
	if args[3] == codec.Lossless {
		quality, lossless = 75, 1 // how thoroughly it compresses
	}
	pixels := int64(width) * int64(height)
	if err := limitTime(codec.EncodingSeconds(pixels)); err != nil {
		return err
	}
	_, most := codec.EncodingMemory(pixels, lossless == 1 || channels%2 == 0)
	m, err := start(webpModule, most)
	if err != nil {
		return err
	}
	const fromRGBA, fromPlanes = 0, 4
	layout, n := uint64(fromRGBA), 4*pixels
	if lossless == 0 && channels%2 == 1 {
		layout, n = fromPlanes, int64(libwebp.PlanesBytes(width, height))
	}
	at, err := m.alloc(n)
	if err != nil {
		return err
	}
	samples, err := m.view(at, n)
	if err != nil {
		return err
	}
	rows := bufio.NewReaderSize(io.NewSectionReader(from, 0, pixels*int64(channels)), 128<<10)
	if layout == fromPlanes {
		err = libwebp.ReadPlanes(samples, rows, width, height, channels)
	} else {
		err = readRGBA(samples, rows, width, channels)
	}
	if err != nil {
		return err
	}
	size, err := m.alloc(8)
	if err != nil {
		return err
	}
	coded, err := m.call("encode", at, uint64(width), uint64(height), size, layout, uint64(quality), libwebp.Method, lossless, lossless)
	if err != nil || coded == 0 {
		return errors.New("the image cannot be encoded; it may need too much memory")
	}
	b, err := m.view(size, 8)
	if err != nil {
		return err
	}
	if b, err = m.view(uint64(coded), int64(binary.LittleEndian.Uint32(b))); err != nil {
		return err
	}
	if _, err := to.Write(b); err != nil {
		return &fullError{errors.Unwrap(err)}
	}
	return nil
}

// readRGBA reads samples of 1 to 4 channels as red, green, blue and alpha.
func readRGBA(dst []byte, from io.Reader, width, channels int) error {
	if channels == 4 {
		_, err := io.ReadFull(from, dst)
		return err
	}
	row := make([]byte, width*channels)
	for len(dst) > 0 {
		if _, err := io.ReadFull(from, row); err != nil {
			return err
		}
		for p := row; len(p) > 0; p, dst = p[channels:], dst[4:] {
			switch channels {
			case 1:
				dst[0], dst[1], dst[2], dst[3] = p[0], p[0], p[0], 255
			case 2:
				dst[0], dst[1], dst[2], dst[3] = p[0], p[0], p[0], p[1]
			default:
				dst[0], dst[1], dst[2], dst[3] = p[0], p[1], p[2], 255
			}
		}
	}
	return nil
}
