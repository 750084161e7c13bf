package kernels

// Fitted stands for ops that depend on the size of their input, such as those that halve a picture.
type Fitted interface {
	Op
	// Fit returns the ops for pictures of shape in. Its error says what to change.
	Fit(in Shape) ([]Op, error)
}

// fitted implements Fitted. Its Op is nil: until the input's size is known, there is none.
type fitted struct {
	Op
	fit func(in Shape) ([]Op, error)
	// These say what the ops respect themselves. Without ownAlpha, fit gets the shape of the colours.
	ownAlpha, ownNodata bool
}

// Fit implements Fitted.
func (f fitted) Fit(in Shape) ([]Op, error) { return f.fit(in) }

// moved returns the Fitted of an operation that moves whole pixels, whatever their bytes mean.
func moved(fit func(in Shape) ([]Op, error)) fitted {
	return fitted{fit: fit, ownAlpha: true, ownNodata: true}
}
