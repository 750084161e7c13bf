//go:build posix || !linux

package platform

// Stalls finds nothing, since POSIX does not show for what a thread waits.
type Stalls struct{}

func (*Stalls) Look() (file string, looks int) { return "", 0 }

func awaitedFile(string) (file, call string) { return "", "" }
