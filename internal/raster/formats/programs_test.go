package formats

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"halorun/internal/codec/heif"
	"halorun/internal/codec/npy"
	"halorun/internal/raster/codec"
	"halorun/internal/testutil/testsample"
	"halorun/internal/worker"
	"halorun/kernels/dtype"
)

// TestMain lets the test binary stand in for the programs that formats start, so that the tests
// need neither Python nor halorun-codec.
func TestMain(m *testing.M) {
	var err error
	switch args := append(os.Args, ""); {
	case filepath.Base(args[0]) == codec.Name:
		err = actAsCodec()
	case args[1] == "-u":
		err = actAsReader(args[4])
	case args[1] == "-c":
		err = actAsEncoder()
	default:
		os.Exit(m.Run())
	}
	if errors.Is(err, io.EOF) {
		syscall.Exit(0) // with os.Exit, the race detector would wait
	}
	fmt.Fprintln(os.Stderr, err)
	syscall.Exit(codec.StatusRefused)
}

// fakePython returns the path of the test binary, which stops with the test.
func fakePython(t *testing.T) string {
	testsample.AnyProcessor(t)
	t.Cleanup(worker.StopReaders)
	path, err := os.Executable()
	must(t, err)
	return path
}

// codecTime is the processor time that actAsCodec reports for each task.
const codecTime = time.Hour

// actAsCodec does the tasks of halorun-codec, and some for tests.
func actAsCodec() error {
	for used := time.Duration(0); ; {
		text, rights := make([]byte, 256), make([]byte, syscall.CmsgSpace(8))
		n, rightsBytes, _, _, err := syscall.Recvmsg(0, text, rights, 0)
		if err == syscall.EINTR {
			continue
		}
		messages, _ := syscall.ParseSocketControlMessage(rights[:rightsBytes])
		if err != nil || len(messages) == 0 {
			return io.EOF
		}
		fds, _ := syscall.ParseUnixRights(&messages[0])
		from, to := os.NewFile(uintptr(fds[0]), "input"), os.NewFile(uintptr(fds[1]), "output")
		input, _ := io.ReadAll(io.NewSectionReader(from, 0, 1<<20))
		output, err := codecTask(strings.Fields(string(text[:n])), input)
		if err != nil {
			return err
		}
		used += codecTime
		if _, err := to.WriteAt(output, 0); err != nil {
			fmt.Fprintln(os.Stderr, err)
			syscall.Exit(codec.StatusFull)
		}
		if err := errors.Join(from.Close(), to.Close(), binary.Write(os.Stdin, binary.LittleEndian, used)); err != nil {
			return err
		}
	}
}

func codecTask(task []string, input []byte) ([]byte, error) {
	switch task[0] {
	case codec.Decode, codec.DecodeAlpha: // sample i is i modulo 251; with alpha, the rows are longer
		m, err := heif.Parse(bytes.NewReader(input), int64(len(input)))
		if err != nil {
			return nil, err
		}
		return counting(m.Width * m.Height * map[string]int{codec.Decode: 3, codec.DecodeAlpha: 4}[task[0]]), nil
	case codec.Encode: // the pixels of the WebP are the task and its rows
		var width, height, channels uint32
		_, _ = fmt.Sscan(strings.Join(task[1:], " "), &width, &height, &channels)
		if input = input[:width*height*channels]; string(input) == "no" {
			return nil, errors.New("refused pixels")
		}
		pixels := "\x2f" + words(width-1|(height-1)<<14) + fmt.Sprintf("%-40s", fmt.Sprintf("%s %s.", task, input)) + " "
		return []byte("RIFF" + words(uint32(12+len(pixels))) + "WEBPVP8L" + words(uint32(len(pixels))) + pixels), nil
	case "describe":
		return fmt.Appendf(nil, "%d %s %s", os.Getpid(), os.Args[2], os.Getenv("TEST_SECRET")), nil
	case "exit":
		status, _ := strconv.Atoi(task[1])
		fmt.Fprint(os.Stderr, strings.Join(task[2:], "\n"))
		syscall.Exit(status)
	}
	return nil, errors.New("unknown task")
}

func counting(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(i % 251)
	}
	return b
}

// readerFile is the content of NAME.json, which actAsReader opens for the image NAME.
type readerFile struct {
	Series []*worker.Array // the reader fails on one that is nil
	Text   string          // the bytes of an array with one dimension
}

// sampleOf returns a sample of an array of actAsReader, by its index in the order of C.
func sampleOf(series, level, index int) uint16 { return uint16(1 + index + 1000*series + 100*level) }

// actAsReader answers as the interpreter of a worker.Reader does.
func actAsReader(boot string) error {
	in, script := bufio.NewReader(os.Stdin), 0
	_, _ = fmt.Sscanf(boot, "import sys; exec(compile(sys.stdin.buffer.read(%d)", &script)
	if _, err := in.Discard(script); err != nil {
		return err
	}
	for requests := json.NewDecoder(in); ; {
		var r struct{ Question *readerQuestion }
		if err := requests.Decode(&r); err != nil {
			return err
		}
		answer, text := []byte(nil), errors.New("signature {}")
		if r.Question != nil {
			answer, text = r.Question.answer()
		}
		if answer = append(npy.BeginShape(dtype.Uint8, []int{len(answer)}), answer...); text != nil {
			answer = npyOf(fmt.Sprint("|S", len(text.Error())), false, "()", text.Error())
		}
		if _, err := os.Stdout.Write(answer); err != nil {
			return err
		}
	}
}

type readerQuestion struct {
	Name   string
	Series int
	Part   *worker.Part
}

func (q readerQuestion) answer() ([]byte, error) {
	var f readerFile
	content, err := os.ReadFile(q.Name + ".json")
	if err == nil {
		err = json.Unmarshal(content, &f)
	}
	if err != nil {
		return nil, err
	}
	a := f.Series[min(q.Series, len(f.Series)-1)]
	switch {
	case a == nil:
		return nil, errors.New("unreadable series")
	case q.Part == nil:
		a.SeriesCount = len(f.Series)
		return json.Marshal(a)
	case a.SeriesName == "damaged":
		return nil, errors.New("damaged chunk")
	case f.Text != "":
		return []byte(f.Text[q.Part.Box[0][0]:q.Part.Box[0][1]]), nil
	}
	return q.samples(a)
}

// samples refuses parts of chunks. Every third column is not valid.
func (q readerQuestion) samples(a *worker.Array) (out []byte, _ error) {
	p, level := q.Part, a.Levels[q.Part.Level]
	for i, span := range p.Box {
		isPlace := !p.Valid && level.Chunks != nil && strings.Contains("yx", a.Axes[i:i+1])
		if isPlace && (span[0]%level.Chunks[i] != 0 || (span[1]%level.Chunks[i] != 0 && span[1] != level.Shape[i])) {
			return nil, fmt.Errorf("%v cuts a chunk", p.Box)
		}
	}
	if len(p.Order) != len(p.Box) {
		return nil, fmt.Errorf("%v is not an order of %v", p.Order, p.Box)
	}

	at := make([]int, len(p.Box))
	var walk func(order []int)
	walk = func(order []int) {
		if len(order) > 0 {
			for at[order[0]] = p.Box[order[0]][0]; at[order[0]] < p.Box[order[0]][1]; at[order[0]]++ {
				walk(order[1:])
			}
			return
		}
		index := 0
		for i := range at {
			index = index*level.Shape[i] + at[i]
		}
		switch v := sampleOf(q.Series, p.Level, index); {
		case p.Valid:
			out = append(out, byte(255*min(1, at[1]%3)))
		case p.Window != nil:
			out = binary.LittleEndian.AppendUint32(out, math.Float32bits(windowed(*p.Window)))
		case a.Descr == "|u1":
			out = append(out, byte(v))
		default:
			out = binary.LittleEndian.AppendUint16(out, v)
		}
	}
	walk(p.Order)
	return out, nil
}

// windowed returns the sample that shows what the reader was asked.
func windowed(w worker.Windowing) float32 {
	if w.Nodata != "" {
		return float32(math.NaN())
	}
	return 1
}

// actAsEncoder answers as the interpreter of a worker.Encoder does. A video is its segments, and
// then the source that it was sent. Segments that are a text after "fail: " end it with that text.
func actAsEncoder() error {
	in := bufio.NewReader(os.Stdin)
	send := func(b []byte) {
		_, _ = os.Stdout.Write(append(binary.LittleEndian.AppendUint64(nil, uint64(len(b))), b...))
	}
	ask := func(at, n int64) []byte {
		send(fmt.Appendf(nil, `{"At": %d, "Bytes": %d}`, at, n))
		_ = binary.Read(in, binary.LittleEndian, &n)
		b, _ := io.ReadAll(io.LimitReader(in, n))
		return b
	}
	for {
		var order struct {
			worker.Video
			Stamps      []int64
			Target      string
			SourceBytes int64
		}
		line, err := in.ReadBytes('\n')
		if err == nil {
			err = json.Unmarshal(line, &order)
		}
		if err != nil {
			return err
		}
		if order.Width == 0 || order.Stamps != nil {
			_, _ = in.Discard(len(order.Stamps) * order.FrameBytes())
			send(nil)
			continue
		}
		if order.Target != "" {
			video := slices.Concat(ask(-1, 1<<20), ask(0, order.SourceBytes))
			if text, fails := bytes.CutPrefix(video, []byte("fail: ")); fails {
				return errors.New(string(text))
			}
			if err := os.WriteFile(order.Target, video, 0o600); err != nil {
				return err
			}
		}
		send([]byte(`{"Notices": []}`))
	}
}
