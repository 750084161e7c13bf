// Package netpbm parses the headers of PNM, PAM and PFM, and reads the samples that are text.
package netpbm
