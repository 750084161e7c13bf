package worker

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"halorun/internal/platform"
)

// Without PyAV, the program ffmpeg encodes. It gets raw frames as IVF, the simplest container with a
// time for each. Its segments are MPEG-TS, which can follow each other.

// ffmpegSegment implements Segment.
type ffmpegSegment struct {
	videoOrder
	child   *child
	encoded bytes.Buffer
	written int // bytes of frames
}

func beginWithFFmpeg(ctx context.Context, timing string, o videoOrder) (_ Segment, err error) {
	// The offset keeps the first time stamps for decoding above 0. force-cfr gives the last frame a
	// duration, and changes no time stamp.
	line := fmt.Sprintf("-v error -copyts -f ivf -c:v rawvideo -i - "+timing+" passthrough -enc_time_base 1/%d -filter_threads 1 "+
		"-vf scale=%s%s -pix_fmt %s -c:v libx264 -x264-params %s:fps=%.3f:force-cfr=1 -crf %s -colorspace %[3]s -color_range tv "+
		"-output_ts_offset 200 -f mpegts -", ticks, o.Scale, o.Matrix, o.Pixels, o.Parameters, 1/o.Step, o.CRF)
	s, cmd := &ffmpegSegment{videoOrder: o}, exec.Command("ffmpeg", strings.Fields(line)...)
	cmd.Stdout = &s.encoded
	if s.child, err = startChild(cmd); err != nil {
		return nil, err
	}
	s.child.endWith(ctx)

	header := []byte("DKIF\x00\x00\x20\x00" + o.pixels().tag)
	header, _ = binary.Append(header, binary.LittleEndian, []uint32{uint32(o.Width | o.Height<<16), ticks, 1, uint32(len(o.Stamps)), 0})
	return s, s.child.write(header)
}

func (s *ffmpegSegment) Write(rows []byte) (err error) {
	size := s.FrameBytes()
	for len(rows) > 0 && err == nil {
		var header []byte
		if s.written%size == 0 {
			header = binary.LittleEndian.AppendUint32(header, uint32(size))
			header = binary.LittleEndian.AppendUint64(header, uint64(s.Stamps[s.written/size]))
		}
		n := min(len(rows), size-s.written%size)
		err = cmp.Or(s.child.write(header), s.child.write(rows[:n]))
		rows, s.written = rows[n:], s.written+n
	}
	return err
}

func (s *ffmpegSegment) End() ([]byte, error) {
	defer s.child.spare()
	err := s.child.wait(nil)
	return s.encoded.Bytes(), err
}

func joinWithFFmpeg(ctx context.Context, v Video, segments io.Reader, file *os.File) error {
	if file == nil {
		return nil
	}
	format := map[string]string{"mp4": "mp4 -movflags +faststart", "mkv": "matroska"}[v.Format]
	cmd := exec.Command("ffmpeg", strings.Fields("-v error -y -copyts -start_at_zero -f mpegts -i - -c copy -fflags +bitexact -f "+format)...)
	shared, err := platform.ShareWith(cmd, file)
	if err != nil {
		return err
	}
	defer shared.Close()
	cmd.Args = append(cmd.Args, shared.Path)

	c, err := startChild(cmd)
	if err != nil {
		return err
	}
	c.endWith(ctx)
	defer c.spare()
	_, err = io.Copy(c.in, segments)
	return c.wait(err)
}
