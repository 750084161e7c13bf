package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"errors"
	"io"
	_ "unsafe" // for go:linkname

	_ "github.com/gen2brain/avif"
	_ "github.com/gen2brain/heic"
	_ "github.com/gen2brain/webp"
	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"
)

// The codecs as WebAssembly, compressed by gzip. The functions of these packages are not used: that
// for HEIC damages the first pixels, misplaces the rows of small pictures, and limits no memory.
var (
	//go:linkname heicModule github.com/gen2brain/heic.heifWasm
	heicModule []byte
	//go:linkname avifModule github.com/gen2brain/avif.decodeWasm
	avifModule []byte
	//go:linkname webpModule github.com/gen2brain/webp.webpWasm
	webpModule []byte
)

// module is a running module.
type module struct {
	ctx context.Context
	api.Module
}

const pageBytes = 64 << 10 // of memory

// runtimeConfig is a variable so that tests can add a cache of compiled modules.
var runtimeConfig = wazero.NewRuntimeConfig()

// start starts a module that may use the given memory.
func start(packed []byte, memory int64) (*module, error) {
	z, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	code, err := io.ReadAll(z)
	if err != nil {
		return nil, err
	}
	ctx := context.Background()
	pages := uint32(min(1<<16, memory/pageBytes))
	// Memory that grows would be copied, and take twice as much.
	rt := wazero.NewRuntimeWithConfig(ctx, runtimeConfig.WithMemoryLimitPages(pages).WithMemoryCapacityFromMax(true))
	if _, err := wasi_snapshot_preview1.Instantiate(ctx, rt); err != nil {
		return nil, err
	}
	// _initialize runs the constructors of C++. Without them, libheif ignores the matrix of a bitstream.
	m, err := rt.InstantiateWithConfig(ctx, code, wazero.NewModuleConfig().WithStartFunctions("_initialize"))
	return &module{ctx, m}, err
}

var errDecoder = errors.New("the decoder failed")

// call calls a function of the module.
func (m *module) call(name string, args ...uint64) (uint32, error) {
	got, err := m.ExportedFunction(name).Call(m.ctx, args...)
	if err != nil {
		return 0, errDecoder
	}
	if len(got) == 0 {
		return 0, nil
	}
	return uint32(got[0]), nil
}

var errMemory = errors.New("decoding needs too much memory")

// alloc returns a place for n bytes in the module's memory.
func (m *module) alloc(n int64) (uint64, error) {
	if n >= 1<<32 {
		return 0, errMemory
	}
	at, err := m.call("malloc", uint64(n))
	if at == 0 || err != nil {
		return 0, errMemory
	}
	return uint64(at), nil
}

// load copies a file into the module's memory.
func (m *module) load(file io.Reader, size int64) (at uint64, b []byte, err error) {
	if at, err = m.alloc(size); err != nil {
		return 0, nil, err
	}
	if b, err = m.view(at, size); err == nil {
		_, err = io.ReadFull(file, b)
	}
	return at, b, err
}

// view returns a part of the module's memory.
func (m *module) view(at uint64, n int64) ([]byte, error) {
	b, ok := m.Memory().Read(uint32(at), uint32(n))
	if !ok || n >= 1<<32 {
		return nil, errMemory
	}
	return b, nil
}

// numbers reads 32-bit numbers.
func (m *module) numbers(at uint64, n int) ([]int, error) {
	b, err := m.view(at, int64(4*n))
	if err != nil {
		return nil, err
	}
	all := make([]int, n)
	for i := range all {
		all[i] = int(binary.LittleEndian.Uint32(b[4*i:]))
	}
	return all, nil
}
