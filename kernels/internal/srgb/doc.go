// Package srgb converts between samples and the linear light that they stand for (IEC 61966-2-1).
package srgb
