package pyramid

import "image"

// MapTile is the side of a tile in a web map.
const MapTile = 256

// WebMap says where an image lies in a web map. It consists of the tiles of the last zoom level that Area touches.
type WebMap struct {
	Area        image.Rectangle // of the map, in pixels of the last level, from the north-west of the world
	First, Last int             // zoom levels
}

// Tiles returns the columns and rows of the tiles of a level; 0 is the last zoom level.
func (m WebMap) Tiles(level int) image.Rectangle {
	side := MapTile << level
	return image.Rectangle{m.Area.Min.Div(side), m.Area.Max.Add(image.Pt(side-1, side-1)).Div(side)}
}
