package ranks

// DescribeAgain returns what an Untried picture is after its trial calls. tried is Result.Tried.
func (j Job) DescribeAgain(p *Picture, tried []string) (*Picture, error) {
	j.Ops = tried
	return j.Describe(p.header, p.Reading)
}

// CertainNotices returns how many of Input.Notices, from the first on, hold whatever a trial call finds.
func (p *Picture) CertainNotices() int {
	if p.Untried {
		return len(p.header.Notices)
	}
	return len(p.Input.Notices)
}
