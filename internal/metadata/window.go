package metadata

// Window says which values of a DICOM image are black and white (PS3.3, C.11.2).
type Window struct {
	Function string  `json:"function"` // LINEAR, LINEAR_EXACT, SIGMOID, or TABLE, whose Width is 0
	Center   float64 `json:"center"`
	Width    float64 `json:"width"`
}
