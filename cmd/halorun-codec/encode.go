package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"

	"halorun/ranks/raster/codec"
)

// method is how thoroughly libwebp compresses, from 0 to 6.
const method = 4

// encode encodes the rows of a picture as a WebP. args are its width, height, channels and quality.
func encode(from, to *os.File, args []string) error {
	if len(args) != 4 {
		return fmt.Errorf("%d arguments instead of 4", len(args))
	}
	var n [4]int
	for i, arg := range args {
		var err error
		if n[i], err = strconv.Atoi(arg); err != nil && arg != codec.Lossless {
			return err
		}
	}
	width, height, channels, quality, lossless := n[0], n[1], n[2], n[3], uint64(0)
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
	at, err := m.alloc(4 * pixels)
	if err != nil {
		return err
	}
	rgba, err := m.view(at, 4*pixels)
	if err != nil {
		return err
	}
	if err := readRGBA(rgba, io.NewSectionReader(from, 0, pixels*int64(channels)), channels); err != nil {
		return err
	}
	size, err := m.alloc(8)
	if err != nil {
		return err
	}
	const fromRGBA = 0
	coded, err := m.call("encode", at, uint64(width), uint64(height), size, fromRGBA, uint64(quality), method, lossless, lossless)
	if err != nil || coded == 0 {
		return errors.New("the picture cannot be encoded; it may need too much memory")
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
func readRGBA(dst []byte, from io.Reader, channels int) error {
	r := bufio.NewReaderSize(from, 1<<20)
	p := make([]byte, channels)
	for ; len(dst) >= 4; dst = dst[4:] {
		if _, err := io.ReadFull(r, p); err != nil {
			return err
		}
		switch channels {
		case 1, 2:
			dst[0], dst[1], dst[2], dst[3] = p[0], p[0], p[0], 255
		default:
			dst[0], dst[1], dst[2], dst[3] = p[0], p[1], p[2], 255
		}
		if channels%2 == 0 {
			dst[3] = p[channels-1]
		}
	}
	return nil
}
