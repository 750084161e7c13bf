package scaling

import (
	"crypto/rand"
	"os"
	"time"
)

// diskSpeed returns how many bytes a second reach the disk of the work folder.
func (w *workFolder) diskSpeed() (float64, error) {
	f, err := os.Create(w.file("disk"))
	if err != nil {
		return 0, err
	}
	defer f.Close()
	data := make([]byte, 32<<20)
	rand.Read(data) // some file systems compress
	began := time.Now()
	if _, err := f.Write(data); err != nil {
		return 0, err
	}
	err = f.Sync()
	return float64(len(data)) / time.Since(began).Seconds(), err
}
