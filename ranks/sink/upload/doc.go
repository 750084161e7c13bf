// Package upload decides of which parts a compressed file in an object store consists. It sends nothing.
//
// The file is a row of pieces, whose order is known from the start, but whose sizes are not: the header, segments or
// chunk rows, and the trailer. A part is a run of cells, and has the number of its first one. A cell is one piece,
// or as many as the store's highest number demands.
//
//	pieces   h │ a a a a a a a a a a a a │ b b │ c c c c c c c c c │ t     by members a, b and c
//	Early            └─3─┘ └─6─┘ └─9─┘           └16─┘ └19─┘               while they compute
//	Plan     └──1──┘                   └─12──┘               └─22──┘       when all sizes are known
//
// A store with Limits.Equal gets no early parts. Plan then cuts the whole file into parts of one size.
//
// No part can be read before the commit. So a gap of less than Limits.Least, such as 5 MiB, can only be closed from
// pieces that members still have. An uncompressed file needs none of this: it is cut into equal parts.
//
// What is too small for a part goes to a neighbour. Where two ranks share a part of an uncompressed file, the launcher
// joins their pieces.
//
// # Laws
//
// Two parts with the same number and size have the same bytes. So any member or attempt can use a stored part.
//
// Members keep their pieces until the end. So Plan can always complete a file, and an early part only saves time.
//
// Every part but the last has at least Limits.Least bytes. Early leaves so many after each part, so that Plan need
// not send it again in order to close a small gap.
package upload
