package kernels

import (
	"fmt"
	"os"
	"testing"
)

// TestMain skips the tests if the environment asks for an instruction set that this processor
// lacks.
func TestMain(m *testing.M) {
	if err := PathError(); err != nil {
		fmt.Println("not tested:", err)
		return
	}
	os.Exit(m.Run())
}
