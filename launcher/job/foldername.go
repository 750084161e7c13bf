package job

import (
	"fmt"
	"os"
	"strings"

	"halorun/internal/raster"
)

// noteFolderName tells the user if a new folder for many results has the name of one picture.
func (f *manyRun) noteFolderName() {
	format := raster.ByExtension(f.Output)
	if f.one != nil || format.Name == "" || strings.HasSuffix(f.Output, "/") {
		return
	}
	if _, err := os.Stat(f.into); err != nil {
		f.Log.Info(fmt.Sprintf("OUTPUT %s will be a folder with a result for each picture, not one %s; if that is meant, end its name with /", f.Output, format.Title))
	}
}
