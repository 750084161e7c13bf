// Package group has the members of an epoch as one of them sees them, and their collectives for small values.
//
// A member is one process of a job. An epoch is a time in which the members stay the same.
package group

import "halorun/comm"

// Group is the world of one image in one epoch. The members that compute have the lowest numbers.
type Group struct {
	*comm.World
	Key     []byte // of the epoch, for the identities of files
	Head    int    // the member that has INPUT and OUTPUT, and decides the plan
	Ranks   int    // the number of members that compute
	Leaving int    // how many of the Ranks, the last ones, only hand over what they have

	tags comm.Tag
}

// IsHead reports whether this member is the head.
func (g *Group) IsHead() bool { return g.Rank() == g.Head }

// Staying returns the number of ranks that get rows.
func (g *Group) Staying() int { return g.Ranks - g.Leaving }

// IsLeaving reports whether this member hands over its rows.
func (g *Group) IsLeaving() bool { return g.Leaves(g.Rank()) }

// Leaves reports whether a member hands over its work and leaves in this epoch.
func (g *Group) Leaves(member int) bool { return g.Staying() <= member && member < g.Ranks }

// BesideHead reports whether a member is on the head's host.
func (g *Group) BesideHead(member int) bool { return g.Host(member) == g.Host(g.Head) }

// Spread reports whether any member is on another host than the head.
func (g *Group) Spread() bool {
	for m := range g.Size() {
		if !g.BesideHead(m) {
			return true
		}
	}
	return false
}

// Remote returns by member whether it is on another host than the head, or nil if none is.
func (g *Group) Remote() (all []bool) {
	if !g.Spread() {
		return nil
	}
	for m := range g.Size() {
		all = append(all, !g.BesideHead(m))
	}
	return all
}

// Crossed counts the bytes that this member has exchanged with other hosts.
func (g *Group) Crossed() comm.Stats {
	return g.StatsOf(func(member int) bool { return g.Host(member) != g.Host(g.Rank()) })
}

// Tag returns an unused message tag. All members must call it in the same order.
func (g *Group) Tag() comm.Tag {
	g.tags++
	return g.tags
}

// SkipTags makes Tag continue after last, for members that have taken different numbers of tags.
func (g *Group) SkipTags(last comm.Tag) { g.tags = last }
