package raster

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/option"
	"halorun/internal/readable"
)

// CompressorRevision rises whenever the same samples are compressed into other bytes, as after the upgrade of
// a library. Finished results stay valid, and so do the files of an unfinished folder. An unfinished file
// starts again, because the places of its pieces depend on their sizes.
const CompressorRevision = 1

// JoinsCompressedPieces reports whether the unfinished output depends on CompressorRevision.
func (o Output) JoinsCompressedPieces() bool {
	uses := o.Writes().UsesCompressor
	return uses != nil && o.OutputKind().Folder == nil && uses(o)
}

// Compression is a value of option compression.
type Compression struct {
	Name               string
	Least, Most, Usual int  // levels; zeros if there are none
	Unnamed            bool // users give only the level
	Predicts           bool // it has predictors
	OnlyTiles          bool // an image that gets it is tiled
	MaxWidth           int  // of an image that is not tiled; 0: no limit
}

// String returns the syntax of the value.
func (c Compression) String() string {
	switch {
	case c.Unnamed:
		return fmt.Sprintf("%d to %d", c.Least, c.Most)
	case c.Most > 0:
		return c.Name + "[:LEVEL]"
	}
	return c.Name
}

// CompressionSyntax lists the values of option compression.
func (e *Encoding) CompressionSyntax() string {
	var all []string
	for _, c := range e.Compressions {
		all = append(all, c.String())
	}
	return readable.List(all, "or")
}

// SetCompression parses the value of option compression for o.Format. It may end with a predictor.
func (o *Output) SetCompression(s string) (err error) {
	rest, predictor, given := strings.Cut(s, ":predictor=")
	if o.Compression, o.Level, err = ParseCompression(o.Format, rest); err != nil || !given {
		return err
	}
	if !o.compression().Predicts {
		return option.Errorf("compression", " %q: only lzw, deflate and zstd in a TIFF have a predictor", s)
	}
	if o.Predictor = slices.Index([]string{"1", "2", "3"}, predictor) + 1; o.Predictor == 0 {
		return option.Errorf("compression", " %q: end it with predictor=1 (none), 2 (differences) or 3 (floating point)", s)
	}
	return nil
}

// ParseCompression parses a compression and its level for an output format.
func ParseCompression(format, s string) (name string, level int, err error) {
	f := Named(format)
	name, text, given := strings.Cut(s, ":")
	for _, c := range f.Writes.Compressions {
		subject := name
		switch {
		case c.Unnamed:
			subject, text = "a "+f.Title, s
		case c.Name != name:
			continue
		case !given:
			return name, c.Usual, nil
		case c.Most == 0:
			return "", 0, option.Errorf("compression", " %q: %s has no levels; leave out the colon and what follows it", s, name)
		}
		if level, err = strconv.Atoi(text); err != nil || level < c.Least || level > c.Most {
			return "", 0, option.Errorf("compression", " %q: for %s use a level from %d (fast, large file) to %d (slow, small file)", s, subject, c.Least, c.Most)
		}
		return c.Name, level, nil
	}
	switch use := f.Writes.CompressionSyntax(); {
	case use != "" && f.Writes.Quality:
		err = option.Errorf("compression", " %q: for %s use %s, or option quality", s, f.withArticle(), use)
	case use != "":
		err = option.Errorf("compression", " %q: for %s use %s", s, f.withArticle(), use)
	case f.Writes.Quality:
		err = option.Errorf("compression", " does not work with %s; change the size of the file with option quality", f.Title)
	case f.Scan:
		err = option.Errorf("compression", " does not work with NIfTI; a .nii.gz is compressed, and a .nii is not")
	case s != "none":
		err = option.Errorf("compression", " %q: .%s files are never compressed; use none or another format", s, format)
	}
	return "", 0, err
}

func (f *Format) withArticle() string {
	if strings.IndexAny(f.Title, "AEIOX") == 0 {
		return "an " + f.Title
	}
	return "a " + f.Title
}

// compression returns what the format declares about Output.Compression. It is zero if the format lacks it.
func (o Output) compression() Compression {
	for _, c := range o.Writes().Compressions {
		if c.Name == o.Compression {
			return c
		}
	}
	return Compression{}
}

// compressionFits reports whether the format has the compression and its level.
func (o Output) compressionFits() bool {
	c := o.compression()
	return c.Name == o.Compression && c.Least <= o.Level && o.Level <= c.Most
}

// Compressions describes the values of option compression, and lists those to complete.
func Compressions() (syntax string, values []string) {
	var syntaxes []string
	var last string
	for _, f := range Formats() {
		if len(f.Writes.Compressions) == 0 {
			continue
		}
		if text := ": " + f.Writes.CompressionSyntax(); text == last { // consecutive formats share an entry
			syntaxes[len(syntaxes)-1] = strings.TrimSuffix(syntaxes[len(syntaxes)-1], text) + ", " + f.Title + text
		} else {
			syntaxes, last = append(syntaxes, f.Title+text), text
		}
		for _, c := range f.Writes.Compressions {
			if !c.Unnamed {
				values = append(values, c.Name)
			}
			for level := c.Least; c.Unnamed && level <= c.Most; level++ {
				values = append(values, strconv.Itoa(level))
			}
		}
	}
	return strings.Join(syntaxes, "; "), values
}
