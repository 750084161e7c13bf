package metadata

import "image/color"

// Palette has the colour for each index of a picture. Colours of 8 bits are multiplied by 257.
type Palette []color.NRGBA64
