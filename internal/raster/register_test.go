package raster_test

// The tests of raster read and write the real formats. Only an external test can import them.
import _ "halorun/internal/raster/formats"
