// Package recipe says what to do with a picture, and what that makes of it. It knows no ranks.
//
//	flags, job files, ──► Recipe ──► Request.Describe ──► Picture ──► Picture.Alone, or package ranks
//	the server's API      Settings   with a header        stages, the form of OUTPUT, notices
//
// A Recipe has the chain and all settings that can change the bytes of a result. Settings has their one parser, and
// Recipe.Key their one checksum.
package recipe
