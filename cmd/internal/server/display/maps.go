package display

import (
	"encoding/hex"
	"slices"
	"sync"

	"halorun/kernels"
)

var mapNames = []string{"viridis", "magma", "inferno", "plasma", "cividis", "turbo", "hot", "jet", "twilight"}

// maps has the 256 colours of each map, three bytes each. They are those of the operation colormap.
var maps = sync.OnceValue(func() map[string][]byte {
	all, ramp := make(map[string][]byte), make([]byte, 256)
	for i := range ramp {
		ramp[i] = byte(i)
	}
	for _, name := range mapNames {
		all[name] = make([]byte, 3*len(ramp))
		runner, err := kernels.MustParse("colormap:name="+name).NewRunner(kernels.Shape{Width: len(ramp), Height: 1, Channels: 1}, 1)
		if err == nil {
			err = runner.Run([][]byte{all[name]}, [][]byte{ramp})
		}
		if err != nil {
			panic(err) // the names are constants
		}
	}
	return all
})

var mapStops = sync.OnceValue(func() map[string][]string {
	all := make(map[string][]string)
	for name, colours := range maps() {
		for i, rgb := range slices.Collect(slices.Chunk(colours, 3)) {
			if i%17 == 0 {
				all[name] = append(all[name], hex.EncodeToString(rgb))
			}
		}
	}
	return all
})

// table returns the sum for each of 256 levels of a colour or a map.
func table(colour string) (sums [256]sum) {
	full, _ := hex.DecodeString(colour)
	colours := maps()[colour]
	for level := range sums {
		switch {
		case colours != nil:
			sums[level] = sumOf([3]byte(colours[3*level:]))
		case len(full) == 3:
			part := func(i int) byte { return byte((int(full[i])*level + 127) / 255) }
			sums[level] = sumOf([3]byte{part(0), part(1), part(2)})
		}
	}
	return sums
}
