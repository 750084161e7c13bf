package features

import "math"

const (
	// Grid is the number of cells in a row and in a column.
	Grid = 16
	// Directions is the number of directions of gradients in the whole circle.
	Directions = 16

	cellSide   = 8
	squareSide = Grid * cellSide
)

// root returns the square root, rounded. It is exact on all processors.
func root(n int) int { return int(math.Sqrt(float64(n)) + 0.5) }

// angle returns the direction of a vector in 256ths of the circle, with an error below one.
func angle(x, y int) byte {
	ax, ay := max(x, -x), max(y, -y)
	t := min(ax, ay) << 8 / max(ax, ay, 1)
	a := (t*(32<<8+11*(256-t)) + 1<<15) >> 16 // atan t ≈ t (π/4 + 0.273 (1 − t))
	if ay > ax {
		a = 64 - a
	}
	if x < 0 {
		a = 128 - a
	}
	if y < 0 {
		a = -a
	}
	return byte(a)
}

// countGradients sets Gradients from the channel with the strongest gradient at each pixel. A gradient
// is shared among the nearest cells and directions (Dalal and Triggs, CVPR 2005).
func (f *Features) countGradients(channels []Plane) {
	const parts, step = 2 * cellSide, 256 / Directions
	var cells [Grid + 2][Grid + 2][Directions]int32
	for y := range squareSide {
		var line [Grid + 2][Directions]int32
		for x, g := range strongest(channels, y) {
			length, a, at := int32(root(g.square)), int(angle(g.x, g.y)), 2*x+1+cellSide
			next, right := length*int32(a%step), int32(at%parts)
			this := length*step - next
			l, r, d, e := &line[at/parts], &line[at/parts+1], a/step, (a/step+1)%Directions
			l[d], l[e], r[d], r[e] = l[d]+this*(parts-right), l[e]+next*(parts-right), r[d]+this*right, r[e]+next*right
		}
		at := 2*y + 1 + cellSide
		above, below, down := &cells[at/parts], &cells[at/parts+1], int32(at%parts)
		for x := range line {
			for d, v := range &line[x] {
				above[x][d] += v * (parts - down)
				below[x][d] += v * down
			}
		}
	}
	const one = 4 * step * parts * parts * cellSide * cellSide // a cell's sum for a difference of 1
	for y := range Grid {
		for x := range Grid {
			for d, v := range cells[y+1][x+1] {
				f.Gradients[y][x][d] = byte(min(255, root(int(v)*256/one)))
			}
		}
	}
}

type gradient struct{ x, y, square int }

// strongest returns the strongest of Sobel's gradients for each pixel of a row.
func strongest(channels []Plane, y int) (row [squareSide]gradient) {
	for _, p := range channels {
		a, b, c := (*[squareSide]byte)(p.row(y-1)), (*[squareSide]byte)(p.row(y)), (*[squareSide]byte)(p.row(y+1))
		for x := 1; x < squareSide-1; x++ {
			falling, rising := int(c[x+1])-int(a[x-1]), int(a[x+1])-int(c[x-1])
			gx, gy := falling+rising+2*(int(b[x+1])-int(b[x-1])), falling-rising+2*(int(c[x])-int(a[x]))
			if square := gx*gx + gy*gy; square > row[x].square {
				row[x] = gradient{gx, gy, square}
			}
		}
	}
	return row
}

const (
	greyBins, hueBins = 8, 6
	// ColourBins is the number of colours: by brightness, and by how red and how blue they are.
	ColourBins = greyBins * hueBins * hueBins
)

// countColours sets Colours from the circle within the square, which a turn or a crop changes least. A
// pixel is shared among the nearest colours.
func (f *Features) countColours(rgb [3]Plane) {
	const radius, parts = squareSide * 7 / 16, 16
	hue := func(difference int) int { // pale colours are more frequent, and get narrower bins
		const half = (hueBins - 1) * parts / 2
		return min(max(0, half+difference*half*3/2/(max(difference, -difference)+50)), 2*half-1)
	}
	var bins [ColourBins]int
	all := 0
	for y := 1; y < squareSide; y += 2 {
		for x := 1; x < squareSide; x += 2 {
			weight := radius*radius - (x-squareSide/2)*(x-squareSide/2) - (y-squareSide/2)*(y-squareSide/2)
			if weight <= 0 {
				continue
			}
			i := y*squareSide + x
			r, b := rgb[0].Samples[i], rgb[2].Samples[i]
			grey := int(Grey(r, rgb[1].Samples[i], b))
			u, v, w := grey*(greyBins-1)*parts/256, hue(int(r)-grey), hue(int(b)-grey)
			for du, su := range [2]int{parts - u%parts, u % parts} {
				for dv, sv := range [2]int{parts - v%parts, v % parts} {
					bin := ((u/parts+du)*hueBins+v/parts+dv)*hueBins + w/parts
					bins[bin] += weight * su * sv * (parts - w%parts)
					bins[bin+1] += weight * su * sv * (w % parts)
				}
			}
			all += weight * parts * parts * parts
		}
	}
	for i, n := range bins {
		f.Colours[i] = byte(root(n * 255 * 255 / all))
	}
}
