package storage

import "errors"

// ErrCutOff marks the error of a rank whose host cannot use a store while the head can. Another
// host may do the rank's work. A rank on the head's machine never gets it.
var ErrCutOff = errors.New("this host cannot reach the store, although the head can")
