package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"runtime/debug"
	"sync"
	_ "unsafe" // for go:linkname

	_ "github.com/gen2brain/avif"
	_ "github.com/gen2brain/heic"
	"github.com/klauspost/compress/gzip"
	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"
)

// The codecs as WebAssembly, compressed by gzip. The functions of these packages are not used: that
// for HEIC damages the first pixels, misplaces the rows of small images, and limits no memory.
var (
	//go:linkname heicModule github.com/gen2brain/heic.heifWasm
	heicModule []byte
	//go:linkname avifModule github.com/gen2brain/avif.decodeWasm
	avifModule []byte
)

// module is a running module.
type module struct {
	ctx context.Context
	api.Module
}

// modules holds the runtime and what it has compiled and started.
var modules struct {
	sync.Mutex
	runtime  wazero.Runtime
	compiled map[*byte]wazero.CompiledModule // by the first byte of the packed module
	running  []api.Module
}

// Settings of Go's collector. The compiler makes much garbage, which must fit into
// codec.ProgramBytes. Everything else makes little.
const (
	compilingGCPercent = 20
	runningGCPercent   = 400
)

// openRuntime must be called before start.
func openRuntime(cacheFolder string) error {
	debug.SetGCPercent(runningGCPercent)
	ctx, cache := context.Background(), codeCache{cacheFolder, func() { debug.SetGCPercent(compilingGCPercent) }}
	modules.runtime = wazero.NewRuntimeWithConfig(ctx, wazero.NewRuntimeConfig().WithCompilationCache(cache.forWazero()).WithDebugInfoEnabled(false))
	modules.compiled = make(map[*byte]wazero.CompiledModule)
	_, err := wasi_snapshot_preview1.Instantiate(ctx, modules.runtime)
	return err
}

// compile returns the machine code of a module.
func compile(packed []byte) (wazero.CompiledModule, error) {
	modules.Lock()
	defer modules.Unlock()
	if compiled, ok := modules.compiled[&packed[0]]; ok {
		return compiled, nil
	}
	code, err := unpack(packed)
	if err != nil {
		return nil, err
	}
	compiled, err := modules.runtime.CompileModule(context.Background(), code)
	if err != nil {
		return nil, err
	}
	if debug.SetGCPercent(runningGCPercent) == compilingGCPercent {
		debug.FreeOSMemory()
	}
	modules.compiled[&packed[0]] = compiled
	return compiled, nil
}

func unpack(packed []byte) ([]byte, error) {
	z, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	code := make([]byte, binary.LittleEndian.Uint32(packed[len(packed)-4:])) // gzip ends with the size
	_, err = io.ReadFull(z, code)
	return code, err
}

// start starts an instance of a module that may use the given memory. The instance and its memory
// last until the end of the task. start is safe for concurrent use.
func start(packed []byte, limit int64) (*module, error) {
	compiled, err := compile(packed)
	if err != nil {
		return nil, err
	}
	memory, err := newMemory(limit)
	if err != nil {
		return nil, err
	}
	ctx := context.Background()
	// _initialize runs the constructors of C++. Without them, libheif ignores the matrix of a bitstream.
	config := wazero.NewModuleConfig().WithName("").WithStartFunctions("_initialize")
	m, err := modules.runtime.InstantiateModule(experimental.WithMemoryAllocator(ctx, memory), compiled, config)
	if err != nil {
		return nil, err
	}
	modules.Lock()
	defer modules.Unlock()
	modules.running = append(modules.running, m)
	return &module{ctx, m}, nil
}

// closeModules ends all instances and frees their memory.
func closeModules() {
	modules.Lock()
	defer modules.Unlock()
	for _, m := range modules.running {
		m.Close(context.Background())
	}
	modules.running = nil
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

// decode calls the module's decoder, and returns the first n numbers of 32 bits that it has written at facts.
func (m *module) decode(facts uint64, n int, args ...uint64) ([]int, error) {
	if ok, err := m.call("decode", args...); err != nil || ok == 0 {
		return nil, cmp.Or(err, errDamaged)
	}
	b, err := m.view(facts, int64(4*n))
	if err != nil {
		return nil, err
	}
	all := make([]int, n)
	for i := range all {
		all[i] = int(binary.LittleEndian.Uint32(b[4*i:]))
	}
	return all, nil
}
