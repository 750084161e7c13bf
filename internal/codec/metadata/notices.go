package metadata

import "fmt"

// Notices for the user, who could otherwise take the changes for faults.
const (
	Reduced = "16 bits reduced to 8: 0 to 65535 became 0 to 255; " +
		"samples of 12 bits, as from a camera or scanner, need option scale=0,4095"
	AlphaDropped = "alpha dropped: " // begins every notice about it
	NoAlpha      = AlphaDropped + "transparent parts keep the colours stored under them, in most files black"
)

// TooLarge returns the notice about metadata that has more than the limit of bytes.
func TooLarge(name string, size, limit int64) string {
	return fmt.Sprintf("%s dropped: it has %d bytes, more than the limit of %d", name, size, limit)
}
