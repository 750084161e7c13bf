package formats

import (
	"io"
	"math"
	"slices"

	"halorun/internal/codec/gif"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
)

var _ = raster.Register(raster.Format{
	Name: "gif", Title: "GIF", Extensions: []string{"gif"}, MediaType: "image/gif", Order: 70,
	Reads: raster.Decoding{
		Code:      raster.Code{Codec: "halorun/gif", Doc: "the first frame, or those of --page; interlaced, with transparency"},
		Recognise: beginsWith("GIF87a", "GIF89a"), Parse: parseGIF, Walks: true,
		Pages: raster.Paging{Count: gifFrames, Frames: gifAnimation},
	},
	Writes: raster.Encoding{
		ForScreens: true,
		Code: raster.Code{Codec: "halorun/gif", Doc: "up to 256 colours exactly; otherwise the 256 that represent the whole image or frame best; " +
			"also animations"},
		Alpha: true, OneBitAlpha: true, MaxSide: math.MaxUint16, Rules: gifRules{}, Encoder: newWholeEncoder,
		Joiner: func(o raster.Output, _ raster.Encoder, to raster.Destination) raster.Joiner {
			return gif.NewWriter(gifOutput(o), to, o.Scratch)
		},
		Animate: func(o raster.Output, a metadata.Animation, rows io.ReaderAt, to io.Writer) error {
			return gifOutput(o).Write(to, rows, a)
		},
	},
})

type gifRules struct{ raster.UsualRules }

func (gifRules) Notices(o raster.Output) notice.List {
	if !o.Animates() {
		return nil
	}
	a, _ := o.Played()
	if !slices.ContainsFunc(a.Delays, func(delay int) bool { return delay%10 != 0 || delay > raster.LongestDelay }) {
		return nil
	}
	return notice.List{notice.Of("delays were rounded: a GIF holds hundredths of a second, and browsers slow down delays below 20 ms").
		Advise("WebP holds milliseconds")}
}

func gifOutput(o raster.Output) gif.Output {
	return gif.Output{Width: o.Width, Height: o.Height, Channels: o.Channels}
}

func gifAnimation(src *io.SectionReader, o raster.Options) (*raster.Animation, error) {
	m, err := gif.Parse(src, src.Size(), metadata.EveryFrame, o.NeedsAlpha())
	if err != nil {
		return nil, source.Damaged("gif", err)
	}
	return &raster.Animation{Timing: m.Animation, Codec: m, Header: func() *source.Header { return gifHeader(m) }}, nil
}

func gifFrames(src *io.SectionReader, _ int) (int, error) {
	m, err := gif.Parse(src, src.Size(), 0, false)
	if err != nil {
		return 0, source.Damaged("gif", err)
	}
	return m.Frames, nil
}

func parseGIF(src *io.SectionReader, o raster.Options) (*source.Header, error) {
	m, err := gif.Parse(src, src.Size(), o.Page, o.NeedsAlpha())
	if err != nil {
		return nil, source.Damaged("gif", err)
	}
	return gifHeader(m), nil
}

func gifHeader(m *gif.Image) *source.Header {
	h := source.NewHeader(m.Width, m.Height, samples.Bytes(m.Channels, m.Alpha))
	h.Meta, h.Notices, h.Expansion = m.Meta, m.Notices, gifExpansion
	rows := m.Rows
	if indexed, ok := m.Indexed(); ok {
		h.Stored, rows = indexed, m.Indexes
	}
	h.Compression, h.Samples = "LZW", source.Samples{Type: raster.Unsigned(8), Bands: 1, Palette: true}
	h.SetStream(m.Memory(), func(source.Budget) (source.Stream, error) {
		row, err := rows()
		return &raster.RowStream{Row: row}, err
	})
	return h
}

// gifExpansion is the largest number of pixels that one byte can hold: a code of 12 bits stands for at
// most 4096. Much of an animation may be empty, too.
const gifExpansion = 4096 * 8 / 12 * 4
