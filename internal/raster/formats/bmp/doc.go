// Package bmp reads the bitmaps of Windows and OS/2.
package bmp
