package metadata

import "halorun/internal/notice"

// NoAlpha returns the notice about alpha that is ignored.
func NoAlpha() notice.Notice {
	return notice.AlphaDropped.Of("alpha dropped: transparent parts keep the colours stored under them, in most files black")
}

// TooLarge returns the notice about metadata that has more than the limit of bytes.
func TooLarge(name string, size, limit int64) notice.Notice {
	return notice.Dropped.Of("%s dropped: it has %d bytes, more than the limit of %d", name, size, limit)
}
